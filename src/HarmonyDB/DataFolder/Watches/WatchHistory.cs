using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Watches;

/// <summary>A chunk of the history, filtered for one watcher.</summary>
/// <param name="Events">The events.</param>
/// <param name="Next">Where the next chunk begins.</param>
/// <param name="IsFragment">
/// Whether the next chunk has more events of the same revision. All other chunks end at a revision boundary.
/// </param>
internal readonly record struct WatchHistoryPart(List<WatchEvent> Events, HistoryKey Next, bool IsFragment)
    : IDisposable
{
    private (WatchBudget Budget, long Bytes)? Taken { get; init; }

    /// <summary>Charges the events to a budget until the chunk is disposed.</summary>
    public WatchHistoryPart CountIn(WatchBudget budget)
    {
        var bytes = Events.Sum(WatchEvents.BytesOf);
        budget.Take(bytes);
        return this with { Taken = (budget, bytes) };
    }

    /// <summary>Returns the chunk's bytes to the budget.</summary>
    public void Dispose() => Taken?.Budget.Return(Taken.Value.Bytes);
}

/// <summary>Reads what a watcher has missed, in chunks of bounded size.</summary>
internal static class WatchHistory
{
    // Each watch may hold this much, even if the budget is exhausted.
    private const long SmallRevisionBytes = 4 << 10;

    /// <summary>Reads a chunk.</summary>
    /// <param name="snapshot">The snapshot; may be closed afterwards.</param>
    /// <param name="target">The events to select.</param>
    /// <param name="from">Where to begin.</param>
    /// <param name="through">The last revision that is wanted; the snapshot has it.</param>
    /// <param name="limits">The bounds.</param>
    /// <param name="bytesMaximum">
    /// The size at which the chunk ends, at most that of the limits. A small revision is not split.
    /// </param>
    /// <exception cref="CompactedRevisionException">The requested events have been compacted.</exception>
    /// <exception cref="KeyspaceCorruptException">The history is corrupt.</exception>
    public static WatchHistoryPart Read(
        ReadTransaction snapshot,
        WatchTarget target,
        HistoryKey from,
        long through,
        WatchLimits limits,
        long bytesMaximum)
    {
        var events = new List<WatchEvent>();
        var complete = 0;
        var looked = 0;
        var bytes = 0L;

        // Where the chunk ends if its revision turns out to be large.
        (int Events, HistoryKey Next)? cut = null;
        var revision = from.Revision;
        var cursor = KeyspaceReader.ReadEvents(snapshot, from);
        try
        {
            while (cursor.Next() && cursor.At.Revision <= through)
            {
                var isFull = bytes >= bytesMaximum;
                if (cursor.At.Revision != revision)
                {
                    revision = cursor.At.Revision;
                    complete = events.Count;
                    if (isFull || looked >= limits.CatchUpEventsMaximum)
                    {
                        return new WatchHistoryPart(events, new HistoryKey(revision, 0), IsFragment: false);
                    }
                }

                looked++;
                using var scope = new JoinScope();
                if (!target.Wants(cursor.Head))
                {
                    continue;
                }

                if (isFull && complete == 0)
                {
                    cut ??= (events.Count, cursor.At);
                    if (from.SubRevision > 0 || bytes >= Math.Min(SmallRevisionBytes, limits.CatchUpBytesMaximum))
                    {
                        events.RemoveRange(cut.Value.Events, events.Count - cut.Value.Events);
                        return new WatchHistoryPart(events, cut.Value.Next, IsFragment: true);
                    }
                }
                else if (isFull)
                {
                    // The revision that does not fit as a whole is left to the next chunk.
                    events.RemoveRange(complete, events.Count - complete);
                    return new WatchHistoryPart(events, new HistoryKey(revision, 0), IsFragment: false);
                }

                var @event = WatchEvents.Copy(ref cursor, target.WantsPrevious);
                bytes += WatchEvents.BytesOf(@event);
                events.Add(@event);
            }
        }
        finally
        {
            cursor.Dispose();
        }

        return new WatchHistoryPart(events, new HistoryKey(through + 1, 0), IsFragment: false);
    }
}
