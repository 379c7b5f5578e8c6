using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Runs transactions: commits each with its guards, and runs it again after a conflict.</summary>
internal sealed class TransactionRunner(IHarmonyDb database, CollectionOptions options)
{
    private const int MaxBackoffMilliseconds = 256;

    private readonly ExpiryLeases _leases = new(database);

    public IHarmonyDb Database => database;

    public TimeProvider Time => options.TimeProvider;

    /// <summary>How long a transaction is retried, within what a timer can wait.</summary>
    public TimeSpan Timeout => TimeSpan.FromTicks(Math.Min(options.TransactionTimeout.Ticks, TimeSpan.TicksPerDay));

    public Transaction BeginRead(ReadConsistency consistency = ReadConsistency.Linearizable) =>
        new(new SnapshotReader(database, consistency), TransactionMode.ReadOnly) { Time = Time };

    public async ValueTask<T> RunAsync<T>(Func<Transaction, ValueTask<T>> body, CancellationToken cancellationToken)
    {
        long started = Stopwatch.GetTimestamp();
        for (int attempt = 1; ; attempt++)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var snapshot = new SnapshotReader(database);
            var transaction = new Transaction(snapshot, TransactionMode.Guarded) { IsRetry = attempt > 1, Time = Time };
            try
            {
                T result = await body(transaction).ConfigureAwait(false);
                if (transaction.Writes.Count == 0)
                {
                    return result;
                }

                if (await TryCommitAsync(transaction, snapshot.Revision, cancellationToken).ConfigureAwait(false))
                {
                    CollectionMetrics.Transaction(Stopwatch.GetElapsedTime(started));
                    transaction.Committed?.Invoke();
                    return result;
                }
            }
            catch (CompactedRevisionException) when (Stopwatch.GetElapsedTime(started) < options.TransactionTimeout)
            {
                // The snapshot was compacted while the body ran. The next attempt takes a new one.
            }

            if (Stopwatch.GetElapsedTime(started) >= options.TransactionTimeout)
            {
                throw new TransactionConflictException(attempt, options.TransactionTimeout);
            }

            int ceiling = Math.Min(MaxBackoffMilliseconds, 1 << Math.Min(attempt - 1, 30));
            await Task.Delay(Random.Shared.Next(ceiling), cancellationToken).ConfigureAwait(false);
        }
    }

    // A gRPC server rejects a much larger message before it parses it, and with another status.
    private static bool IsOverALimit(HarmonyException e) => e is InvalidRequestException invalid
        ? invalid.Reason is InvalidRequestReason.RequestTooLarge or InvalidRequestReason.TooManyOperations
        : e is TooManyRequestsException { IsTransient: false };

    // Returns a lease for each time to live in a buffer; null if nothing in it expires.
    private async ValueTask<Dictionary<TimeSpan, long>?> LeasesForAsync(
        WriteBuffer buffer, CancellationToken cancellationToken)
    {
        Dictionary<TimeSpan, long>? leases = null;
        foreach (BufferedWrite write in buffer.Writes)
        {
            if (write.TimeToLive is { } timeToLive && !(leases ??= []).ContainsKey(timeToLive))
            {
                LeaseResult lease =
                    await _leases.GrantAsync(timeToLive).WaitAsync(cancellationToken).ConfigureAwait(false);
                leases[timeToLive] = lease.Id;
            }
        }

        return leases;
    }

    private async ValueTask<bool> TryCommitAsync(
        Transaction transaction, long revision, CancellationToken cancellationToken)
    {
        string outcome = "failed";
        try
        {
            transaction.ThrowIfTooLarge();
            TxnOperation[] writes = transaction.Writes.ToOperations(
                await LeasesForAsync(transaction.Writes, cancellationToken).ConfigureAwait(false));
            bool isCommitted = await CommitRequest
                .SendAsync(database, transaction.Reads.ToGuards(revision), writes, cancellationToken)
                .ConfigureAwait(false);
            outcome = isCommitted ? "committed" : "conflict";
            return isCommitted;
        }
        catch (LeaseException e) when (e.Reason == LeaseRefusal.NotFound)
        {
            _leases.Clear();
            outcome = "conflict";
            return false;
        }
        catch (HarmonyException e) when (IsOverALimit(e))
        {
            throw new TransactionTooLargeException(
                $"The transaction writes {transaction.Writes.Bytes} bytes in {transaction.Writes.Count} keys, which "
                + $"is over harmony.limits.max-request-bytes or max-txn-operations: {e.Message.TrimEnd('.')}.",
                e);
        }
        finally
        {
            CollectionMetrics.Commit(outcome);
        }
    }
}
