using System.Threading.Channels;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// A pinned state of the store, as a backup that is read chunk by chunk. A thread of its own writes the chunks, and
/// stays only a few ahead of the reader.
/// </summary>
/// <remarks>
/// One read at a time; otherwise safe for use from any thread. The store keeps the state's pages while it is open.
/// </remarks>
internal sealed class SnapshotSource : IDisposable
{
    /// <summary>The name of its read transaction in the store's statistics.</summary>
    public const string ReaderName = "snapshot";

    private const int ChunksAhead = 8;

    private readonly Channel<(byte[] Data, bool IsEnd)> _chunks = Channel.CreateUnbounded<(byte[], bool)>();
    private readonly SemaphoreSlim _room = new(ChunksAhead);
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Pins the newest state.</summary>
    /// <exception cref="TooManyReadersException">All readers are in use.</exception>
    public SnapshotSource(Store store)
        : this(store, store.BeginRead(ReaderName))
    {
    }

    /// <summary>Takes ownership of a pinned state.</summary>
    /// <param name="store">The store.</param>
    /// <param name="state">Pins the state; the source disposes it.</param>
    public SnapshotSource(Store store, ReadTransaction state)
    {
        Index = new LogIndex(state.Mark);
        _ = Task.Factory.StartNew(
            () => Write(store, state), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>The last entry that the state has applied.</summary>
    public LogIndex Index { get; }

    /// <summary>About how long a snapshot of the newest state is.</summary>
    public static long EstimateBytes(Store store)
    {
        StoreStatistics statistics = store.Statistics;
        return statistics.UsedPageCount * statistics.PageSizeBytes;
    }

    /// <summary>Reads the next chunk: <see cref="SnapshotWindow.ChunkBytes"/>, or fewer if it is the last.</summary>
    /// <exception cref="OperationCanceledException">The source was disposed.</exception>
    /// <exception cref="StoreDamagedException">A page is corrupt.</exception>
    public async ValueTask<(byte[] Data, bool IsEnd)> ReadAsync()
    {
        // Unlike a read, the wait throws the writer's own exception.
        await _chunks.Reader.WaitToReadAsync(_closed.Token).ConfigureAwait(false);
        (byte[] Data, bool IsEnd) chunk = await _chunks.Reader.ReadAsync(_closed.Token).ConfigureAwait(false);
        _room.Release();
        return chunk;
    }

    /// <summary>Releases the state.</summary>
    public void Dispose() => _closed.Cancel();

    private void Write(Store store, ReadTransaction state)
    {
        try
        {
            using var stream = new ChunkStream(this);
            using (state)
            {
                store.Backup(state, stream, progress: null, _closed.Token);
            }

            Add(stream.Rest(), isEnd: true);
        }
        catch (Exception e)
        {
            // The next read throws it: corruption stops the node, and cancellation ends the transfer.
            _chunks.Writer.Complete(e);
        }
    }

    private void Add(byte[] data, bool isEnd)
    {
        _room.Wait(_closed.Token);
        _chunks.Writer.TryWrite((data, isEnd));
    }

    private sealed class ChunkStream(SnapshotSource source) : ForwardOnlyStream
    {
        private byte[] _chunk = GC.AllocateUninitializedArray<byte>(SnapshotWindow.ChunkBytes);
        private int _filledBytes;

        public override bool CanWrite => true;

        public byte[] Rest() => _chunk[.._filledBytes];

        public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            while (!buffer.IsEmpty)
            {
                int count = Math.Min(buffer.Length, _chunk.Length - _filledBytes);
                buffer[..count].CopyTo(_chunk.AsSpan(_filledBytes));
                buffer = buffer[count..];
                _filledBytes += count;
                if (_filledBytes == _chunk.Length)
                {
                    source.Add(_chunk, isEnd: false);
                    _chunk = GC.AllocateUninitializedArray<byte>(SnapshotWindow.ChunkBytes);
                    _filledBytes = 0;
                }
            }
        }
    }
}
