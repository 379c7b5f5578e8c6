using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Which keys of ordered queues have made a batch of the outbox fail.</summary>
/// <param name="EmptiedKeys">How many of them a worker has emptied.</param>
/// <param name="RivalLines">The waiting lines of those that another producer has added to.</param>
internal sealed record OutboxConflict(int EmptiedKeys, IReadOnlyList<Line> RivalLines)
{
    /// <summary>Reads the tails that the batch had read.</summary>
    public static async Task<OutboxConflict> FindAsync(
        WriterOutbox batch, IHarmonyDb database, CancellationToken token)
    {
        var now = new SnapshotReader(database);
        ReadSet reads = batch.Transaction.Reads;
        (int emptied, List<Line> lines) = (0, []);
        foreach (CollectionKeys keys in batch.Queues.Select(used => new CollectionKeys(CollectionKeys.Root, used.Name)))
        {
            IEnumerable<byte[]> all = reads.Keys.Where(KeyRange.Of(keys.Tails).Contains);
            foreach (byte[][] tails in all.Chunk(RangePages.MaxPageKeys))
            {
                KeyValue?[] current = await now.GetAsync(tails, token).ConfigureAwait(false);
                foreach ((byte[] key, KeyValue? tail) in tails.Zip(current))
                {
                    reads.TryGet(key, out KeyValue? before);
                    emptied += tail is null && before is not null ? 1 : 0;
                    if (tail is not null && tail.ModRevision != before?.ModRevision)
                    {
                        lines.Add(Line.Of(key, keys.Lines));
                    }
                }
            }
        }

        return new OutboxConflict(emptied, lines);
    }
}
