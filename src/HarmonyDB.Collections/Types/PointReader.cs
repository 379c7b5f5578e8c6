using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads single entries. On a member, and outside of transactions, it finds the descriptor, the entry and its deadline
/// in one snapshot of the store, and decodes the value in place.
/// </summary>
/// <typeparam name="TResult">The result; its default stands for a missing entry.</typeparam>
/// <param name="scope">The scope of the handle.</param>
/// <param name="stored">The collection.</param>
/// <param name="convert">Makes the result from the encoded key and value.</param>
internal sealed class PointReader<TResult>(
    Scope scope, StoredCollection stored, Func<byte[], ReadOnlySpan<byte>, TResult> convert)
    where TResult : struct
{
    private const int MaxStackBytes = 512;

    private byte[][] Prefixes => field ??= [stored.Keys.Entries, stored.Keys.Deadlines];

    public ValueTask<TResult> ReadAsync(byte[] key, CancellationToken token)
    {
        if (scope is not StandaloneScope { InPlace: { } database } standalone)
        {
            return ReadInTransactionAsync(key, token);
        }

        ValueTask<TResult?> read = database.ReadInScopeAsync(
            new ReadScope(ReadExtent.Keys, stored.Keys.Definition, Prefixes, key),
            (Reader: this, database, standalone.Time, key),
            static (descriptor, call) => descriptor.SnapshotOwner is null
                ? (TResult?)null
                : call.Reader.Read(descriptor, call.database, call.Time, call.key),
            standalone.Consistency,
            token);
        return read.IsCompletedSuccessfully ? FinishAsync(read.Result, key, token) : FinishAsync(read, key, token);
    }

    // Without a result, the member is behind and had no snapshot to read.
    private ValueTask<TResult> FinishAsync(TResult? result, byte[] key, CancellationToken token) =>
        result is { } found ? new(found) : ReadInTransactionAsync(key, token);

    private async ValueTask<TResult> FinishAsync(ValueTask<TResult?> read, byte[] key, CancellationToken token) =>
        await FinishAsync(await read.ConfigureAwait(false), key, token).ConfigureAwait(false);

    private TResult Read(in KeyEntry descriptor, IInPlaceDatabase database, TimeProvider time, byte[] key)
    {
        stored.Open(descriptor, key);
        byte[] prefix = stored.Keys.Entries;
        int length = prefix.Length + key.Length;
        Span<byte> entryKey = length <= MaxStackBytes ? stackalloc byte[length] : new byte[length];
        prefix.CopyTo(entryKey);
        key.CopyTo(entryKey[prefix.Length..]);

        KeyEntry entry = database.ReadBeside(descriptor, entryKey);
        bool hasExpired = entry.Lease != 0 && EntryExpiry.HasExpired(
            entry.Lease, database.ReadBeside(descriptor, stored.Keys.Deadline(key)), time.GetUtcNow());
        return entry.Exists && !hasExpired ? convert(key, entry.Value) : default;
    }

    private ValueTask<TResult> ReadInTransactionAsync(byte[] key, CancellationToken token) => scope.ReadAsync(
        async tx => await stored.GetAsync(tx, key, token).ConfigureAwait(false) is { } entry
            ? convert(key, entry.Value.Span)
            : default,
        token);
}
