using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Dataless;

namespace HarmonyDB.Node;

/// <summary>A watch of the application. It moves to the other members while this one is behind, and back.</summary>
internal static class DivertedWatch
{
    // An idle watch first gets a progress notice, so that it does not continue from a revision that is compacted.
    private static readonly TimeSpan ProgressWait = TimeSpan.FromMilliseconds(100);

    /// <inheritdoc cref="IHarmonyDb.WatchAsync"/>
    public static async IAsyncEnumerable<WatchResponse> WatchAsync(
        LocalNode node,
        NodeWatches watches,
        WatchRequest request,
        TimeSpan timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var position = new WatchPosition(request);
        WatchProgress progress = request.Progress ?? new WatchProgress();
        ReadPeriod? failedElsewhere = null;
        while (true)
        {
            ReadPeriod period = node.Diversion.Period;
            OtherMembers? others = period == failedElsewhere ? null : period.Others;
            using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            using CancellationTokenRegistration moving = period.Ended.Register(() =>
            {
                progress.Request();
                end.CancelAfter(ProgressWait);
            });

            WatchRequest rest = position.Resume() with { Progress = progress };
            IAsyncEnumerator<WatchResponse> responses =
                (others?.Caller(timeout).WatchAsync(rest, end.Token) ?? watches.WatchAsync(rest, end.Token))
                .GetAsyncEnumerator(end.Token);
            await using ConfiguredAsyncDisposable disposal = responses.ConfigureAwait(false);
            while (true)
            {
                try
                {
                    if (!await responses.MoveNextAsync().ConfigureAwait(false))
                    {
                        yield break;
                    }
                }
                catch (OperationCanceledException)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    break;
                }
                catch (HarmonyException e) when (others is not null && MayContinueHere(e))
                {
                    failedElsewhere = period;
                    break;
                }

                if (others is not null)
                {
                    node.Diversion.Responded();
                }

                if (position.Advance(responses.Current) is { } fresh)
                {
                    yield return fresh;
                }
            }
        }

        // The store may yet replay events that the others have compacted.
        bool MayContinueHere(HarmonyException failure) => failure is NodeStoppedException
            || (node.Incarnation.IsServing && (position.HasMoved || failure.IsTransient));
    }
}
