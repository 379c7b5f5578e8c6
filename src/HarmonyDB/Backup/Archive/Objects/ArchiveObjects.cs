using System.Buffers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Google.Protobuf;
using HarmonyDB.Configuration;

namespace HarmonyDB.Archive;

/// <summary>An archive's store, with encryption and deadlines. Thread-safe.</summary>
/// <remarks>Every failure is an <see cref="ArchiveException"/>.</remarks>
internal sealed class ArchiveObjects
{
    /// <summary>The content of a part, and about that of a full chunk. Encoded, it fits a buffer of 4 MiB.</summary>
    public const int TargetBytes = 4_000_000;

    /// <summary>How many parts of a base are uploaded at once. Each takes a buffer.</summary>
    public const int ParallelParts = 4;

    // The pool can reach 48 MiB, and never shrinks. Only uploads reference it, so the GC can free it between them.
    private readonly WeakReference<ArrayPool<byte>> _buffers = new(null!);
    private readonly IArchiveStore _store;
    private readonly ObjectCodec _codec;
    private readonly StoreRequests _requests;
    private readonly StoreRequests _singleRequests;

    /// <summary>Opens a store for callers that report a failure at once, and try again by themselves.</summary>
    /// <exception cref="ConfigurationProblemException">The options are invalid.</exception>
    public ArchiveObjects(ArchiveOptions options)
    {
        _store = options.Problems().ToArray() is [_, ..] problems
            ? throw new ConfigurationProblemException(problems)
            : ArchiveStores.Open(options);
        _codec = new ObjectCodec(options);
        _requests = _singleRequests = new StoreRequests(TimeSpan.Zero, null, TimeProvider.System);
    }

    private ArchiveObjects(ArchiveObjects other, StoreRequests requests)
    {
        _buffers = other._buffers;
        _store = other._store;
        _codec = other._codec;
        _requests = requests;
        _singleRequests = other._singleRequests;
    }

    /// <summary>A random id, never 0.</summary>
    public static ulong NewId() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;

    /// <summary>The same store, for long work that must outlast an outage.</summary>
    /// <param name="retryTime">How long each request is retried.</param>
    /// <param name="notice">Learns of retries.</param>
    public ArchiveObjects Retrying(TimeSpan retryTime, Action<string>? notice = null) =>
        new(this, new StoreRequests(retryTime, notice, TimeProvider.System));

    public Task<Creation> CreateAsync(string name, IMessage content, CancellationToken token)
    {
        int length = content.CalculateSize();
        ArrayPool<byte> buffers = GetBuffers();
        byte[] buffer = buffers.Rent(length);
        content.WriteTo(buffer.AsSpan(0, length));
        Task<Creation> created = CreateAsync(name, buffer.AsSpan(0, length), token);
        buffers.Return(buffer);
        return created;
    }

    /// <summary>Encodes the content before it returns, and then uploads it.</summary>
    public Task<Creation> CreateAsync(string name, ReadOnlySpan<byte> content, CancellationToken token)
    {
        ArrayPool<byte> buffers = GetBuffers();
        byte[] buffer = buffers.Rent(ObjectCodec.MaxEncodedBytes(content.Length));
        return UploadAsync(buffer.AsMemory(0, _codec.Encode(name, content, buffer)));

        async Task<Creation> UploadAsync(ReadOnlyMemory<byte> stored)
        {
            int attempts = 0;
            bool isNew = await _requests.RunAsync(
                $"create {name}",
                stored.Length,
                attempt =>
                {
                    Interlocked.Increment(ref attempts);
                    return _store.CreateAsync(name, stored, attempt.Token);
                },
                token).ConfigureAwait(false);

            // An attempt that failed may still read the buffer.
            if (attempts == 1)
            {
                buffers.Return(buffer);
            }

            return new Creation(isNew, stored.Length);
        }
    }

    public async Task<bool> ExistsAsync(string name, CancellationToken token) =>
        await DownloadAsync(name, token).ConfigureAwait(false) is not null;

    public async Task<(byte[] Content, int StoredBytes)> ReadWithSizeAsync(string name, CancellationToken token) =>
        await DownloadAsync(name, token).ConfigureAwait(false) is { } stored
            ? (_codec.Decode(name, stored), stored.Length)
            : throw ArchiveException.Damaged(name, "is missing");

    public async Task<byte[]> ReadAsync(string name, CancellationToken token) =>
        (await ReadWithSizeAsync(name, token).ConfigureAwait(false)).Content;

    public async Task<T> ReadAsync<T>(string name, MessageParser<T> parser, CancellationToken token)
        where T : IMessage<T> => parser.ParseFrom(await ReadAsync(name, token).ConfigureAwait(false));

    /// <summary>Reads objects in order, and fetches a few ahead.</summary>
    public async IAsyncEnumerable<(string Name, byte[] Content)> ReadAheadAsync(
        IEnumerable<string> names, [EnumeratorCancellation] CancellationToken token)
    {
        const int Ahead = 8;
        var reads = new Queue<(string Name, Task<byte[]> Content)>();
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(token);
        using IEnumerator<string> next = names.GetEnumerator();
        try
        {
            while (true)
            {
                while (reads.Count < Ahead && next.MoveNext())
                {
                    reads.Enqueue((next.Current, ReadAsync(next.Current, ended.Token)));
                }

                if (!reads.TryDequeue(out (string Name, Task<byte[]> Content) read))
                {
                    yield break;
                }

                yield return (read.Name, await read.Content.ConfigureAwait(false));
            }
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(reads.Select(read => (Task)read.Content))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>The objects under a prefix, sorted by name.</summary>
    public Task<List<ArchiveObject>> ListAsync(string prefix, CancellationToken token) =>
        ListAsync(prefix, all => all.OrderBy(found => found.Name, StringComparer.Ordinal), token);

    /// <summary>The result of a query over the objects under a prefix.</summary>
    public Task<List<T>> ListAsync<T>(
        string prefix, Func<IAsyncEnumerable<ArchiveObject>, IAsyncEnumerable<T>> query, CancellationToken token) =>
        _requests.ListAsync(
            prefix.Length == 0 ? "list its objects" : $"list {prefix}",
            attempt => query(EnumerateAsync(prefix, attempt)).ToListAsync(attempt.Token).AsTask(),
            token);

    public async Task<bool> AnyAsync(string prefix, CancellationToken token) =>
        await ListAsync(prefix, all => all.Take(1), token).ConfigureAwait(false) is [_];

    public Task DeleteAsync(string name, CancellationToken token) => DeleteAsync(_requests, name, token);

    /// <summary>Deletes an object that may be immutable, or that these credentials may not delete.</summary>
    public async Task<bool> TryDeleteAsync(string name, CancellationToken token)
    {
        Task deletion = DeleteAsync(_singleRequests, name, token);
        await deletion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return deletion.IsCompletedSuccessfully;
    }

    /// <summary>Checks that the store refuses to overwrite an object, and reads its clock.</summary>
    public async Task<StoreTime> ProbeAsync(CancellationToken token)
    {
        string name = $"{ObjectNames.Scratch}{NewId():x16}";
        long sentAt = TimeProvider.System.GetTimestamp();
        await CreateAsync(name, "first"u8, token).ConfigureAwait(false);
        long respondedAt = TimeProvider.System.GetTimestamp();
        bool overwrites = (await CreateAsync(name, "second"u8, token).ConfigureAwait(false)).IsNew;
        List<ArchiveObject> listed = await ListAsync(ObjectNames.Scratch, all => all.Where(o => o.Name == name), token)
            .ConfigureAwait(false);

        // Pruning removes the probes that remain.
        await TryDeleteAsync(name, token).ConfigureAwait(false);
        return !overwrites && listed is [var probe] ? new(probe.CreatedAt, sentAt, respondedAt) : throw Unsuitable();
    }

    private static ArchiveException Unsuitable() => new(
        ArchiveFailure.Unavailable,
        "The archive's store overwrites objects, or does not list new ones. Use one that supports If-None-Match.");

    private ArrayPool<byte> GetBuffers()
    {
        if (!_buffers.TryGetTarget(out ArrayPool<byte>? buffers))
        {
            // The shared pool would keep a large buffer for each thread. A chunk takes two.
            buffers = ArrayPool<byte>.Create(4 << 20, maxArraysPerBucket: ParallelParts + 2);
            _buffers.SetTarget(buffers);
        }

        return buffers;
    }

    private Task<byte[]?> DownloadAsync(string name, CancellationToken token) => _requests.RunAsync(
        $"read {name}",
        ObjectNames.IsLarge(name) ? TargetBytes : 0,
        attempt => _store.ReadAsync(name, attempt.Token),
        token);

    private Task<bool> DeleteAsync(StoreRequests requests, string name, CancellationToken token) => requests.RunAsync(
        $"delete {name}",
        bytes: 0,
        async attempt =>
        {
            await _store.DeleteAsync(name, attempt.Token).ConfigureAwait(false);
            return true;
        },
        token);

    private async IAsyncEnumerable<ArchiveObject> EnumerateAsync(string prefix, StoreRequests.Attempt attempt)
    {
        await foreach (ArchiveObject found in
            _store.ListAsync(prefix, attempt.Renew, attempt.Token).ConfigureAwait(false))
        {
            attempt.Renew();
            if (ObjectNames.IsValid(found.Name))
            {
                yield return found;
            }
        }
    }

    /// <summary>The result of creating an object.</summary>
    /// <param name="IsNew">False if the name existed, also because an earlier attempt's response was lost.</param>
    /// <param name="StoredBytes">The size of what was sent.</param>
    internal readonly record struct Creation(bool IsNew, int StoredBytes);
}
