using HarmonyDB.Client;
using HarmonyDB.Persistence;
using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>Compares a journal with PostgreSQL's rows, whichever was copied from the other.</summary>
internal sealed class TableComparison(SqlTables tables, IEventStreams streams)
{
    private long _events;
    private long _tags;
    private long _streams;
    private long _snapshots;

    /// <summary>Returns what was compared.</summary>
    /// <exception cref="InvalidDataException">The first difference.</exception>
    public async Task<string> RunAsync()
    {
        await CompareEventsAsync(tables.Layout);
        await foreach ((string id, long highest) in tables.StreamsAsync())
        {
            long own = (await streams.GetAsync(id)).HighestSequenceNumber;
            Require(own == highest, $"'{id}' goes up to event {highest} in PostgreSQL, and to {own} in HarmonyDB");
            _streams += highest > 0 ? 1 : 0;
        }

        await (tables.Layout.Snapshots is { } table ? CompareSnapshotsAsync(table) : Task.CompletedTask);
        (long ids, long snapshots) = (0, 0);
        await foreach ((string id, long highest, _) in streams.ListAsync())
        {
            ids += highest > 0 ? 1 : 0;
            snapshots += await streams.ListSnapshotsAsync(id, new()).CountAsync();
        }

        Require(ids == _streams, $"PostgreSQL has {_streams} streams, and HarmonyDB {ids}");
        Require(snapshots == _snapshots, $"PostgreSQL has {_snapshots} snapshots, and HarmonyDB {snapshots}");
        return $"{_events} events, {_tags} tags, {_streams} streams with their highest numbers, {_snapshots} snapshots";
    }

    private static void Require(bool isEqual, string difference)
    {
        if (!isEqual)
        {
            throw new InvalidDataException($"The databases differ: {difference}.");
        }
    }

    // A row without a serializer's id was serialized again, and JournalCopy compares its fields.
    private static bool HasPayload(NpgsqlDataReader row, long timestamp, StoredPayload payload) =>
        row.GetInt64(2) == timestamp && (row.IsDBNull(3) || (row.GetInt32(3) == payload.SerializerId
            && $"{row[4]}" == payload.SerializerManifest && payload.Bytes.Span.SequenceEqual(row[5] as byte[])));

    private async Task CompareEventsAsync(SqlLayout layout)
    {
        (SqlTable j, SqlTable? t) = (layout.Journal, layout.Tags);
        string tagsOf = t is null
            ? "SELECT 0, NULL::text[]"
            : $"SELECT {t["ordering-id"]}, array_agg({t["tag-value"]}::text) FROM {t} GROUP BY 1";
        string events = $"""
            SELECT {j.Columns("persistence-id sequence-number created identifier manifest message")},
              {(layout.HasWriter ? j["writer-uuid"] : "''")}, {(layout.HasCsv ? j["tags"] : "''")}, tags_of_event
            FROM {j} LEFT JOIN ({tagsOf}) t(tagged_event, tags_of_event) ON tagged_event = {j["ordering"]}
            WHERE NOT {j["deleted"]} ORDER BY {j["ordering"]}
            """;
        await using var stored = streams.ReadAsync(new EventQuery()).SelectMany(page => page).GetAsyncEnumerator();
        await foreach (NpgsqlDataReader row in tables.RowsAsync(events))
        {
            string name = $"event {row[1]} of '{row[0]}'";
            Require(await stored.MoveNextAsync(), $"HarmonyDB lacks {name}");
            (StoredEvent own, var payload) = (stored.Current, StoredPayload.Decode(stored.Current.Data));
            HashSet<string> tags = [.. $"{row[7]}".Split(layout.Separator), .. row[8] as string[] ?? []];
            tags.Remove("");
            Require(name == NameOf(own), $"PostgreSQL has {name} where HarmonyDB has {NameOf(own)}");
            Require(HasPayload(row, own.Timestamp, payload), $"{name} has another payload or time");
            Require($"{row[6]}" is "" || $"{row[6]}" == payload.WriterGuid, $"{name} has another writer");
            Require(tags.SetEquals(own.Tags), $"{name} has other tags");
            (_events, _tags) = (_events + 1, _tags + tags.Count);
        }

        bool hasMore = await stored.MoveNextAsync();
        Require(!hasMore, hasMore ? $"PostgreSQL lacks {NameOf(stored.Current)}" : "");

        static string NameOf(StoredEvent e) => $"event {e.SequenceNumber} of '{e.Stream}'";
    }

    private async Task CompareSnapshotsAsync(SqlTable table)
    {
        string columns = table.Columns("persistence-id sequence-number created serializerId manifest snapshot");
        await foreach (NpgsqlDataReader row in tables.RowsAsync($"SELECT {columns} FROM {table}"))
        {
            StreamSnapshot? own = await streams.LoadSnapshotAsync(
                row.GetString(0), new() { MinSequenceNumber = row.GetInt64(1), MaxSequenceNumber = row.GetInt64(1) });
            Require(
                own is not null && HasPayload(row, own.Timestamp, StoredPayload.Decode(own.Data)),
                $"snapshot {row[1]} of '{row[0]}' is missing or different in HarmonyDB");
            _snapshots++;
        }
    }
}
