using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using HarmonyDB.Watches;

namespace HarmonyDB.Node;

/// <summary>Runs the queries of event streams on a member, a page at a time.</summary>
internal static class RoutedQuery
{
    /// <summary>
    /// Runs a query. Its first page is linearizable, or no older than the index that its caller has seen. After the
    /// first page it retries transient errors, such as overload or a rebuild of the store: a live query forever, and
    /// any other until its timeout.
    /// </summary>
    public static async IAsyncEnumerable<StreamPage> ReadAsync(
        LocalNode node, ReadRouter router, StreamQuery query, RequestOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        if (StreamLayout.Problem(query) is { } problem)
        {
            throw new InvalidRequestException(InvalidRequestReason.Malformed, $"The query has {problem}.");
        }

        var patience = new WaitLimit(query.Follows ? null : options.Timeout);
        for (StreamPage? page = null; page is not { IsLast: true };)
        {
            IAsyncEnumerator<StreamPage> pages =
                AttemptAsync(node, router, query, cancellationToken).GetAsyncEnumerator(cancellationToken);
            await using ConfiguredAsyncDisposable disposal = pages.ConfigureAwait(false);
            while (page is not { IsLast: true })
            {
                cancellationToken.ThrowIfCancellationRequested();
                try
                {
                    if (!await pages.MoveNextAsync().ConfigureAwait(false))
                    {
                        break;
                    }
                }
                catch (HarmonyException e) when (page is not null && e.IsTransient && patience.HasTime)
                {
                    await Task.Delay(patience.NextPause(), cancellationToken).ConfigureAwait(false);
                    break;
                }

                patience.Reset();
                yield return page = pages.Current;
                query = query.Continue(page);
            }
        }
    }

    // Ends when a live query has to move to the other members.
    private static async IAsyncEnumerable<StreamPage> AttemptAsync(
        LocalNode node, ReadRouter router, StreamQuery query, [EnumeratorCancellation] CancellationToken token)
    {
        node.ThrowIfStopped();
        NodeIncarnation incarnation = node.Incarnation;
        if (!HasAllThatWasSeen(node, incarnation, router, query))
        {
            // The application may have seen more than the other member has, so the shared barrier does not count there.
            IAsyncEnumerable<StreamPage> pages = router.BeforeLocalAsync(
                ConsistencyOf(node, query),
                (remote, end) => remote.ReadAsync(new StreamQuery(query) { SeenIndex = 0 }, end),
                token);
            await foreach (StreamPage page in pages.ConfigureAwait(false))
            {
                yield return page;
                query = query.Continue(page);
            }

            incarnation = node.ServingIncarnation;
        }

        using StreamSignals.Subscription? subscription = query.Follows
            ? incarnation.Files.StreamSignals.Subscribe(
                StreamLayout.Topic(query.Of, query.Journal.Span, query.Name.Span))
            : null;
        while (true)
        {
            StreamPage page = router.Local.Page(incarnation, query);
            yield return page;
            query = query.Continue(page);
            if (page.IsCaughtUp && subscription is not null)
            {
                await subscription.Signal.Reader.ReadAsync(token).ConfigureAwait(false);
                if (router.Diverts)
                {
                    yield break;
                }
            }
        }
    }

    // A read lease lets a read of keys pass unapplied entries that hold only events. Without one it is a full barrier.
    private static ReadConsistency ConsistencyOf(LocalNode node, StreamQuery query) =>
        query.FollowsReadOfKeys && node.Settings.Raft.LeaseReads != LeaseReadMode.Everywhere
            ? ReadConsistency.Serializable
            : query.Consistency;

    private static bool HasAllThatWasSeen(
        LocalNode node, NodeIncarnation incarnation, ReadRouter router, StreamQuery query) =>
        query.SeenIndex != 0 && !router.Diverts && router.IsOpen(ReadConsistency.Serializable, default, default)
        && !incarnation.EndOfScans.IsCancellationRequested && node.View.Identity.ClusterId == query.SeenClusterId
        && node.Read(incarnation, static snapshot => snapshot.Mark) >= query.SeenIndex;
}
