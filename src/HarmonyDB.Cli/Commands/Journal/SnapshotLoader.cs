using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>Loads the snapshots of many streams, several at once.</summary>
internal sealed class SnapshotLoader(IEventStreams streams)
{
    private const int SnapshotsPerListing = 1024;

    /// <summary>Each stream without a snapshot, and then with each of its snapshots, newest first.</summary>
    public IAsyncEnumerable<(StreamInfo Stream, StreamSnapshot? Snapshot)> LoadAsync(
        IAsyncEnumerable<StreamInfo> wanted, CancellationToken cancellationToken) =>
        ReadAhead.SelectAsync(
                ListAsync(wanted, cancellationToken),
                item => item.Snapshot?.Bytes ?? 0,
                async (item, token) => (Item: item, Loaded: await LoadAsync(item, token)),
                cancellationToken)
            .Where(found => found.Item.Snapshot is null || found.Loaded is not null)
            .Select(found => (found.Item.Stream, found.Loaded));

    private async IAsyncEnumerable<Item> ListAsync(
        IAsyncEnumerable<StreamInfo> wanted, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await foreach ((StreamInfo stream, List<SnapshotInfo> first) in ReadAhead.SelectAsync(
            wanted,
            _ => 0,
            async (stream, token) => (stream, await ListAsync(stream, long.MaxValue, token)),
            cancellationToken))
        {
            yield return new Item(stream, Snapshot: null, IsNewest: false);
            for (List<SnapshotInfo> page = first; page.Count > 0;)
            {
                foreach (SnapshotInfo snapshot in page)
                {
                    yield return new Item(stream, snapshot, IsNewest: snapshot == first[0]);
                }

                page = page is { Count: SnapshotsPerListing } and [.., { SequenceNumber: > 0 and long last }]
                    ? await ListAsync(stream, last - 1, cancellationToken)
                    : [];
            }
        }
    }

    private ValueTask<List<SnapshotInfo>> ListAsync(StreamInfo stream, long through, CancellationToken token) =>
        streams.ListSnapshotsAsync(stream.Name, new() { MaxSequenceNumber = through }, token)
            .Take(SnapshotsPerListing).ToListAsync(token);

    private async Task<StreamSnapshot?> LoadAsync(Item item, CancellationToken token)
    {
        if (item.Snapshot is not { SequenceNumber: long number })
        {
            return null;
        }

        var orNewer = new SnapshotCriteria { MinSequenceNumber = number };
        StreamSnapshot? loaded =
            await streams.LoadSnapshotAsync(item.Stream.Name, orNewer with { MaxSequenceNumber = number }, token);

        // If it was deleted meanwhile, a newer one has usually taken its place.
        return loaded is null && item.IsNewest
            ? await streams.LoadSnapshotAsync(item.Stream.Name, orNewer, token)
            : loaded;
    }

    private sealed record Item(StreamInfo Stream, SnapshotInfo? Snapshot, bool IsNewest);
}
