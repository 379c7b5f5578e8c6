using HarmonyDB.Client;
using HarmonyDB.Persistence;
using Npgsql;

namespace HarmonyDB.Samples.Migration;

/// <summary>Fills Akka.Persistence.Sql's empty tables from an idle journal, in one transaction.</summary>
internal sealed class PostgresExport(IEventStreams streams, NpgsqlConnection connection)
{
    private const string JournalTable = "journal (ordering, deleted, persistence_id, sequence_number, created, "
        + "message, identifier, manifest, writer_uuid)";

    public static async Task RunAsync(IEventStreams streams, string postgres)
    {
        await using var connection = new NpgsqlConnection($"Command Timeout=0;{postgres}");
        await connection.OpenAsync();
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync();
        await new PostgresExport(streams, connection).FillAsync();
        await transaction.CommitAsync();
    }

    private async Task FillAsync()
    {
        if (await QueryAsync("SELECT EXISTS (TABLE journal) OR EXISTS (TABLE snapshot)") is true)
        {
            throw new InvalidOperationException("The tables have rows. Copy into a new database or schema.");
        }

        await CopyAsync(JournalTable, JournalRows());
        await QueryAsync("SELECT setval(pg_get_serial_sequence('journal', 'ordering'), max(ordering)) FROM journal");
        await CopyAsync(
            "tags (ordering_id, tag, persistence_id, sequence_nr)",
            Events().SelectMany(each => each.Event.Tags.Distinct()
                .Select(object[] (tag) => [each.Ordering, tag, each.Event.Stream, each.Event.SequenceNumber])));
        await CopyAsync(
            "snapshot (persistence_id, sequence_number, created, snapshot, serializer_id, manifest)", SnapshotRows());
        await QueryAsync("CREATE TABLE harmony_offsets (harmony_offset bigint PRIMARY KEY, ordering bigint NOT NULL)");
        await CopyAsync("harmony_offsets", Events().Select(object[] (each) => [each.Event.Position, each.Ordering]));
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
            yield return
            [
                ordering, false, stored.Stream, stored.SequenceNumber, stored.Timestamp,
                payload.Bytes.ToArray(), payload.SerializerId, payload.SerializerManifest, payload.WriterGuid,
            ];
        }

        // Where the newest event was deleted or rejected, a row that is marked as deleted keeps its number.
        await foreach ((string id, long highest, _) in streams.ListAsync().Where(id => id.HighestSequenceNumber > 0))
        {
            if (!await streams.ReadAsync(new() { Stream = id, After = highest - 1 }).AnyAsync(page => page.Count > 0))
            {
                yield return [++ordering, true, id, highest, 0L, Array.Empty<byte>(), 0, "", ""];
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

    private async Task<object?> QueryAsync(string sql)
    {
        await using var command = new NpgsqlCommand(sql, connection);
        return await command.ExecuteScalarAsync();
    }
}
