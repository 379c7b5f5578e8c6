using HarmonyDB.Client;

namespace HarmonyDB.Persistence.Sql;

/// <summary>The reads that a move makes in a journal of HarmonyDB.</summary>
internal static class StoreCalls
{
    /// <summary>The name of the move's calls in the plugins' metrics.</summary>
    public const string Operation = "copy";

    /// <summary>Enough calls at once for their writes to share a commit.</summary>
    public static ParallelOptions InParallel(int calls, CancellationToken token) =>
        new() { MaxDegreeOfParallelism = calls, CancellationToken = token };

    public static Task<JournalStatistics> StatisticsAsync(this PluginStore store, CancellationToken token) =>
        store.CallAsync(Operation, "", streams => streams.StatisticsAsync(token), token);

    public static Task<PositionLoss?> FindLossAsync(this PluginStore store, long position, CancellationToken token) =>
        store.CallAsync(Operation, "", streams => streams.FindLossAsync(position, token), token);

    public static IAsyncEnumerable<IReadOnlyList<StoredEvent>> PagesAsync(
        this PluginStore store, EventQuery query, CancellationToken token) =>
        store.ReadAsync((streams, stop) => streams.ReadAsync(query, stop), isLive: false, token);

    /// <summary>The first event of a stream after a position; null if there is none.</summary>
    public static ValueTask<StoredEvent?> FirstAsync(
        this PluginStore store, string id, long position, CancellationToken token) => store
        .PagesAsync(new EventQuery { Stream = id }, token)
        .SelectMany(page => page)
        .FirstOrDefaultAsync(stored => stored.Position > position, token);

    public static ValueTask<Dictionary<string, StreamInfo>> StreamsAsync(
        this PluginStore store, CancellationToken token) => store
        .ReadAsync((streams, stop) => streams.ListAsync(follow: false, stop), isLive: false, token)
        .Where(stream => stream.Name != UnfinishedMove.Stream)
        .ToDictionaryAsync(stream => stream.Name, cancellationToken: token);

    public static Task<StreamInfo> GetAsync(this PluginStore store, string id, CancellationToken token) =>
        store.CallAsync(Operation, id, streams => streams.GetAsync(id, token), token);

    /// <summary>Raises a stream's highest sequence number, without an event.</summary>
    public static Task RaiseAsync(this PluginStore store, string id, long highest, CancellationToken token)
    {
        var raise = new AppendRequest(id, []) { FirstSequenceNumber = highest, LastSequenceNumber = highest };
        return store.CallAsync(Operation, id, streams => streams.AppendAsync(raise, token), token);
    }

    public static Task PurgeAsync(this PluginStore store, string id, CancellationToken token) =>
        store.CallAsync(Operation, id, streams => streams.PurgeAsync(id, token), token);

    /// <summary>Lists the snapshots of all streams.</summary>
    public static async Task<List<(SnapshotHead Head, long Bytes)>> SnapshotsAsync(
        this PluginStore store, CancellationToken token)
    {
        List<(SnapshotHead, long)> all = [];
        if ((await store.StatisticsAsync(token).ConfigureAwait(false)).Snapshots == 0)
        {
            return all;
        }

        await Parallel.ForEachAsync(store.ListAsync(token), InParallel(64, token), async (id, stop) =>
        {
            List<SnapshotInfo> ofId = await store
                .ReadAsync((streams, end) => streams.ListSnapshotsAsync(id, new(), end), isLive: false, stop)
                .ToListAsync(stop).ConfigureAwait(false);
            lock (all)
            {
                all.AddRange(ofId.Select(s => (new SnapshotHead(id, s.SequenceNumber, s.Timestamp), s.Bytes)));
            }
        }).ConfigureAwait(false);
        return all;
    }

    /// <summary>Loads the snapshot with a head's id and number; null if there is none.</summary>
    public static Task<StreamSnapshot?> LoadAsync(this PluginStore store, SnapshotHead head, CancellationToken token) =>
        store.CallAsync(Operation, head.Id, s => s.LoadSnapshotAsync(head.Id, Exactly(head), token), token);

    public static SnapshotCriteria Exactly(SnapshotHead head) =>
        new() { MinSequenceNumber = head.SequenceNumber, MaxSequenceNumber = head.SequenceNumber };

    /// <summary>Encodes a payload as the journal's plugin would.</summary>
    public static byte[] Encode(this StoredPayload payload, bool compress) =>
        compress ? payload.Compress() : payload.Encode();
}
