using HarmonyDB.Client;
using HarmonyDB.Raft;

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
            catch (Exception e) when (e is HarmonyException or ObjectDisposedException)
            {
                // The node reports its own outages and damage. The drop is still stored, so the next search finds it.
            }
            catch (Exception e) when (!stopping.IsCancellationRequested)
            {
                node.Log.DropNotFinished(e);
                await Task.Delay(SearchInterval, stopping).ConfigureAwait(false);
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

        await DropSweep.FinishAllAsync(new HarmonyDb(node).WithoutSession, stopping).ConfigureAwait(false);
        _searched = (view.Term, revision, node.Clock());
    }
}
