using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Lets one of the application's transactions wait out a burst. Only its requests wait, each for its own permit, so its
/// body starts at once and holds none. A retry keeps its place. One call at a time.
/// </summary>
/// <param name="reads">The permits for reads that take a round trip. The database has those for commits.</param>
/// <param name="patience">How long a request may wait.</param>
internal sealed class TransactionAdmission(PermitGate reads, TimeSpan patience)
{
    // A larger commit counts against the node's max-pending-bytes, like a put.
    private const int MaxBacklogBytes = 256 << 10;

    private readonly Ticket _commits = new(Lane.Transactions, patience);
    private Ticket? _reads;

    /// <summary>How long load has held its requests back.</summary>
    public TimeSpan Waited => _commits.Waited + (_reads?.Waited ?? default);

    /// <summary>The ticket of a commit; null for an ordinary write.</summary>
    public Ticket? TicketFor(Transaction tx) => tx.Writes.Bytes <= MaxBacklogBytes ? _commits : null;

    /// <summary>Makes a read with a permit.</summary>
    /// <exception cref="HarmonyException">It could not start in time, or there is no memory for its wait.</exception>
    public async Task<T> ReadAsync<T>(Func<Task<T>> read, CancellationToken token)
    {
        using MemoryBudget.Share memory = Budgets.BacklogOrReserve(Budgets.CallBytes).Enter(Budgets.CallBytes);
        _reads ??= new Ticket(Lane.Transactions, default);
        using PermitGate.Pass? pass =
            await reads.EnterAsync(Lane.Transactions, 1, patience, _reads, token).ConfigureAwait(false);
        if (pass is null)
        {
            token.ThrowIfCancellationRequested();
            throw new RequestTimeoutException(
                "The transaction could not start in time, because earlier ones are not complete. Nothing was written. "
                + "Write less at once, or raise CollectionOptions.TransactionTimeout.");
        }

        T result = await read().ConfigureAwait(false);
        pass.HasSucceeded = true;
        return result;
    }
}
