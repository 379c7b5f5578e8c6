using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>On the leader, deletes the keys of dropped collections whose applications have ended meanwhile.</summary>
/// <remarks>It looks once in each term, and then once a minute if anything was written.</remarks>
internal sealed class DropFinisher(LocalNode node)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan SearchInterval = TimeSpan.FromMinutes(1);

    private (Term Term, long Revision, TimeSpan Time) _searched;

    /// <summary>Runs until the node has stopped.</summary>
    public async Task RunAsync()
    {
        using var stopping = new CancellationTokenSource();
        Task loop = Task.Run(() => LoopAsync(stopping.Token), stopping.Token);
        await node.Completion.ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // One seek for each collection.
    private static KeyValue? FindDropped(ReadTransaction snapshot)
    {
        var view = new KeyspaceView(snapshot, KeyspaceReader.State(snapshot));
        ReadOnlySpan<byte> root = CollectionLayout.Root;
        ReadOnlySpan<byte> end = RangeEnd.OfPrefix(root).Span;
        for (ReadOnlyMemory<byte> start = root.ToArray(); ;)
        {
            using var scan = new KeyScan(view, RangeBounds.Between(start.Span, end), view.State.Revision);
            if (!scan.Next())
            {
                return null;
            }

            int nameEnd = root.Length + scan.Key[root.Length..].IndexOf((byte)'/') + 1;
            if (nameEnd > root.Length && scan.Key[nameEnd..].SequenceEqual(CollectionLayout.Definition)
                && CollectionLayout.IsDropped(scan.Record.Value))
            {
                return RecordCopier.CopyAlone(scan.Key, scan.Record, keyOnly: false);
            }

            start = nameEnd > root.Length ? RangeEnd.OfPrefix(scan.Key[..nameEnd]) : RangeEnd.JustAfter(scan.Key);
        }
    }

    private async Task LoopAsync(CancellationToken stopping)
    {
        BackgroundWork.Begin();
        while (true)
        {
            await Task.Delay(PollInterval, stopping).ConfigureAwait(false);
            try
            {
                await FinishAllAsync(stopping).ConfigureAwait(false);
            }
            catch (HarmonyException)
            {
                // The node reports its own outages and damage. The drop is still stored, so the next search finds it.
                _searched.Revision = 0;
            }
        }
    }

    private async Task FinishAllAsync(CancellationToken stopping)
    {
        if (node.View is not { IsLeader: true } view || !node.Serving.IsReadable
            || node.Incarnation.OpenFiles is not { Keyspace.Revision: var revision })
        {
            return;
        }

        bool isDue = revision != _searched.Revision && node.Clock() - _searched.Time >= SearchInterval;
        if (view.Term == _searched.Term && !isDue)
        {
            return;
        }

        // A new leader's store may lack the last drop.
        await node.Barrier.ConfirmAsync(node.Settings.Limits.RequestTimeout, stopping).ConfigureAwait(false);
        _searched = (view.Term, revision, node.Clock());
        while (node.View.IsLeader && node.Read(FindDropped) is { } descriptor)
        {
            await DropSweep.FinishAsync(new HarmonyDb(node).WithoutSession, descriptor, stopping).ConfigureAwait(false);
        }
    }
}
