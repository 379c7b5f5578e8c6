using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>What a transaction may do, and how its reads stay valid.</summary>
internal enum TransactionMode
{
    /// <summary>Its commit compares all that it has read.</summary>
    Guarded,

    /// <summary>It is the only writer of its keys, so its reads need no guards.</summary>
    Exclusive,

    /// <summary>It rejects writes.</summary>
    ReadOnly,
}

/// <summary>One attempt of a transaction on byte keys: a snapshot with buffered writes. Not thread-safe.</summary>
internal sealed class Transaction(ICollectionReader reader, TransactionMode mode)
{
    /// <summary>The most keys that one commit writes: 96 nested transactions of 32.</summary>
    public const int MaxWrites = 3072;

    public ICollectionReader Reader => reader;

    public TransactionMode Mode => mode;

    public ReadSet Reads { get; } = new();

    public WriteBuffer Writes { get; } = new();

    /// <summary>Whether an earlier attempt conflicted, so that cached versions may be stale.</summary>
    public bool IsRetry { get; init; }

    /// <summary>Runs after a successful commit.</summary>
    public Action? Committed { get; set; }

    /// <summary>Reads a key, with the transaction's own writes; null if it does not exist.</summary>
    public ValueTask<KeyValue?> GetAsync(byte[] key, CancellationToken cancellationToken) =>
        Writes.Find(key) is { } write ? new(write.View(key)) : GetStoredAsync(key, cancellationToken);

    /// <summary>Reads a key as it was before the transaction.</summary>
    public async ValueTask<KeyValue?> GetStoredAsync(byte[] key, CancellationToken cancellationToken)
    {
        if (!Reads.TryGet(key, out KeyValue? found))
        {
            found = (await reader.GetAsync([key], cancellationToken).ConfigureAwait(false))[0];
            Reads.Add(key, found);
        }

        return found;
    }

    /// <summary>Reads two keys in one request if neither is known yet, for the calls that follow.</summary>
    public async ValueTask PrefetchAsync(byte[] first, byte[] second, CancellationToken cancellationToken)
    {
        if (!Reads.IsOverLimit && !Knows(first) && !Knows(second))
        {
            KeyValue?[] found = await reader.GetAsync([first, second], cancellationToken).ConfigureAwait(false);
            Reads.Add(first, found[0]);
            Reads.Add(second, found[1]);
        }
    }

    /// <summary>Counts the keys of a range.</summary>
    public async ValueTask<long> CountAsync(KeyRange range, CancellationToken cancellationToken)
    {
        if (range.IsEmpty)
        {
            return 0;
        }

        if (Writes.FirstIn(range, descending: false) is null)
        {
            var request = new RangeRequest(range.Start, range.End) { CountOnly = true };
            long stored = (await reader.RangeAsync(request, cancellationToken).ConfigureAwait(false)).Count;
            if (mode != TransactionMode.Guarded || stored >= ReadSet.MaxGuards)
            {
                Reads.IsOverLimit |= mode == TransactionMode.Guarded;
                return stored;
            }
        }

        // Only a scan merges the transaction's writes, and guards each key.
        var cursor = new RangeCursor(this, range);
        long count = 0;
        while (await cursor.NextAsync(cancellationToken).ConfigureAwait(false) is not null)
        {
            count++;
        }

        return count;
    }

    public void Put(byte[] key, byte[] value, TimeSpan? timeToLive = null) =>
        Write(key, new BufferedWrite(value, timeToLive));

    public void Delete(byte[] key) => Write(key, new BufferedWrite(null));

    public void Write(byte[] key, BufferedWrite write)
    {
        ThrowIfReadOnly();
        Writes.Set(key, write);
    }

    public void ThrowIfReadOnly()
    {
        if (mode == TransactionMode.ReadOnly)
        {
            throw new InvalidOperationException("These collections are read-only.");
        }
    }

    /// <summary>Rejects a transaction that no commit can hold.</summary>
    public void ThrowIfTooLarge()
    {
        if (Writes.Count > MaxWrites)
        {
            throw new TransactionTooLargeException(
                $"The transaction writes more than {MaxWrites} keys, index entries included.");
        }

        if (mode == TransactionMode.Guarded && Reads.IsOverLimit && Writes.Count > 0)
        {
            throw new TransactionTooLargeException(
                $"The transaction writes, and reads more than {ReadSet.MaxGuards} keys, ranges and collections.");
        }
    }

    private bool Knows(byte[] key) => Reads.TryGet(key, out _) || Writes.Find(key) is not null;
}
