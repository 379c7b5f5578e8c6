using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>How the attempts of a transaction run.</summary>
/// <param name="Started">The timestamp from which its timeout counts.</param>
/// <param name="ReadsLocally">Whether an attempt may read a member's store without a barrier.</param>
/// <param name="LossesBeforeTurn">After how many conflicts it waits for a <see cref="Turn"/>.</param>
/// <param name="Turn">The turn that the transaction before has kept open, for the first attempt; null for none.</param>
internal readonly record struct AttemptPlan(
    long Started, bool ReadsLocally, int LossesBeforeTurn = 2, Turn? Turn = null);

/// <summary>Runs transactions: commits each with its guards, and runs it again after a conflict.</summary>
internal sealed class TransactionRunner(IHarmonyDb database, CollectionOptions options)
{
    private const int MaxBackoffMilliseconds = 256;
    private const int MaxSmallCommitBytes = 512 << 10;

    private readonly ExpiryLeases _leases = new(database);
    private volatile bool _areLinesDenied;

    public IHarmonyDb Database => database;

    public TimeProvider Time => options.TimeProvider;

    public TimeSpan TurnPatience => options.TurnPatience;

    /// <summary>How long a transaction is retried, within what a timer can wait.</summary>
    public TimeSpan Timeout => TimeSpan.FromTicks(Math.Min(options.TransactionTimeout.Ticks, TimeSpan.TicksPerDay));

    /// <summary>The consistency of a read that a commit will check. Only a member saves a round trip by it.</summary>
    public ReadConsistency Optimistic { get; } =
        database is IInPlaceDatabase ? ReadConsistency.Local : ReadConsistency.Linearizable;

    public UpdateCombiner Updates =>
        field ?? Interlocked.CompareExchange(ref field, new(this, options.CombineUpdates), null) ?? field;

    // A shorter timeout could not outlast an abandoned ticket.
    private bool TakesTurns => options.TransactionTimeout > 2 * TurnPatience && !_areLinesDenied;

    /// <summary>What remains of the timeout since a timestamp, within what a timer can wait.</summary>
    public TimeSpan TimeLeft(long started) => TimeSpan.FromTicks(
        Math.Clamp((options.TransactionTimeout - Stopwatch.GetElapsedTime(started)).Ticks, 0, TimeSpan.TicksPerDay));

    public Transaction BeginRead(ReadConsistency consistency = ReadConsistency.Linearizable) =>
        new(new SnapshotReader(database, consistency), TransactionMode.ReadOnly) { Time = Time };

    public ValueTask<T> RunAsync<T>(Func<Transaction, ValueTask<T>> body, CancellationToken cancellationToken) =>
        RunAsync(body, readsLocally: false, cancellationToken);

    public ValueTask<T> RunAsync<T>(Func<Transaction, ValueTask<T>> body, bool readsLocally, CancellationToken token) =>
        RunAsync(body, new AttemptPlan(Stopwatch.GetTimestamp(), readsLocally), token);

    public async ValueTask<T> RunAsync<T>(
        Func<Transaction, ValueTask<T>> body, AttemptPlan plan, CancellationToken token)
    {
        Turn? turn = plan.Turn;
        for (int attempt = 1; ; attempt++)
        {
            // A turn begins with a write or a watch event, after which the local store is recent enough.
            bool isLocal = plan.ReadsLocally && (attempt == 1 || turn is not null);
            ReadConsistency consistency = isLocal ? Optimistic : ReadConsistency.Linearizable;
            var snapshot = new SnapshotReader(database, consistency);
            var tx = new Transaction(snapshot, TransactionMode.Guarded)
            {
                IsRetry = attempt > 1,
                MayBeStale = consistency == ReadConsistency.Local,
                Turn = turn,
                Time = Time,
            };
            bool isInBody = true;
            bool usesLines = TakesTurns || turn is not null;
            try
            {
                token.ThrowIfCancellationRequested();
                T result = await body(tx).ConfigureAwait(false);
                isInBody = false;
                if (tx.Writes.Count == 0)
                {
                    if (await ConfirmAsync(tx, snapshot.Revision, token).ConfigureAwait(false))
                    {
                        return result;
                    }
                }
                else if (await TryCommitAsync(tx, snapshot.Revision, token).ConfigureAwait(false))
                {
                    turn = tx.KeepsTurn ? null : turn;
                    CollectionMetrics.Transaction(Stopwatch.GetElapsedTime(plan.Started));
                    tx.Committed?.Invoke();
                    return result;
                }
            }
            catch (CompactedRevisionException) when (TimeLeft(plan.Started) > TimeSpan.Zero)
            {
                // The snapshot was compacted while the body ran. The next attempt takes a new one.
            }
            catch (AuthException e) when (
                e.Reason == AuthRefusal.PermissionDenied && !isInBody && usesLines && tx.Lines.Count > 0)
            {
                // A role may cover the entries, but not the lines. A denial of anything else recurs without them.
                _areLinesDenied = true;
            }
            catch (Exception e) when (isInBody ? e != snapshot.Failure : e is TransactionTooLargeException)
            {
                if (await ConfirmAsync(tx, snapshot.Revision, token).ConfigureAwait(false))
                {
                    throw;
                }
            }
            finally
            {
                _ = turn?.EndAsync();
            }

            // A stale read is no conflict, so it never ends the transaction.
            TimeSpan left = TimeLeft(plan.Started);
            if (left == TimeSpan.Zero && !tx.MayBeStale)
            {
                throw new TransactionConflictException(attempt, options.TransactionTimeout);
            }

            // One that lost in its turn has a rival that takes none. It backs off without holding up the line.
            bool waitsInLine = TakesTurns && turn is null && attempt >= plan.LossesBeforeTurn && tx.Lines.Count > 0;
            turn = waitsInLine ? new Turn(database, tx.Lines, TurnPatience) : null;
            int ceiling = Math.Min(MaxBackoffMilliseconds, 1 << Math.Min(attempt - 1, 30));
            await (turn?.WaitAsync(left, token) ?? Task.Delay(Random.Shared.Next(ceiling), token))
                .ConfigureAwait(false);
            _ = turn?.RenewAsync();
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

    // Whether an attempt without a commit has read current data. A request with only guards is a linearizable read.
    private ValueTask<bool> ConfirmAsync(Transaction transaction, long revision, CancellationToken token)
    {
        if (!transaction.MayBeStale || revision == 0)
        {
            return new(true);
        }

        List<TxnCompare> guards = transaction.Reads.ToGuards(revision);
        return transaction.Reads.IsOverLimit || guards.Count > CommitRequest.MaxPlainGuards
            ? new(false)
            : CommitRequest.SendAsync(database, guards, [], token);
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
            List<TxnCompare> guards = transaction.Reads.ToGuards(revision);

            // Turns must not push a commit over a limit.
            bool hasRoom = guards.Count + Turn.MaxLines <= CommitRequest.MaxPlainGuards
                && writes.Length < Transaction.MaxWrites && transaction.Writes.Bytes <= MaxSmallCommitBytes;
            Turn? ending = hasRoom && !transaction.KeepsTurn ? transaction.Turn : null;
            if (ending is not null)
            {
                writes = [.. writes, .. ending.Deletes];
            }
            else if (hasRoom && TakesTurns && transaction.Turn is null)
            {
                guards.AddRange(transaction.Lines.Select(Turn.IsEmpty));
            }

            bool isCommitted =
                await CommitRequest.SendAsync(database, guards, writes, cancellationToken).ConfigureAwait(false);
            ending?.HasEnded = isCommitted;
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
