using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>Reads a member's own store as it is now, on the caller's thread.</summary>
/// <param name="node">The member.</param>
/// <param name="guard">Checks a network client's permission; null for trusted code.</param>
internal sealed class LocalReader(LocalNode node, ReadGuard? guard)
{
    /// <inheritdoc cref="IInPlaceDatabase.ReadBeside"/>
    public KeyEntry ReadBeside(scoped in KeyEntry entry, ReadOnlySpan<byte> key) =>
        Find((NodeIncarnation)entry.SnapshotOwner!, (ReadTransaction)entry.LazyRevision.Snapshot, key);

    /// <summary>Reads a range.</summary>
    public RangeResult Range(RangeRequest request)
    {
        request = guard?.CheckRead(request) ?? request;
        NodeIncarnation incarnation = node.Incarnation;
        RangeResult result = Read(
            incarnation,
            request.Share,
            snapshot => KeyspaceReader.Range(snapshot, request, node.Header(0), incarnation.RangeCounter));
        bool hasLostPermission = guard is not null && !ReferenceEquals(guard.CheckRead(request), request);
        return hasLostPermission ? result with { Ahead = [] } : result;
    }

    /// <summary>Runs a transaction that only reads.</summary>
    public CommandResult Txn(TxnCommand txn, AnswerShare? share)
    {
        guard?.CheckRead(txn);
        CommandResult result = Read(
            node.Incarnation,
            share,
            snapshot => TxnApplier.Read(txn, new KeyspaceView(snapshot, KeyspaceReader.State(snapshot)), share));
        guard?.CheckRead(txn);
        return result;
    }

    /// <summary>Reads the page of a scan that begins at a key.</summary>
    public ScanPage Page(ScanRequest request, ReadOnlyMemory<byte> start) =>
        node.Read(snapshot => KeyspaceReader.Page(snapshot, request, start.Span, node.Header(0)));

    /// <summary>Reads the next page of a query of the event streams.</summary>
    public StreamPage Page(NodeIncarnation incarnation, StreamQuery query)
    {
        DeferredIndex deferred = incarnation.Files.Keyspace.DeferredIndex;
        return node.Read(incarnation, snapshot =>
        {
            StreamPage page = StreamPageReader.Read(snapshot, query, deferred);
            page.ClusterId = node.View.Identity.ClusterId;
            page.AppliedIndex = snapshot.Mark;
            page.Revision = KeyspaceReader.Revision(snapshot);
            page.Point?.ClusterId = page.ClusterId;
            page.IsAltered |= query.AsOf is { } point && point.ClusterId != page.ClusterId;
            return page;
        });
    }

    private TResult Read<TResult>(NodeIncarnation incarnation, AnswerShare? share, Func<ReadTransaction, TResult> read)
    {
        if (share?.DeferredRanges is not { } ranges)
        {
            return node.Read(incarnation, read);
        }

        var pinned = new PinnedSnapshot(node, incarnation);
        share.Snapshot = pinned;
        TResult result = pinned.Read(read);
        for (int i = 0; i < ranges.Count; i++)
        {
            ranges[i] = pinned.Guard(ranges[i]);
        }

        return result;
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

    /// <summary>Reads a key in place.</summary>
    public TResult Read<TState, TResult>(ReadOnlySpan<byte> key, TState state, KeyReader<TState, TResult> read)
    {
        NodeIncarnation incarnation = node.Incarnation;
        using ReadTransaction snapshot = node.BeginRead(incarnation);
        using var scope = new JoinScope();
        TResult result = read(Find(incarnation, snapshot, key), state);

        // As in StoreReads.Read: the next node writes to the same file.
        return incarnation.EndOfScans.IsCancellationRequested ? throw incarnation.EndedError() : result;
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
            throw node.ReportDamage(incarnation, e);
        }
    }

    /// <summary>Reads a range in place, and returns its revision.</summary>
    public long Read<TState>(RangeCall<TState> call)
    {
        NodeIncarnation incarnation = node.Incarnation;
        using ReadTransaction snapshot = node.BeginRead(incarnation);

        // An exception from the caller's reader is not a failure of the store.
        bool isInReader = false;
        try
        {
            KeyspaceState keyspace = KeyspaceReader.State(snapshot);
            var range = RangeBounds.Of(call.Key.Span, call.RangeEnd.Span);
            using var scan = new KeyScan(new KeyspaceView(snapshot, keyspace), range, keyspace.Revision);
            using var scope = new JoinScope();
            bool wantsNext = true;
            while (wantsNext && !incarnation.EndOfScans.IsCancellationRequested && scan.Next())
            {
                call.CancellationToken.ThrowIfCancellationRequested();
                KeyEntry entry = ToEntry(scan.Key, scan.Record, keyspace.Revision);
                isInReader = true;
                wantsNext = call.Read(entry, call.State);
                isInReader = false;
                scope.Clear();
            }

            // As in StoreReads.Read: the next node writes to the same file.
            return incarnation.EndOfScans.IsCancellationRequested ? throw incarnation.EndedError() : keyspace.Revision;
        }
        catch (Exception e) when (!isInReader && incarnation.Ended.IsCancellationRequested
            && e is StoreDamagedException or KeyspaceCorruptException)
        {
            throw incarnation.EndedError(e);
        }
        catch (StoreDamagedException e) when (!isInReader)
        {
            throw node.ReportDamage(incarnation, e);
        }
    }
}

/// <summary>The arguments of <see cref="IHarmonyDb.ReadRangeAsync"/>.</summary>
internal readonly record struct RangeCall<TState>(
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> RangeEnd,
    TState State,
    KeyReader<TState, bool> Read,
    ReadConsistency Consistency,
    CancellationToken CancellationToken);
