using System.Runtime.CompilerServices;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>Maintenance of a node's own store while it serves: snapshots, hashes and defragmentation.</summary>
internal sealed class NodeMaintenance
{
    // Each holds a state of the store, and a thread while it reads.
    private const int ScansMax = 8;
    private readonly LocalNode _node;
    private readonly Func<long, ResponseHeader> _header;
    private readonly TimeProvider _time;
    private int _scans;

    /// <summary>Creates the maintenance API of a node.</summary>
    /// <param name="node">The node.</param>
    /// <param name="header">Makes the header for a revision.</param>
    /// <param name="time">The clock for the timeout of snapshot readers; null for the system's.</param>
    public NodeMaintenance(LocalNode node, Func<long, ResponseHeader> header, TimeProvider? time = null)
    {
        _node = node;
        _header = header;
        _time = time ?? TimeProvider.System;
    }

    /// <inheritdoc cref="IHarmonyDb.SnapshotAsync"/>
    public async IAsyncEnumerable<SnapshotPart> SnapshotAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using IDisposable turn = TakeTurn();
        NodeIncarnation incarnation = _node.Incarnation;
        (SnapshotSource source, ResponseHeader header, long expectedBytes) = OpenSource(incarnation);
        using var patience = new CancellationTokenSource(Timeout.InfiniteTimeSpan, _time);
        using CancellationTokenRegistration abandon = patience.Token.Register(() =>
        {
            // A reader that left without disposing the enumeration must not keep its slot either.
            source.Dispose();
            turn.Dispose();
        });
        using CancellationTokenRegistration cancel = cancellationToken.Register(source.Dispose);
        using CancellationTokenRegistration discard = incarnation.EndOfScans.Register(source.Dispose);
        try
        {
            using var trailer = new SnapshotTrailer();
            long sentBytes = 0;
            bool isEnd = false;
            while (!isEnd)
            {
                // The reader has this long for each chunk. Then the state is released, even if the reader never
                // returns.
                patience.CancelAfter(_node.Settings.SnapshotPinTimeout);
                (byte[] data, isEnd) = await ReadAsync(source, incarnation, patience.Token, cancellationToken)
                    .ConfigureAwait(false);
                trailer.Append(data);
                sentBytes += data.Length;
                yield return new SnapshotPart(
                    header, data, Math.Max(SnapshotTrailer.BytesMin, expectedBytes - sentBytes));
            }

            // The trailer certifies the whole snapshot. Do not send it if the state was found corrupt, or the node
            // stopped, while the last chunk was in flight.
            if (incarnation.EndOfScans.IsCancellationRequested)
            {
                throw incarnation.EndedError();
            }

            yield return new SnapshotPart(header, trailer.Finish(), 0);
        }
        finally
        {
            source.Dispose();
        }
    }

    /// <inheritdoc cref="IHarmonyDb.HashAsync"/>
    public StateHashResult Hash() => _node.Read(transaction =>
    {
        KeyspaceState state = KeyspaceReader.State(transaction);
        return new StateHashResult(_header(state.Revision), state.Hash.Value, transaction.Mark);
    });

    /// <inheritdoc cref="IHarmonyDb.HashKeyspaceAsync"/>
    public async Task<KeyspaceHashResult> HashKeyspaceAsync(long revision, CancellationToken cancellationToken)
    {
        if (revision < 0)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.Malformed, $"The revision is {revision}; it must be 0, for the newest, or more.");
        }

        using IDisposable turn = TakeTurn();

        NodeIncarnation incarnation = _node.Incarnation;
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, incarnation.EndOfScans);
        try
        {
            // This reads the whole store, so it must not run on the caller's thread.
            return await Task.Run(
                () => _node.Read(incarnation, transaction =>
                {
                    (ulong hash, long at, long compacted) = KeyspaceHash.Compute(transaction, revision, either.Token);
                    either.Token.ThrowIfCancellationRequested();
                    return new KeyspaceHashResult(_header(KeyspaceReader.Revision(transaction)), hash, at, compacted);
                }),
                cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw incarnation.EndedError();
        }
    }

    /// <inheritdoc cref="IHarmonyDb.DefragmentAsync"/>
    public Task<DefragmentResult> DefragmentAsync(CancellationToken cancellationToken) =>
        new Defragmentation(_node).RunAsync(_header, cancellationToken);

    private async Task<(byte[] Data, bool IsEnd)> ReadAsync(
        SnapshotSource source,
        NodeIncarnation incarnation,
        CancellationToken patience,
        CancellationToken cancellationToken)
    {
        try
        {
            return await source.ReadAsync().ConfigureAwait(false);
        }
        catch (OperationCanceledException)
            when (!cancellationToken.IsCancellationRequested && incarnation.EndOfScans.IsCancellationRequested)
        {
            throw incarnation.EndedError();
        }
        catch (OperationCanceledException)
            when (!cancellationToken.IsCancellationRequested && patience.IsCancellationRequested)
        {
            throw new NodeTimeoutException("The snapshot was not read for longer than harmony.snapshot.pin-timeout.");
        }
        catch (OperationCanceledException)
        {
            throw new OperationCanceledException(cancellationToken);
        }
        catch (StoreDamagedException e)
        {
            throw _node.ReportDamage(incarnation, e, isMaintenance: true);
        }
    }

    /// <summary>Pins the newest state of a store that may be served.</summary>
    public (SnapshotSource Source, ResponseHeader Header, long ExpectedBytes) OpenSource(NodeIncarnation incarnation)
    {
        while (true)
        {
            incarnation.ThrowUnlessServing();
            Store store = incarnation.Files.Store;
            try
            {
                return OpenSource(store);
            }
            catch (ObjectDisposedException) when (store != incarnation.Files.Store)
            {
                // A leader's snapshot replaced the store meanwhile.
            }
            catch (ObjectDisposedException e)
            {
                throw incarnation.EndedError(e);
            }
            catch (TooManyReadersException e)
            {
                throw new TooManyRequestsException(e.Message);
            }
        }
    }

    private (SnapshotSource Source, ResponseHeader Header, long ExpectedBytes) OpenSource(Store store)
    {
        ReadTransaction state = store.BeginRead(SnapshotSource.ReaderName);
        try
        {
            ResponseHeader header = _header(KeyspaceReader.Revision(state));
            long expectedBytes = SnapshotSource.EstimateBytes(store);
            return (new SnapshotSource(store, state), header, expectedBytes);
        }
        catch
        {
            // The store keeps its file for as long as it has a reader, even after it is replaced.
            state.Dispose();
            throw;
        }
    }

    private Turn TakeTurn()
    {
        if (Interlocked.Increment(ref _scans) > ScansMax)
        {
            Interlocked.Decrement(ref _scans);
            throw new TooManyRequestsException($"{ScansMax} snapshots or hashes are in progress on this node, which is "
                + "the limit. Retry later.");
        }

        return new Turn(this);
    }

    private sealed class Turn(NodeMaintenance owner) : IDisposable
    {
        private int _isOver;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isOver, 1) == 0)
            {
                Interlocked.Decrement(ref owner._scans);
            }
        }
    }
}
