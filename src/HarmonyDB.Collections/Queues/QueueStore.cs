using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The changes of a queue's keys. An item and the receipt under its id always change together.</summary>
internal sealed class QueueStore(StoredCollection stored, TransactionRunner runner, RetryPolicy retries)
{
    public StoredCollection Stored => stored;

    public CollectionKeys Keys => stored.Keys;

    public TransactionRunner Runner => runner;

    public RetryPolicy Retries => retries;

    /// <summary>The time in UTC ticks.</summary>
    public long Now => runner.Time.GetUtcNow().UtcTicks;

    /// <summary>Stores an item, and returns its receipt.</summary>
    public byte[] Put(Transaction tx, QueueRecord record)
    {
        byte[] receipt = record.NewReceipt();
        tx.Put(record.Key(Keys), record.ToBytes());
        tx.Put(Keys.Entry(record.Id), receipt);
        return receipt;
    }

    /// <summary>The key of the item with an id; null if there is none.</summary>
    public async ValueTask<byte[]?> FindAsync(Transaction tx, byte[] id, CancellationToken token) =>
        await stored.GetAsync(tx, id, token).ConfigureAwait(false) is { } receipt
            ? QueueRecord.ItemKey(stored.Name, Keys, id, receipt.Value.Span)
            : null;

    /// <summary>Removes the item with an id, and returns whether there was one.</summary>
    public async ValueTask<bool> RemoveAsync(Transaction tx, byte[] id, CancellationToken token)
    {
        if (await FindAsync(tx, id, token).ConfigureAwait(false) is not { } key)
        {
            return false;
        }

        tx.Delete(key);
        tx.Delete(Keys.Entry(id));
        return true;
    }

    /// <summary>Removes an item if a claim still holds it, and returns whether it did.</summary>
    public async ValueTask<bool> RemoveAsync(Transaction tx, Claim claim, CancellationToken token) =>
        await stored.GetAsync(tx, claim.Record.Id, token).ConfigureAwait(false) is { } receipt
        && receipt.Value.Span.SequenceEqual(claim.Receipt)
        && await RemoveAsync(tx, claim.Record.Id, token).ConfigureAwait(false);

    /// <summary>Removes claimed items in one request. A lost claim fails only its own part.</summary>
    public async Task<Func<int, bool>> AcknowledgeAsync(IReadOnlyList<Claim> claims)
    {
        IEnumerable<TxnOperation> parts = claims.Select(claim =>
        {
            byte[] receiptKey = Keys.Entry(claim.Record.Id);
            return new TxnRequest
            {
                Compares = [TxnCompare.Value(receiptKey, TxnCompareResult.Equal, claim.Receipt)],
                Success = [new DeleteRangeRequest(receiptKey), new DeleteRangeRequest(claim.Record.Key(Keys))],
            };
        });
        TxnResult result = await runner.Database.TxnAsync(new TxnRequest { Success = [.. parts] })
            .ConfigureAwait(false);

        // Comparisons precede all writes, so only the count reveals a second acknowledgement in this request.
        return i => result.Results[i] is TxnResult { Results: [DeleteRangeResult { Deleted: 1 }, _] };
    }

    /// <summary>Gives back items that no handler has seen, without counting the attempt.</summary>
    public async Task ReleaseAsync(IReadOnlyCollection<Claim> claims)
    {
        if (claims.Count == 0)
        {
            return;
        }

        try
        {
            await runner.RunAsync(
                async tx =>
                {
                    foreach (Claim claim in claims)
                    {
                        if (await RemoveAsync(tx, claim, default).ConfigureAwait(false))
                        {
                            Put(tx, claim.Record with { Due = claim.WasDue, Attempts = claim.Record.Attempts - 1 });
                        }
                    }

                    return true;
                },
                default).ConfigureAwait(false);
        }
        catch (Exception e) when (e is HarmonyException or ObjectDisposedException)
        {
            // The claims run out, and the items are delivered again then.
        }
    }

    public byte[] DeadLetterKey(byte[] id) => [.. Keys.DeadLetters, .. id];

    /// <summary>Counts an event once its transaction has committed.</summary>
    public void Count(Transaction tx, string what) => tx.Committed += () => CollectionMetrics.Item(stored.Name, what);
}
