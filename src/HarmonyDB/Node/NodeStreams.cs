using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Watches;

namespace HarmonyDB.Node;

/// <summary>Runs the queries of event streams on a member's own store, a page at a time.</summary>
internal static class NodeStreams
{
    /// <summary>
    /// Runs a query. Its first page is linearizable. Once it has begun it outlasts overload and a rebuild of the store:
    /// a live query forever, and any other for its timeout.
    /// </summary>
    public static async IAsyncEnumerable<StreamPage> ReadAsync(
        LocalNode node, StreamQuery query, TimeSpan timeout,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (StreamLayout.Problem(query.Journal.Length, query.Name.Length, needsName: false) is { } problem)
        {
            throw new InvalidRequestException(InvalidRequestReason.Malformed, $"The query has {problem}.");
        }

        ulong topic = StreamLayout.Topic(query.Of, query.Journal.Span, query.Name.Span);
        NodeIncarnation? incarnation = null;
        StreamSignals.Subscription? subscription = null;
        var patience = new WaitLimit(query.Follows ? null : timeout);
        try
        {
            for (StreamPage? page = null; page is not { IsLast: true };)
            {
                cancellationToken.ThrowIfCancellationRequested();
                try
                {
                    if (incarnation is null)
                    {
                        await node.ConfirmReadAsync(ReadConsistency.Linearizable, timeout, cancellationToken)
                            .ConfigureAwait(false);
                        incarnation = node.ServingIncarnation;
                        subscription?.Dispose();
                        subscription = query.Follows ? incarnation.Files.StreamSignals.Subscribe(topic) : null;
                    }
                    else if (page!.IsCaughtUp && subscription is not null)
                    {
                        await subscription.Signal.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
                    }

                    DeferredIndex deferred = incarnation.Files.Keyspace.DeferredIndex;
                    page = node.Read(incarnation, snapshot => StreamPageReader.Read(snapshot, query, deferred));
                    page.ClusterId = node.View.Identity.ClusterId;
                }
                catch (HarmonyException e) when (page is not null && e.IsTransient && patience.HasTime)
                {
                    incarnation = null;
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
        }
    }
}
