using System.Buffers;
using System.Collections.Concurrent;
using System.Text;
using HarmonyDB.Client;
using Microsoft.Extensions.Caching.Distributed;

namespace HarmonyDB.AspNetCore;

/// <summary>A distributed cache with one key for each entry.</summary>
internal sealed class HarmonyCache(
    Lazy<IHarmonyDb> database, string prefix, ReadConsistency consistency, TimeProvider time) : IBufferDistributedCache
{
    private const long MaxLeaseTicks = 100 * 365 * TimeSpan.TicksPerDay;

    // Replacing invalid text would give different keys the same entry.
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    private readonly ConcurrentDictionary<long, bool> _extendingRevisions = [];

    // A lease only frees the space, so it may end much later than its entries.
    private ExpiryLeases Leases => field ??= new ExpiryLeases(database.Value, slack: 0.25);

    private long Now => time.GetUtcNow().UtcTicks;

    public async Task<byte[]?> GetAsync(string key, CancellationToken token = default) =>
        (await ReadAsync(key, destination: null, isRefresh: false, token).ConfigureAwait(false))?.Value;

    public async ValueTask<bool> TryGetAsync(
        string key, IBufferWriter<byte> destination, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(destination);
        return await ReadAsync(key, destination, isRefresh: false, token).ConfigureAwait(false) is not null;
    }

    public Task RefreshAsync(string key, CancellationToken token = default) =>
        ReadAsync(key, destination: null, isRefresh: true, token).AsTask();

    public Task RemoveAsync(string key, CancellationToken token = default) =>
        database.Value.DeleteRangeAsync(new DeleteRangeRequest(KeyOf(key)), token);

    public Task SetAsync(
        string key, byte[] value, DistributedCacheEntryOptions options, CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(value);
        return SetAsync(key, new ReadOnlySequence<byte>(value), options, token).AsTask();
    }

    public ValueTask SetAsync(
        string key,
        ReadOnlySequence<byte> value,
        DistributedCacheEntryOptions options,
        CancellationToken token = default)
    {
        ArgumentNullException.ThrowIfNull(options);
        return new(WriteAsync(KeyOf(key), value, Expiry.Of(options, Now), ifRevision: null, token));
    }

    public byte[]? Get(string key) => Blocking.Wait(GetAsync(key));

    public bool TryGet(string key, IBufferWriter<byte> destination) =>
        Blocking.Wait(TryGetAsync(key, destination).AsTask());

    public void Refresh(string key) => Blocking.Wait(RefreshAsync(key));

    public void Remove(string key) => Blocking.Wait(RemoveAsync(key));

    public void Set(string key, byte[] value, DistributedCacheEntryOptions options) =>
        Blocking.Wait(SetAsync(key, value, options));

    public void Set(string key, ReadOnlySequence<byte> value, DistributedCacheEntryOptions options) =>
        Blocking.Wait(SetAsync(key, value, options).AsTask());

    // Runs on the store's own memory, and copies the value only where it is needed.
    private static Hit? Read(KeyEntry entry, (long Now, IBufferWriter<byte>? Destination, bool IsRefresh) call)
    {
        var expiry = Expiry.Read(entry.Value);
        if (expiry.Deadline <= call.Now)
        {
            return null;
        }

        ReadOnlySpan<byte> value = entry.Value[Expiry.Bytes..];
        call.Destination?.Write(value);
        bool needsCopy = call is { Destination: null, IsRefresh: false } || expiry.NeedsExtension(call.Now);
        return new Hit(needsCopy ? value.ToArray() : [], expiry, entry.ModRevision);
    }

    private async ValueTask<Hit?> ReadAsync(
        string name, IBufferWriter<byte>? destination, bool isRefresh, CancellationToken token)
    {
        (byte[] key, long now) = (KeyOf(name), Now);
        Hit? found = await database.Value.ReadKeyAsync(key, (now, destination, isRefresh), Read, consistency, token)
            .ConfigureAwait(false);

        // One of this process's readers extends an entry, and the others do not wait for it.
        if (found is { } hit && hit.Expiry.NeedsExtension(now) && _extendingRevisions.TryAdd(hit.Revision, true))
        {
            try
            {
                await WriteAsync(key, new(hit.Value), hit.Expiry.ExtendedAt(now), hit.Revision, token)
                    .ConfigureAwait(false);
            }
            catch (HarmonyException e) when (!isRefresh && e is not AuthException)
            {
                // The value is valid even if the disk is full. The next read tries again.
            }
            finally
            {
                _extendingRevisions.TryRemove(hit.Revision, out _);
            }
        }

        return found;
    }

    private async Task WriteAsync(
        byte[] key, ReadOnlySequence<byte> value, Expiry expiry, long? ifRevision, CancellationToken token)
    {
        // A set compares too, so that a value that fits into its request also fits into that of an extension.
        TxnCompare guard = TxnCompare.ModRevision(
            key, ifRevision is null ? TxnCompareResult.Less : TxnCompareResult.Equal, ifRevision ?? long.MaxValue);
        var put = new PutRequest(key, expiry.Encode(value));
        for (bool isRetry = false; ; isRetry = true)
        {
            try
            {
                put = put with { Lease = await LeaseAsync(put, expiry.Deadline - Now, token).ConfigureAwait(false) };
                await database.Value.TxnAsync(new() { Compares = [guard], Success = [put] }, token)
                    .ConfigureAwait(false);
                return;
            }
            catch (LeaseException e) when (e.Reason == LeaseRefusal.NotFound && !isRetry)
            {
                Leases.Clear();
            }
            catch (HarmonyException e) when (e is TooManyRequestsException { IsTooLarge: true }
                or InvalidRequestException { Reason: InvalidRequestReason.RequestTooLarge })
            {
                // Without its key, which may identify a session.
                throw new InvalidRequestException(
                    InvalidRequestReason.RequestTooLarge,
                    $"A cache entry has {value.Length} bytes, and was not stored. "
                    + $"Cache a smaller value, or raise harmony.limits.max-request-bytes. {e.Message}");
            }
        }
    }

    private async ValueTask<long> LeaseAsync(PutRequest put, long ticks, CancellationToken token)
    {
        if (ticks > MaxLeaseTicks)
        {
            return 0;
        }

        Task<LeaseResult> lease = Leases.GrantAsync(new TimeSpan(ticks), keys: 1, put.Key.Length + put.Value.Length);
        return (await lease.WaitAsync(token).ConfigureAwait(false)).Id;
    }

    private byte[] KeyOf(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return StrictUtf8.GetBytes(prefix + key);
    }

    private readonly record struct Hit(byte[] Value, Expiry Expiry, long Revision);
}
