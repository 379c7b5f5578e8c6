using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Watches;

namespace HarmonyDB.Node;

/// <summary>Runs the queries of event streams on a member's own store, a page at a time.</summary>
internal static class NodeStreams
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// Runs a query. Its first page is linearizable. A live query that has begun outlasts a rebuild of the store.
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

                    page = node.Read(incarnation, snapshot => StreamPageReader.Read(snapshot, query));
                }
                catch (HarmonyException e)
                    when (query.Follows && page is not null && e is RequestTimeoutException or TooManyRequestsException)
                {
                    incarnation = null;
                    await Task.Delay(RetryPause, cancellationToken).ConfigureAwait(false);
                    continue;
                }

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
