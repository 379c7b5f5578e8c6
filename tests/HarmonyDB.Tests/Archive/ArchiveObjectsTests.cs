using System.Runtime.InteropServices;
using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Archive;

public sealed class ArchiveObjectsTests
{
    [Fact]
    public async Task Buffer_IsReusedBesideAnotherUpload_AndFreedAfterTheLast()
    {
        var store = new BufferWatcher();
        var objects = new ArchiveObjects(new ArchiveOptions { Store = store, Unencrypted = true });
        byte[] content = new byte[1 << 20];

        Task held = objects.CreateAsync("held", content, default);
        await objects.CreateAsync("first", content, default);
        GC.Collect();
        await objects.CreateAsync("second", content, default);
        Assert.True(store.HasSeenReuse);

        store.Held.SetResult(true);
        await held;
        await Poll.UntilAsync("the buffers are freed", () =>
        {
            GC.Collect();
            return !store.Last.IsAlive;
        });
        GC.KeepAlive(objects);
    }

    private sealed class BufferWatcher : IArchiveStore
    {
        private readonly MemoryArchiveStore _inner = new(new MemoryBucket().Url);

        public TaskCompletionSource<bool> Held { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public WeakReference Last { get; } = new(null);

        public bool HasSeenReuse { get; private set; }

        public Task<bool> CreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken)
        {
            Assert.True(MemoryMarshal.TryGetArray(content, out ArraySegment<byte> buffer));
            if (name == "held")
            {
                // It arrives on another thread, at any time.
                return Held.Task;
            }

            HasSeenReuse |= ReferenceEquals(Last.Target, buffer.Array);
            Last.Target = buffer.Array;
            return _inner.CreateAsync(name, content, cancellationToken);
        }

        public Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken) =>
            _inner.ReadAsync(name, cancellationToken);

        public IAsyncEnumerable<ArchiveObject> ListAsync(string prefix, CancellationToken cancellationToken) =>
            _inner.ListAsync(prefix, cancellationToken);

        public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
            _inner.DeleteAsync(name, cancellationToken);
    }
}
