using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.Dataless;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>
/// The reads of a node that copy nothing, or a page at a time. They run on the caller's thread once the store is recent
/// enough.
/// </summary>
internal sealed class NodeReads
{
    private readonly LocalNode _node;
    private readonly TimeSpan _timeout;
    private readonly bool _mayDivert;

    /// <summary>Creates the read API of a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="timeout">How long a read may wait for the leader.</param>
    /// <param name="mayDivert">Whether reads go to other members while the store is behind.</param>
    public NodeReads(LocalNode node, TimeSpan timeout, bool mayDivert = false)
    {
        _node = node;
        _timeout = timeout;
        _mayDivert = mayDivert;
    }

    /// <summary>Waits until a read of the local store has this consistency, unless the read is diverted.</summary>
    /// <inheritdoc cref="ReadBarrier.ConfirmOrDivertAsync" path="/returns"/>
    public Task<DivertedRead?> ConfirmAsync(ReadConsistency consistency, CancellationToken cancellationToken) =>
        _node.ConfirmOrDivertAsync(consistency, _timeout, _mayDivert, cancellationToken);

    /// <inheritdoc cref="IHarmonyDb.ReadAsync"/>
    public ValueTask<TResult> ReadAsync<TState, TResult>(
        ReadOnlyMemory<byte> key,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency,
        CancellationToken cancellationToken)
    {
        ThrowIfEmpty(key);
        if (NodeActivities.HasListeners)
        {
            return new ValueTask<TResult>(NodeActivities.TraceAsync(
                "Range",
                (Reads: this, key, state, read, consistency, cancellationToken),
                static call => call.Reads.ReadNowOrConfirmedAsync(
                    call.key, call.state, call.read, call.consistency, call.cancellationToken).AsTask()));
        }

        return ReadNowOrConfirmedAsync(key, state, read, consistency, cancellationToken);
    }

    private ValueTask<TResult> ReadNowOrConfirmedAsync<TState, TResult>(
        ReadOnlyMemory<byte> key,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency,
        CancellationToken cancellationToken) =>
        _node.MayReadNow(consistency, _mayDivert, cancellationToken)
            ? new ValueTask<TResult>(Read(key.Span, state, read))
            : ConfirmAndReadAsync(key, state, read, consistency, cancellationToken);

    /// <inheritdoc cref="IInPlaceDatabase.ReadBeside"/>
    public KeyEntry ReadBeside(scoped in KeyEntry entry, ReadOnlySpan<byte> key) =>
        Find((NodeIncarnation)entry.SnapshotOwner!, (ReadTransaction)entry.LazyRevision.Snapshot, key);

    /// <inheritdoc cref="IHarmonyDb.ReadRangeAsync"/>
    public ValueTask<long> ReadRangeAsync<TState>(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> rangeEnd,
        TState state,
        KeyReader<TState, bool> read,
        ReadConsistency consistency,
        CancellationToken cancellationToken)
    {
        ThrowIfEmpty(key);
        var call = new RangeCall<TState>(key, rangeEnd, state, read, consistency, cancellationToken);
        return NodeActivities.HasListeners
            ? new ValueTask<long>(NodeActivities.TraceAsync("Range", (Reads: this, call), static traced =>
                traced.Reads.ReadNowOrConfirmedAsync(traced.call).AsTask()))
            : ReadNowOrConfirmedAsync(call);
    }

    private ValueTask<long> ReadNowOrConfirmedAsync<TState>(RangeCall<TState> call) =>
        _node.MayReadNow(call.Consistency, _mayDivert, call.CancellationToken)
            ? new ValueTask<long>(Read(call))
            : ConfirmAndReadAsync(call);

    /// <inheritdoc cref="IHarmonyDb.ScanPagesAsync"/>
    public async IAsyncEnumerable<ScanPage> ScanAsync(
        ScanRequest request, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        request.ThrowIfOutOfRange();
        ReadOnlyMemory<byte> start = request.Key;
        if (await ConfirmAsync(request.Consistency, cancellationToken).ConfigureAwait(false) is { } diverted)
        {
            ScanRequest whole = request with { Consistency = ReadConsistency.Linearizable };
            IAsyncEnumerable<ScanPage> pages =
                diverted.StreamAsync((caller, token) => caller.ScanAsync(whole, token), cancellationToken);
            await foreach (ScanPage page in pages.ConfigureAwait(false))
            {
                yield return page;
                if (!Continues(page))
                {
                    yield break;
                }
            }
        }

        // This node has applied the revision of the first page, so the next pages need no read index.
        ScanPage local;
        do
        {
            cancellationToken.ThrowIfCancellationRequested();
            local = _node.Read(snapshot => KeyspaceReader.Page(snapshot, request, start.Span, _node.Header(0)));
            yield return local;
        }
        while (Continues(local));

        bool Continues(ScanPage page)
        {
            request = request with { Revision = page.Header.Revision };
            start = page.More ? RangeEnd.JustAfter(page.KeyValues[^1].Key.Span) : start;
            return page.More;
        }
    }

    /// <summary>Reads a range from the current snapshot.</summary>
    public RangeResult Range(RangeRequest request)
    {
        NodeIncarnation incarnation = _node.Incarnation;
        return Read(
            incarnation,
            request.Share,
            snapshot => KeyspaceReader.Range(snapshot, request, _node.Header(0), incarnation.RangeCounter));
    }

    /// <summary>Runs a transaction that only reads on the current snapshot.</summary>
    public CommandResult Txn(TxnCommand txn, AnswerShare? share) => Read(
        _node.Incarnation,
        share,
        snapshot => TxnApplier.Read(txn, new KeyspaceView(snapshot, KeyspaceReader.State(snapshot)), share));

    private TResult Read<TResult>(NodeIncarnation incarnation, AnswerShare? share, Func<ReadTransaction, TResult> read)
    {
        if (share?.DeferredRanges is not { } ranges)
        {
            return _node.Read(incarnation, read);
        }

        var pinned = new PinnedSnapshot(_node, incarnation);
        share.Snapshot = pinned;
        TResult result = pinned.Read(read);
        for (int i = 0; i < ranges.Count; i++)
        {
            ranges[i] = pinned.Guard(ranges[i]);
        }

        return result;
    }

    private async ValueTask<TResult> ConfirmAndReadAsync<TState, TResult>(
        ReadOnlyMemory<byte> key,
        TState state,
        KeyReader<TState, TResult> read,
        ReadConsistency consistency,
        CancellationToken cancellationToken)
    {
        // The caller may reuse its memory as soon as it has the task.
        byte[] copy = key.ToArray();
        return await ConfirmAsync(consistency, cancellationToken).ConfigureAwait(false) is { } diverted
            && await diverted.RangeAsync(new RangeRequest(copy), cancellationToken).ConfigureAwait(false) is { } result
                ? CopyingReads.Read(result, state, read)
                : Read(copy, state, read);
    }

    private async ValueTask<long> ConfirmAndReadAsync<TState>(RangeCall<TState> call)
    {
        call = call with { Key = call.Key.ToArray(), RangeEnd = call.RangeEnd.ToArray() };
        if (await ConfirmAsync(call.Consistency, call.CancellationToken).ConfigureAwait(false) is null)
        {
            return Read(call);
        }

        IAsyncEnumerable<ScanPage> pages = ScanAsync(new ScanRequest(call.Key, call.RangeEnd), call.CancellationToken);
        return await CopyingReads.ReadAsync(pages, call.State, call.Read, call.CancellationToken).ConfigureAwait(false);
    }

    private static KeyEntry ToEntry(ReadOnlySpan<byte> key, KeyRecord record, long revision) => new(null, revision)
    {
        Exists = true,
        Key = key,
        Value = record.Value,
        CreateRevision = record.CreateRevision,
        ModRevision = record.ModRevision,
        Version = record.Version,
        Lease = record.Lease,
    };

    private static void ThrowIfEmpty(ReadOnlyMemory<byte> key)
    {
        if (key.IsEmpty)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.EmptyKey, "The key is empty; it must have at least 1 byte.");
        }
    }

    private TResult Read<TState, TResult>(ReadOnlySpan<byte> key, TState state, KeyReader<TState, TResult> read)
    {
        NodeIncarnation incarnation = _node.Incarnation;
        using ReadTransaction snapshot = _node.BeginRead(incarnation);
        TResult result = read(Find(incarnation, snapshot, key), state);

        // As in StoreReads.Read: the next node writes to the same file.
        return incarnation.EndOfScans.IsCancellationRequested ? throw incarnation.IsOver() : result;
    }

    private KeyEntry Find(NodeIncarnation incarnation, ReadTransaction snapshot, ReadOnlySpan<byte> key)
    {
        try
        {
            KeyEntry entry = KeyspaceReader.TryGet(snapshot, key, out KeyRecord record)
                ? ToEntry(key, record, 0)
                : default;
            return entry with
            {
                LazyRevision = (snapshot, static read => KeyspaceReader.Revision((ReadTransaction)read)),
                SnapshotOwner = incarnation,
            };
        }
        catch (StoreDamagedException e)
        {
            throw _node.StoppedBy(incarnation, e);
        }
    }

    private long Read<TState>(RangeCall<TState> call)
    {
        NodeIncarnation incarnation = _node.Incarnation;
        using ReadTransaction snapshot = _node.BeginRead(incarnation);

        // An exception from the caller's reader is not a failure of the store.
        bool isInReader = false;
        try
        {
            KeyspaceState keyspace = KeyspaceReader.State(snapshot);
            var range = RangeBounds.Of(call.Key.Span, call.RangeEnd.Span);
            using var scan = new KeyScan(new KeyspaceView(snapshot, keyspace), range, keyspace.Revision);
            bool wantsNext = true;
            while (wantsNext && !incarnation.EndOfScans.IsCancellationRequested && scan.Next())
            {
                call.CancellationToken.ThrowIfCancellationRequested();
                KeyEntry entry = ToEntry(scan.Key, scan.Record, keyspace.Revision);
                isInReader = true;
                wantsNext = call.Read(entry, call.State);
                isInReader = false;
            }

            // As in StoreReads.Read: the next node writes to the same file.
            return incarnation.EndOfScans.IsCancellationRequested ? throw incarnation.IsOver() : keyspace.Revision;
        }
        catch (Exception e) when (!isInReader && incarnation.Ended.IsCancellationRequested
            && e is StoreDamagedException or KeyspaceCorruptException)
        {
            throw incarnation.IsOver(e);
        }
        catch (StoreDamagedException e) when (!isInReader)
        {
            throw _node.StoppedBy(incarnation, e);
        }
    }

    private readonly record struct RangeCall<TState>(
        ReadOnlyMemory<byte> Key,
        ReadOnlyMemory<byte> RangeEnd,
        TState State,
        KeyReader<TState, bool> Read,
        ReadConsistency Consistency,
        CancellationToken CancellationToken);
}
