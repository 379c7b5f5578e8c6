using System.Text;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// What one batch of a <see cref="WriterScope"/> does to the application's queues. A ledger has one bit for each queue
/// and position, and commits with the items, so a position takes effect once, whichever writer handles it first.
/// </summary>
/// <param name="catalog">The application's collections.</param>
/// <param name="runner">Their database and clock. It commits nothing.</param>
/// <param name="reader">Reads one revision of them.</param>
/// <param name="ledger">The prefix of the ledger's keys.</param>
internal sealed class WriterOutbox(Catalog catalog, TransactionRunner runner, ICollectionReader reader, string ledger)
{
    private const int PositionsPerKey = 1024;

    // Takes the operations of positions that have taken effect already, and is never committed.
    private readonly Transaction _discarded = new(new MemoryReader(), TransactionMode.Exclusive);
    private Action? _savedCommitted;
    private long _position;

    /// <summary>Others write the queues too, so its reads are guarded, and trust no cached descriptor.</summary>
    public Transaction Transaction { get; } = new(reader, TransactionMode.Guarded) { IsRetry = true };

    /// <summary>The last position in a ledger that has used any queue; null if there is none.</summary>
    public static async Task<long?> LastPositionAsync(
        ICollectionReader reader, string ledger, CancellationToken cancellationToken)
    {
        var range = KeyRange.Of(Encoding.UTF8.GetBytes(ledger));
        var blocks = new RangeCursor(new Transaction(reader, TransactionMode.ReadOnly), range);
        long? last = null;
        while (await blocks.NextAsync(cancellationToken).ConfigureAwait(false) is { } block)
        {
            if (block.Value.Span is [.., var bits] && long.TryParse(block.Key.Span[^16..], out long number))
            {
                long position = (number * PositionsPerKey) + (8 * (block.Value.Length - 1)) + byte.Log2(bits);
                last = Math.Max(last ?? 0, position);
            }
        }

        return last;
    }

    /// <summary>Sets the savepoint, and the position that the following operations belong to.</summary>
    public void Save(long position)
    {
        _position = position;
        _savedCommitted = Transaction.Committed;
        Transaction.Writes.Save();
    }

    /// <summary>Discards the items and the ledger's bits since the savepoint.</summary>
    public void Rollback()
    {
        Transaction.Committed = _savedCommitted;
        Transaction.Writes.Rollback();
    }

    public THandle Open<THandle>(WriterScope writer, CollectionDefinition<THandle> queue) =>
        new QueueScope(catalog, runner, writer, this, queue.Name).Open(queue);

    // An operation that changes nothing counts too. Repeated later, it might cancel a newer item.
    private async ValueTask<Transaction> EnterAsync(string queue, CancellationToken cancellationToken)
    {
        (long block, long bit) = Math.DivRem(_position, PositionsPerKey);
        byte[] key = Encoding.UTF8.GetBytes($"{ledger}{queue}/{block:D16}");
        (int index, int mask) = ((int)bit / 8, 1 << ((int)bit % 8));
        KeyValue? stored = await Transaction.GetStoredAsync(key, cancellationToken).ConfigureAwait(false);
        if (stored?.Value.Length > index && (stored.Value.Span[index] & mask) != 0)
        {
            return _discarded;
        }

        ReadOnlySpan<byte> before = Transaction.Writes.Find(key)?.Value ?? stored?.Value.ToArray();
        byte[] bits = new byte[Math.Max(before.Length, index + 1)];
        before.CopyTo(bits);
        bits[index] |= (byte)mask;
        Transaction.Put(key, bits);
        return Transaction;
    }

    private sealed class QueueScope(
        Catalog catalog, TransactionRunner runner, WriterScope writer, WriterOutbox outbox, string queue)
        : Scope(catalog)
    {
        public override TransactionRunner Runner => runner;

        public override ValueTask<T> RunAsync<T>(
            Func<Transaction, ValueTask<T>> operation, CancellationToken cancellationToken) => writer.RunAsync(
            async _ => await operation(await outbox.EnterAsync(queue, cancellationToken).ConfigureAwait(false))
                .ConfigureAwait(false),
            cancellationToken);
    }
}
