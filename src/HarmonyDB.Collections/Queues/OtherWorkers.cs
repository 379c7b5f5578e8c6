using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Finds out whether workers on other nodes are running items of a queue. For one caller at a time.</summary>
internal sealed class OtherWorkers(QueueStore store)
{
    private const int MaxExaminedItems = 256;

    private static readonly TimeSpan SightingLasts = TimeSpan.FromSeconds(1);

    private long? _seenAt;

    /// <summary>Whether one of them holds a claim. It may miss that behind many delayed items.</summary>
    /// <param name="claimFor">How long the workers' claims last.</param>
    /// <param name="token">Cancels the reads.</param>
    public async Task<bool> AreBusyAsync(TimeSpan claimFor, CancellationToken token)
    {
        if (_seenAt is not { } seenAt || Stopwatch.GetElapsedTime(seenAt) >= SightingLasts)
        {
            _seenAt = await FindClaimAsync(claimFor, token).ConfigureAwait(false) ? Stopwatch.GetTimestamp() : null;
        }

        return _seenAt is not null;
    }

    // A worker renews a claim after a third of its time, so more than half of it is always left.
    private async Task<bool> FindClaimAsync(TimeSpan claimFor, CancellationToken token)
    {
        byte[] start = QueueRecord.DueKey(store.Keys, store.Now + (claimFor.Ticks / 2));
        var request = new RangeRequest(start, KeyRange.Of(store.Keys.Due).End)
        {
            Limit = MaxExaminedItems,
            KeysOnly = true,
            WithoutCount = true,
            Consistency = store.Runner.Optimistic,
        };
        RangeResult later = await store.Runner.Database.RangeAsync(request, token).ConfigureAwait(false);
        var reader = new SnapshotReader(store.Runner.Database, store.Runner.Optimistic);
        foreach (KeyValue[] items in later.KeyValues.Chunk(QueueLimits.MaxBatchItems))
        {
            byte[][] keys = Array.ConvertAll(items, item => store.Keys.Entry(QueueRecord.IdOf(store.Keys, item)));
            if (Array.Exists(await reader.GetAsync(keys, token).ConfigureAwait(false), IsClaimOfAnotherNode))
            {
                return true;
            }
        }

        return false;
    }

    private bool IsClaimOfAnotherNode(KeyValue? receipt) => receipt is not null
        && ItemNotes.Parse(receipt.Value.Span).Holder is { Length: > 0 } holder
        && holder != store.Runner.NodeName;
}
