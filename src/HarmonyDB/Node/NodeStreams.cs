using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Dataless;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using HarmonyDB.Watches;

namespace HarmonyDB.Node;

/// <summary>Runs the queries of event streams on a member, a page at a time.</summary>
internal static class NodeStreams
{
    /// <summary>
    /// Runs a query. Its first page is linearizable, or no older than the index that its caller has seen. Once it has
    /// begun it outlasts overload and a rebuild of the store: a live query forever, and any other for its timeout.
    /// </summary>
    public static async IAsyncEnumerable<StreamPage> ReadAsync(
        LocalNode node, StreamQuery query, RequestOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (StreamLayout.Problem(query.Journal.Length, query.Name.Length, needsName: false) is { } problem)
        {
            throw new InvalidRequestException(InvalidRequestReason.Malformed, $"The query has {problem}.");
        }

        ulong topic = StreamLayout.Topic(query.Of, query.Journal.Span, query.Name.Span);
        NodeIncarnation? incarnation = null;
        StreamSignals.Subscription? subscription = null;
        IAsyncEnumerator<StreamPage>? elsewhere = null;
        var patience = new WaitLimit(query.Follows ? null : options.Timeout);
        try
        {
            for (StreamPage? page = null; page is not { IsLast: true };)
            {
                cancellationToken.ThrowIfCancellationRequested();
                try
                {
                    page = await NextAsync(page).ConfigureAwait(false);
                }
                catch (HarmonyException e) when (page is not null && e.IsTransient && patience.HasTime)
                {
                    (incarnation, elsewhere) = (null, null);
                    await Task.Delay(patience.NextPause(), cancellationToken).ConfigureAwait(false);
                    continue;
                }

                patience.Reset();
                yield return page;
                query = query.Continue(page);
            }
        }
        finally
        {
            subscription?.Dispose();
            await (elsewhere?.DisposeAsync() ?? default).ConfigureAwait(false);
        }

        async ValueTask<StreamPage> NextAsync(StreamPage? last)
        {
            if (incarnation is not null && last!.IsCaughtUp && subscription is not null)
            {
                await subscription.Signal.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
                incarnation = options.IsApplication && node.Diversion.IsOn ? null : incarnation;
            }

            if (incarnation is null)
            {
                NodeIncarnation? recent = RecentEnough(node, query, options);
                if (recent is null && elsewhere is null)
                {
                    elsewhere =
                        await ConfirmOrDivertAsync(node, query, options, cancellationToken).ConfigureAwait(false);
                }

                if (elsewhere is not null && await elsewhere.MoveNextAsync().ConfigureAwait(false))
                {
                    return elsewhere.Current;
                }

                (elsewhere, incarnation) = (null, recent ?? node.ServingIncarnation);
                subscription?.Dispose();
                subscription = query.Follows ? incarnation.Files.StreamSignals.Subscribe(topic) : null;
            }

            DeferredIndex deferred = incarnation.Files.Keyspace.DeferredIndex;
            return node.Read(incarnation, snapshot =>
            {
                StreamPage page = StreamPageReader.Read(snapshot, query, deferred);
                page.ClusterId = node.View.Identity.ClusterId;
                page.AppliedIndex = snapshot.Mark;
                page.Revision = KeyspaceReader.Revision(snapshot);
                return page;
            });
        }
    }

    // The incarnation whose store has all that the query's caller has seen; null if the query needs a barrier.
    private static NodeIncarnation? RecentEnough(LocalNode node, StreamQuery query, RequestOptions options)
    {
        node.ThrowIfStopped();
        if (query.SeenIndex == 0 || (options.IsApplication && (node.Diversion.IsOn || node.Diversion.OverridesStore)))
        {
            return null;
        }

        NodeIncarnation incarnation = node.Incarnation;
        bool isRecent = incarnation.IsServing && !incarnation.EndOfScans.IsCancellationRequested
            && node.View.Identity.ClusterId == query.SeenClusterId
            && node.Read(incarnation, static snapshot => snapshot.Mark) >= query.SeenIndex;
        return isRecent ? incarnation : null;
    }

    // Null if the local store is recent enough; otherwise the pages of the other members, until it is.
    private static async ValueTask<IAsyncEnumerator<StreamPage>?> ConfirmOrDivertAsync(
        LocalNode node, StreamQuery query, RequestOptions options, CancellationToken token)
    {
        DivertedRead? diverted = await node
            .ConfirmOrDivertAsync(ReadConsistency.Linearizable, options.Timeout, options.IsApplication, token)
            .ConfigureAwait(false);

        // A diverted read is linearizable: the application may have seen more than the other member has.
        return diverted
            ?.StreamAsync((caller, end) => caller.ReadAsync(new StreamQuery(query) { SeenIndex = 0 }, end), token)
            .GetAsyncEnumerator(token);
    }
}
