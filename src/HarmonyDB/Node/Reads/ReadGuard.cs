using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>Checks a network client's permission for what does not go through the log. Thread-safe.</summary>
/// <remarks>Every check throws <see cref="AuthException"/>.</remarks>
/// <param name="node">The node.</param>
/// <param name="currentCaller">Returns the client that the current request is for.</param>
internal sealed class ReadGuard(LocalNode node, Func<Caller> currentCaller)
{
    private CallerRights Rights => node.Auth.State.RightsOf(currentCaller());

    /// <summary>Checks a read of a range. Call it before the read and again after it: the data may be newer.</summary>
    public void CheckRead(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> rangeEnd) =>
        AuthException.ThrowIf(Rights.CheckRead(key.Span, rangeEnd.Span));

    /// <summary>The same for a transaction that only reads.</summary>
    public void CheckRead(TxnCommand txn) => AuthException.ThrowIf(Rights.CheckTxn(txn, default));

    /// <summary>Checks that all keys of these leases in a snapshot may be read.</summary>
    public void CheckLeases(ReadTransaction snapshot, IEnumerable<long> leases)
    {
        CallerRights rights = Rights;
        AuthException.ThrowIf(rights.CheckLogin);
        var keys = new TreeView(snapshot, KeyspaceLayout.LeaseKeysTree);
        foreach (long lease in leases)
        {
            AuthException.ThrowIf(rights.CheckLease(lease, keys, writes: false));
        }
    }

    /// <summary>
    /// Checks a request to the leader about a lease. A renewal needs permission to write all its keys.
    /// </summary>
    public async ValueTask CheckLeaseRequestAsync(long lease, bool renews, CancellationToken cancellationToken)
    {
        // A member without data does not know yet whether authentication is enabled.
        if (!node.Serving.IsReadable)
        {
            await node.Auth.ReadAsync(cancellationToken).ConfigureAwait(false);
        }

        if (Refusal() is not null)
        {
            await node.Auth.TryCatchUpAsync(cancellationToken).ConfigureAwait(false);
            AuthException.ThrowIf(Refusal());
        }

        AuthRefusal? Refusal() => Rights is var rights && (rights.IsUnrestricted || !renews)
            ? rights.CheckLogin
            : node.Read(snapshot =>
                rights.CheckLease(lease, new TreeView(snapshot, KeyspaceLayout.LeaseKeysTree), writes: true));
    }

    /// <summary>Checks each page of a scan, after it is read.</summary>
    public async IAsyncEnumerable<ScanPage> Guard(ScanRequest request, IAsyncEnumerable<ScanPage> pages)
    {
        await foreach (ScanPage page in pages.ConfigureAwait(false))
        {
            CheckRead(request.Key, request.RangeEnd);
            yield return page;
        }
    }

    /// <summary>Checks each page of a query of event streams, after it is read. It needs the role root.</summary>
    public async IAsyncEnumerable<StreamPage> Guard(IAsyncEnumerable<StreamPage> pages)
    {
        await foreach (StreamPage page in pages.ConfigureAwait(false))
        {
            AuthException.ThrowIf(Rights.CheckRoot);
            yield return page;
        }
    }

    /// <summary>Runs a watch for as long as its caller may read the range. No later event is delivered.</summary>
    public async IAsyncEnumerable<WatchResponse> WatchAsync(
        WatchRequest request, NodeWatches watches, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        Caller caller = currentCaller();
        if (Refusal() is not null)
        {
            await node.Auth.TryCatchUpAsync(cancellationToken).ConfigureAwait(false);
        }

        // The source has no timer and is not linked, so it needs no disposal, and a late callback does no harm.
        var end = new CancellationTokenSource();
        AuthRefusal? lost = null;
        using CancellationTokenRegistration link =
            cancellationToken.UnsafeRegister(static end => ((CancellationTokenSource)end!).Cancel(), end);
        using IDisposable subscription = node.Auth.Subscribe(() =>
        {
            if ((lost ??= Refusal()) is not null)
            {
                _ = end.CancelAsync();
            }
        });
        AuthException.ThrowIf(Refusal());

        IAsyncEnumerator<WatchResponse> responses =
            watches.WatchUntilStalledAsync(request, end.Token).GetAsyncEnumerator(end.Token);
        await using (responses.ConfigureAwait(false))
        {
            while (true)
            {
                try
                {
                    if (!await responses.MoveNextAsync().ConfigureAwait(false))
                    {
                        yield break;
                    }
                }
                catch (OperationCanceledException) when (lost is { } reason
                    && !cancellationToken.IsCancellationRequested)
                {
                    throw new AuthException(reason);
                }

                AuthException.ThrowIf(Refusal());
                yield return responses.Current;
            }
        }

        AuthRefusal? Refusal() => node.Auth.State.RightsOf(caller).CheckRead(request.Key.Span, request.RangeEnd.Span);
    }
}
