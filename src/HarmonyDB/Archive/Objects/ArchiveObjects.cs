using System.Buffers;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Google.Protobuf;
using HarmonyDB.Configuration;

namespace HarmonyDB.Archive;

/// <summary>An archive's store, with encryption and timeouts. Thread-safe.</summary>
/// <remarks>Every failure is an <see cref="ArchiveException"/>.</remarks>
internal sealed class ArchiveObjects
{
    /// <summary>The content of a part, and about that of a full chunk. Encoded, it fits a buffer of 4 MiB.</summary>
    public const int TargetBytes = 4_000_000;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(2);

    // The shared pool would keep a large buffer for each thread.
    private readonly ArrayPool<byte> _buffers = ArrayPool<byte>.Create(4 << 20, maxArraysPerBucket: 2);
    private readonly IArchiveStore _store;
    private readonly ObjectCodec _codec;

    /// <exception cref="ConfigurationProblemException">The options are invalid.</exception>
    public ArchiveObjects(ArchiveOptions options)
    {
        _store = options.Problems().ToArray() is [_, ..] problems
            ? throw new ConfigurationProblemException(problems)
            : ArchiveStores.Open(options);
        _codec = new ObjectCodec(options);
    }

    /// <summary>A random id, never 0.</summary>
    public static ulong NewId() => BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1;

    /// <returns>False if the name exists.</returns>
    public Task<bool> CreateAsync(string name, IMessage content, CancellationToken token)
    {
        int length = content.CalculateSize();
        byte[] buffer = _buffers.Rent(length);
        content.WriteTo(buffer.AsSpan(0, length));
        Task<bool> created = CreateAsync(name, buffer.AsSpan(0, length), token);
        _buffers.Return(buffer);
        return created;
    }

    /// <returns>False if the name exists.</returns>
    public Task<bool> CreateAsync(string name, ReadOnlySpan<byte> content, CancellationToken token)
    {
        byte[] stored = _buffers.Rent(ObjectCodec.MaxEncodedBytes(content.Length));
        int length = _codec.Encode(name, content, stored);
        return RequestAsync($"create {name}", CreateEncodedAsync, token);

        async Task<bool> CreateEncodedAsync(CancellationToken limited)
        {
            bool isCreated = await _store.CreateAsync(name, stored.AsMemory(0, length), limited).ConfigureAwait(false);

            // A request that failed may still read the buffer.
            _buffers.Return(stored);
            return isCreated;
        }
    }

    /// <returns>Null if the object does not exist.</returns>
    public async Task<byte[]?> FindAsync(string name, CancellationToken token) =>
        await RequestAsync($"read {name}", limited => _store.ReadAsync(name, limited), token).ConfigureAwait(false)
            is { } stored
            ? _codec.Decode(name, stored)
            : null;

    public async Task<byte[]> ReadAsync(string name, CancellationToken token) =>
        await FindAsync(name, token).ConfigureAwait(false) ?? throw ArchiveException.Damaged(name, "is missing");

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
        RequestAsync(
            prefix.Length == 0 ? "list its objects" : $"list {prefix}",
            limited => query(_store.ListAsync(prefix, limited).Where(found => ObjectNames.IsValid(found.Name)))
                .ToListAsync(limited).AsTask(),
            token,
            timeouts: prefix.EndsWith("/log/", StringComparison.Ordinal) ? 30 : 1);

    public async Task<bool> AnyAsync(string prefix, CancellationToken token) =>
        await ListAsync(prefix, all => all.Take(1), token).ConfigureAwait(false) is [_];

    public Task DeleteAsync(string name, CancellationToken token) => RequestAsync(
        $"delete {name}",
        async limited =>
        {
            await _store.DeleteAsync(name, limited).ConfigureAwait(false);
            return true;
        },
        token);

    /// <summary>Checks that the store refuses to overwrite an object.</summary>
    /// <returns>The time by the store's clock.</returns>
    public async Task<DateTimeOffset> ProbeAsync(CancellationToken token)
    {
        string name = $"{ObjectNames.Scratch}{NewId():x16}";
        await CreateAsync(name, "first"u8, token).ConfigureAwait(false);
        bool overwrites = await CreateAsync(name, "second"u8, token).ConfigureAwait(false);
        List<ArchiveObject> listed = await ListAsync(ObjectNames.Scratch, all => all.Where(o => o.Name == name), token)
            .ConfigureAwait(false);

        // Nodes need no right to delete. Pruning removes the probes that remain.
        await DeleteAsync(name, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !overwrites && listed is [var probe] ? probe.CreatedAt : throw new ArchiveException(
            ArchiveFailure.Unavailable,
            "The archive's store overwrites objects, or does not list new ones. Use one that supports If-None-Match.");
    }

    // On the pool, because a store may block or ignore its token: a mounted directory can hang.
    private static async Task<T> RequestAsync<T>(
        string action, Func<CancellationToken, Task<T>> request, CancellationToken token, int timeouts = 1)
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(token);
        timeout.CancelAfter(timeouts * RequestTimeout);
        CancellationToken limited = timeout.Token;
        try
        {
            return await Task.Run(() => request(limited), limited).WaitAsync(limited).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            token.ThrowIfCancellationRequested();
            string cause = limited.IsCancellationRequested ? "The request timed out." : e.Message;
            throw new ArchiveException(ArchiveFailure.Unavailable, $"The archive cannot {action}: {cause}", e);
        }
    }
}
