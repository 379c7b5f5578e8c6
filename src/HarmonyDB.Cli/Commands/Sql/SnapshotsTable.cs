using HarmonyDB.Cli.Commands.Journal;
using HarmonyDB.Cli.Output;
using HarmonyDB.Client;
using HarmonyDB.Persistence;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>The table <c>snapshots</c>.</summary>
/// <param name="Source">The journal. Of its selection of events, only the stream applies.</param>
/// <param name="End">The journal's counters at the start. It has failed for a user who may not read them.</param>
internal sealed record SnapshotsTable(SqlSource Source, Task<JournalStatistics> End) : PayloadTable(
    "journal/snapshots",
    "snapshots",
    "stream TEXT, sequence_number INTEGER, time TEXT, size INTEGER, type TEXT, value")
{
    // A snapshot may be larger than SQLite's largest row.
    private const int MaxValueBytes = 128 << 20;

    public override async Task<long> CountAsync(CancellationToken cancellationToken) =>
        Source.Events.Stream is null ? (await End).Snapshots : 0;

    public override async Task<string?> ReadAsync(SqlStatement row, Action endRow, CancellationToken cancellationToken)
    {
        if ((await End).Snapshots == 0)
        {
            return await EmptyJournal.WarningAsync(Source.Journal, Source.JournalName, await End, cancellationToken);
        }

        long withoutValue = 0;
        var selected = new SelectedStreams(Source.Journal, Source.Events.Stream is { } name ? [name] : []);
        await foreach ((StreamInfo stream, StreamSnapshot? snapshot) in
            new SnapshotLoader(Source.Journal).LoadAsync(selected.ListAsync(cancellationToken), cancellationToken))
        {
            if (snapshot is null)
            {
                continue;
            }

            row.Add(stream.Name).Add(snapshot.SequenceNumber).Add(Timestamps.ToTime(snapshot.Timestamp))
                .Add(snapshot.Data.Length);
            if (Decode(snapshot.Data) is { } payload)
            {
                AddPayload(row, payload);
            }
            else
            {
                row.AddNull().AddNull();
                withoutValue++;
            }

            endRow();
        }

        return withoutValue == 0
            ? null
            : $"The value is NULL for {ByteText.Count(withoutValue, "snapshot")}: damaged, or larger than 128 MiB.";
    }

    private static StoredPayload? Decode(ReadOnlyMemory<byte> data)
    {
        try
        {
            return data.Length > MaxValueBytes ? null : EventContent.Payload(data);
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
