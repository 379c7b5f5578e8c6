using HarmonyDB.Client;
using HarmonyDB.Persistence;
using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>Fills Akka.Persistence.Sql's empty tables from an idle journal, in one transaction.</summary>
internal sealed class PostgresExport(IEventStreams streams, NpgsqlConnection connection, SqlLayout layout)
{
    private long _lostManifests;

    public static async Task RunAsync(IEventStreams streams, MoveOptions options, SqlLayout layout)
    {
        await using var connection = new NpgsqlConnection($"Command Timeout=0;{options.Postgres}");
        await connection.OpenAsync();
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync();
        string offsets = options.Journal is [_, ..] name ? $"harmony_offsets_{name}" : "harmony_offsets";
        await new PostgresExport(streams, connection, layout).FillAsync(layout.Journal.Beside(offsets));
        await transaction.CommitAsync();
    }

    private async Task FillAsync(string offsets)
    {
        (SqlTable journal, SqlTable snapshots) = (layout.Journal, layout.Snapshots!);
        if (await QueryAsync($"SELECT EXISTS (TABLE {journal}) OR EXISTS (TABLE {snapshots})") is true)
        {
            // An earlier run may have been interrupted after its commit.
            Console.WriteLine("The tables have rows, so they are only compared. A copy needs empty ones.");
            return;
        }

        string columns = "ordering deleted persistence-id sequence-number created message identifier manifest"
            + (layout.HasWriter ? " writer-uuid" : "") + (layout.HasCsv ? " tags" : "");
        await CopyAsync($"{journal} ({journal.Columns(columns)})", JournalRows());
        await QueryAsync(
            $"SELECT setval(pg_get_serial_sequence($1, (parse_ident($2))[1]), max({journal["ordering"]})) "
            + $"FROM {journal}",
            $"{journal}",
            journal["ordering"]);
        if (layout.Tags is { } tags)
        {
            await CopyAsync(
                $"{tags} ({tags.Columns("ordering-id tag-value persistence-id sequence-nr")})",
                Events().SelectMany(each => each.Event.Tags.Distinct()
                    .Select(object[] (tag) => [each.Ordering, tag, each.Event.Stream, each.Event.SequenceNumber])));
        }

        columns = "persistence-id sequence-number created snapshot serializerId manifest";
        await CopyAsync($"{snapshots} ({snapshots.Columns(columns)})", SnapshotRows());
        await QueryAsync(
            $"CREATE TABLE IF NOT EXISTS {offsets} (harmony_offset bigint PRIMARY KEY, ordering bigint NOT NULL)");
        await CopyAsync(offsets, Events().Select(object[] (each) => [each.Event.Position, each.Ordering]));
        if (_lostManifests > 0)
        {
            Console.WriteLine($"Not copied: {_lostManifests} manifests of event adapters, which have no column there.");
        }
    }

    private IEnumerable<object> OptionalColumns(string writer, IReadOnlyList<string> tags)
    {
        string separator = layout.Separator;
        if (layout.HasWriter)
        {
            yield return writer;
        }

        if (layout.HasCsv)
        {
            yield return tags.FirstOrDefault(tag => tag.Contains(separator, StringComparison.Ordinal)) is { } split
                ? throw new InvalidOperationException($"The tag '{split}' contains the tag-separator. Choose another.")
                : tags is [] ? "" : separator + string.Join(separator, tags) + separator;
        }
    }

    // Renumbered: HarmonyDB's offsets can jump by 2^40, and the SQL read journal checks each number of a gap.
    private IAsyncEnumerable<(long Ordering, StoredEvent Event)> Events()
    {
        long ordering = 0;
        return streams.ReadAsync(new EventQuery()).SelectMany(page => page).Select(stored => (++ordering, stored));
    }

    private async IAsyncEnumerable<object[]> JournalRows()
    {
        long ordering = 0;
        await foreach ((long number, StoredEvent stored) in Events())
        {
            ordering = number;
            var payload = StoredPayload.Decode(stored.Data);
            _lostManifests += payload.Manifest is "" || payload.Manifest == payload.SerializerManifest ? 0 : 1;
            yield return
            [
                ordering, false, stored.Stream, stored.SequenceNumber, stored.Timestamp,
                payload.Bytes.ToArray(), payload.SerializerId, payload.SerializerManifest,
                .. OptionalColumns(payload.WriterGuid, stored.Tags),
            ];
        }

        // Where the newest event was deleted or rejected, a row that is marked as deleted keeps its number.
        await foreach ((string id, long highest, _) in streams.ListAsync().Where(id => id.HighestSequenceNumber > 0))
        {
            if (!await streams.ReadAsync(new() { Stream = id, After = highest - 1 }).AnyAsync(page => page.Count > 0))
            {
                yield return
                    [++ordering, true, id, highest, 0L, Array.Empty<byte>(), 0, "", .. OptionalColumns("", [])];
            }
        }
    }

    private async IAsyncEnumerable<object[]> SnapshotRows()
    {
        await foreach ((string id, _, _) in streams.ListAsync())
        {
            await foreach ((long number, long timestamp, _) in streams.ListSnapshotsAsync(id, new()))
            {
                StreamSnapshot? snapshot = await streams.LoadSnapshotAsync(id, new() { MaxSequenceNumber = number });
                var payload = StoredPayload.Decode(snapshot!.Data);
                yield return
                    [id, number, timestamp, payload.Bytes.ToArray(), payload.SerializerId, payload.SerializerManifest];
            }
        }
    }

    private async Task CopyAsync(string table, IAsyncEnumerable<object[]> rows)
    {
        await using NpgsqlBinaryImporter import =
            await connection.BeginBinaryImportAsync($"COPY {table} FROM STDIN (FORMAT BINARY)");
        await foreach (object[] row in rows)
        {
            await import.WriteRowAsync(CancellationToken.None, row);
        }

        await import.CompleteAsync();
    }

    private async Task<object?> QueryAsync(string sql, params string[] values)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        Array.ForEach(values, value => command.Parameters.AddWithValue(value));
        return await command.ExecuteScalarAsync();
    }
}
