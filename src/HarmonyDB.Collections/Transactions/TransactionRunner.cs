using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>How the attempts of a transaction run.</summary>
/// <param name="Started">The timestamp from which its timeout counts.</param>
/// <param name="ReadsLocally">Whether an attempt may read a member's store without a barrier.</param>
/// <param name="LossesBeforeTurn">After how many conflicts it waits for a <see cref="Turn"/>.</param>
internal readonly record struct AttemptPlan(long Started, bool ReadsLocally, int LossesBeforeTurn = 2)
{
    /// <summary>Set for the application's transactions. Those of workers and jobs do not wait behind a burst.</summary>
    public TransactionAdmission? Admission { get; init; }

    /// <summary>The journal whose state an attempt fixes before its body reads a key; null for none.</summary>
    public string? PinnedJournal { get; init; }

    /// <inheritdoc cref="Transaction.ReadsNewestEvents"/>
    public bool ReadsNewestEvents { get; init; }

    /// <summary>
    /// The plan after a lost attempt. A reader needs one state, however old. A writer needs the newest events.
    /// </summary>
    public AttemptPlan After(Transaction lost) => lost.Journal switch
    {
        null => this,
        { HasEndedAsReader: true, Rules.Count: 0 } read =>
            this with { PinnedJournal = read.Name, ReadsNewestEvents = false },
        _ => this with { PinnedJournal = null, ReadsNewestEvents = true },
    };
}

/// <summary>How one attempt of a transaction has ended.</summary>
internal enum AttemptOutcome
{
    /// <summary>It has thrown, and the caller gets the exception.</summary>
    Failed,

    /// <summary>Its writes are committed.</summary>
    Committed,

    /// <summary>It wrote nothing, and its reads were current.</summary>
    OnlyRead,

    /// <summary>What it read has changed, or another transaction waits for its keys.</summary>
    Conflict,

    /// <summary>Its snapshot was compacted while the body ran.</summary>
    Compacted,

    /// <summary>The caller's role may cover the entries, but not their waiting lines.</summary>
    LinesDenied,
}

/// <summary>Runs transactions: commits each with its guards, and runs it again after a conflict.</summary>
internal sealed class TransactionRunner(IHarmonyDb database, CollectionOptions options)
{
    private const int MaxBackoffMilliseconds = 256;
    private const int MaxSmallCommitBytes = 512 << 10;
    private const int MaxConcurrentGrants = 128;

    private static readonly TimeSpan MinPatience = TimeSpan.FromSeconds(30);

    private readonly PermitGate _reads = new(Budgets.MinTransactionReads, Budgets.MaxTransactionReads);

    // A body may await a handle's write, which therefore never waits for the room of bodies.
    private readonly ReadRoom _roomOfBodies = new(options.ReadRoomBytes, options.HeapHasSpace);
    private readonly ReadRoom _roomOfHandles = new(options.ReadRoomBytes, options.HeapHasSpace);
    private readonly ReadRoom _roomOfLargeBodies = new(1, options.HeapHasSpace);
    private readonly LineEntrances _entrances = new();
    private readonly ExpiryLeases _leases = new(database, slack: 0.01);
    private volatile bool _areLinesDenied;

    public IHarmonyDb Database => database;

    public TimeProvider Time => options.TimeProvider;

    public Scheduler Scheduler => options.Scheduler;

    public string NodeName => options.NodeName;

    public TimeSpan TurnPatience => options.TurnPatience;

    /// <summary>How long a transaction is retried, within what a timer can wait.</summary>
    public TimeSpan Timeout => TimeSpan.FromTicks(Math.Min(options.TransactionTimeout.Ticks, TimeSpan.TicksPerDay));

    /// <summary>The consistency of a read that a commit will check. Only a member saves a round trip by it.</summary>
    public ReadConsistency Optimistic { get; } =
        database is IInPlaceDatabase ? ReadConsistency.Local : ReadConsistency.Linearizable;

    /// <summary>Changes whenever the database has responded to a commit.</summary>
    public int Progress { get; private set; }

    public UpdateCombiner Updates =>
        field ?? Interlocked.CompareExchange(ref field, new(this, options.CombineUpdates), null) ?? field;

    // A shorter timeout could not outlast an abandoned ticket.
    private bool TakesTurns => options.TransactionTimeout > 2 * TurnPatience && !_areLinesDenied;

    public TurnOwner NewTurnOwner() => new(database, TurnPatience);

    /// <param name="hasUsersBody">Whether it is for <c>TransactAsync</c>, and not for a handle's operation.</param>
    public TransactionAdmission NewAdmission(bool hasUsersBody) =>
        new(
            _reads,
            hasUsersBody ? _roomOfBodies : _roomOfHandles,
            _roomOfLargeBodies,
            Timeout > MinPatience ? Timeout : MinPatience);

    /// <summary>What remains of the timeout since a timestamp, within what a timer can wait.</summary>
    public TimeSpan TimeLeft(long started) => TimeSpan.FromTicks(
        Math.Clamp((options.TransactionTimeout - Stopwatch.GetElapsedTime(started)).Ticks, 0, TimeSpan.TicksPerDay));

    public Transaction BeginRead() => new(new SnapshotReader(database), TransactionMode.ReadOnly) { Time = Time };

    public ValueTask<T> RunAsync<T>(Func<Transaction, ValueTask<T>> body, CancellationToken cancellationToken) =>
        RunAsync(body, readsLocally: false, cancellationToken);

    public ValueTask<T> RunAsync<T>(Func<Transaction, ValueTask<T>> body, bool readsLocally, CancellationToken token) =>
        RunAsync(body, new AttemptPlan(Stopwatch.GetTimestamp(), readsLocally), NewTurnOwner(), token);

    /// <summary>Runs a transaction that the application has asked for, perhaps in a burst.</summary>
    public ValueTask<T> RunForApplicationAsync<T>(
        Func<Transaction, ValueTask<T>> body, bool readsLocally, bool hasUsersBody, CancellationToken token)
    {
        var plan = new AttemptPlan(Stopwatch.GetTimestamp(), readsLocally) { Admission = NewAdmission(hasUsersBody) };
        return RunAsync(body, plan, NewTurnOwner(), token);
    }

    public async ValueTask<T> RunAsync<T>(
        Func<Transaction, ValueTask<T>> body, AttemptPlan plan, TurnOwner turns, CancellationToken token)
    {
        for (int attempt = 1; ; attempt++)
        {
            Transaction? tx = Begin(plan, attempt, turns.Current);
            AttemptOutcome outcome = AttemptOutcome.Failed;
            T? result;
            try
            {
                (outcome, result) = await AttemptAsync(tx, body, plan, token).ConfigureAwait(false);
            }
            finally
            {
                plan.Admission?.AttemptEnded();
                turns.Settle(outcome, tx.TurnUse);
            }

            if (attempt == 1 && plan.Admission?.Waited is { Ticks: > 0 } waited)
            {
                CollectionMetrics.Held(waited);
            }

            switch (outcome)
            {
                case AttemptOutcome.Committed:
                    CollectionMetrics.Transaction(Stopwatch.GetElapsedTime(TimeoutStart(plan)));
                    tx.Committed?.Invoke();
                    return result!;
                case AttemptOutcome.OnlyRead:
                    return result!;
                case AttemptOutcome.LinesDenied:
                    // A denial of anything else recurs without them.
                    _areLinesDenied = true;
                    break;
            }

            // What the attempt has read no longer counts, so it must not stay in memory.
            plan = plan.After(tx);
            Task retry = WaitToRetryAsync(tx, plan, attempt, turns, token);
            tx = null;
            result = default;
            await retry.ConfigureAwait(false);
        }
    }

    /// <summary>Makes one attempt with a commit that was built without a transaction.</summary>
    /// <returns>False after a conflict, or if it is over a limit or not permitted. Nothing was written then.</returns>
    public async ValueTask<bool> TryCommitAsync(TxnRequest request, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        long started = Stopwatch.GetTimestamp();
        string outcome = "failed";
        try
        {
            bool isCommitted =
                CommitRequest.HasCommitted(await database.TxnAsync(request, token).ConfigureAwait(false));
            Progress++;
            outcome = isCommitted ? "committed" : "conflict";
            if (isCommitted)
            {
                CollectionMetrics.Transaction(Stopwatch.GetElapsedTime(started));
            }

            return isCommitted;
        }
        catch (HarmonyException e) when (IsOverALimit(e) || e is AuthException { Reason: AuthRefusal.PermissionDenied })
        {
            return false;
        }
        finally
        {
            CollectionMetrics.Commit(outcome);
        }
    }

    // The timeout is for conflicts, and so leaves out the waits in a burst.
    private static long TimeoutStart(AttemptPlan plan) =>
        plan.Started + (long)((plan.Admission?.Waited.TotalSeconds ?? 0) * Stopwatch.Frequency);

    private Transaction Begin(AttemptPlan plan, int attempt, Turn? turn)
    {
        // A turn begins with a write or a watch event, after which the local store is recent enough.
        bool isLocal = plan.ReadsLocally && (attempt == 1 || turn is not null);
        ReadConsistency consistency = isLocal ? Optimistic : ReadConsistency.Linearizable;

        // Others wait for an attempt that has a turn, so it does not wait behind a burst.
        var reader = new SnapshotReader(database, consistency) { Admission = turn is null ? plan.Admission : null };
        return new Transaction(reader, TransactionMode.Guarded)
        {
            IsRetry = attempt > 1,
            ReadsNewestEvents = plan.ReadsNewestEvents,
            MayBeStale = consistency == ReadConsistency.Local,
            Turn = turn,
            Time = Time,
        };
    }

    private async ValueTask<(AttemptOutcome Outcome, T? Result)> AttemptAsync<T>(
        Transaction tx, Func<Transaction, ValueTask<T>> body, AttemptPlan plan, CancellationToken token)
    {
        var snapshot = (SnapshotReader)tx.Reader;
        bool isInBody = true;
        bool usesLines = TakesTurns || tx.Turn is not null;
        try
        {
            token.ThrowIfCancellationRequested();
            if (plan.PinnedJournal is { } journal)
            {
                await tx.PinAsync(database, journal, token).ConfigureAwait(false);
            }

            T result = await body(tx).ConfigureAwait(false);
            isInBody = false;
            snapshot.Admission?.SetBusy(true);
            if (!tx.HasWrites)
            {
                bool isCurrent = await ConfirmAsync(tx, snapshot, token).ConfigureAwait(false);
                return (isCurrent ? AttemptOutcome.OnlyRead : AttemptOutcome.Conflict, result);
            }

            bool isCommitted = await TryCommitAsync(tx, snapshot, token).ConfigureAwait(false);
            return (isCommitted ? AttemptOutcome.Committed : AttemptOutcome.Conflict, result);
        }
        catch (CompactedRevisionException) when (TimeLeft(TimeoutStart(plan)) > TimeSpan.Zero)
        {
            return (AttemptOutcome.Compacted, default);
        }
        catch (AuthException e) when (
            e.Reason == AuthRefusal.PermissionDenied && !isInBody && usesLines && tx.Lines.Count > 0)
        {
            return (AttemptOutcome.LinesDenied, default);
        }
        catch (Exception e) when (isInBody ? e != snapshot.Failure : e is TransactionTooLargeException)
        {
            // The exception counts only if it follows from current data.
            if (await ConfirmAsync(tx, snapshot, token).ConfigureAwait(false))
            {
                throw;
            }

            return (AttemptOutcome.Conflict, default);
        }
    }

    private Task WaitToRetryAsync(
        Transaction lost, AttemptPlan plan, int attempt, TurnOwner turns, CancellationToken token)
    {
        // A stale read is no conflict, so it never ends the transaction.
        TimeSpan left = TimeLeft(TimeoutStart(plan));
        if (left == TimeSpan.Zero && !lost.MayBeStale)
        {
            throw new TransactionConflictException(attempt, options.TransactionTimeout);
        }

        // One that lost in its turn has a rival that takes none. It backs off without holding up the line.
        int ceiling = Math.Min(MaxBackoffMilliseconds, 1 << Math.Min(attempt - 1, 30));
        IReadOnlyList<KeyRange> lines = lost.Lines;
        return TakesTurns && lost.Turn is null && attempt >= plan.LossesBeforeTurn && lines.Count > 0
            ? _entrances.EnterAsync(lines, rest => turns.TakeAsync(lines, rest, token), left, token)
            : Scheduler.DelayAsync(TimeSpan.FromMilliseconds(Scheduler.Random.Next(ceiling)), token);
    }

    // A gRPC server rejects a much larger message before it parses it, and with another status.
    private static bool IsOverALimit(HarmonyException e) => e is InvalidRequestException invalid
        ? invalid.Reason is InvalidRequestReason.RequestTooLarge or InvalidRequestReason.TooManyOperations
        : e is TooManyRequestsException { IsTransient: false };

    // Returns a lease for each time to live; null if nothing expires.
    private async ValueTask<Dictionary<TimeSpan, long>?> LeasesForAsync(
        Transaction tx, CancellationToken cancellationToken)
    {
        if (tx.Writes.MeasureExpiring() is not { } sizes)
        {
            return null;
        }

        // An entry, its deadline and its index entries have one time to live, and so get the same lease.
        // Grants that are requested together share log entries.
        Dictionary<TimeSpan, long> leases = [];
        foreach (TimeSpan[] times in sizes.Keys.Chunk(MaxConcurrentGrants))
        {
            LeaseResult[] granted = await Task
                .WhenAll(times.Select(
                    time => _leases.GrantAsync(tx.LeaseTimeFor(time), sizes[time].Keys, sizes[time].Bytes)))
                .WaitAsync(cancellationToken).ConfigureAwait(false);
            for (int i = 0; i < times.Length; i++)
            {
                leases[times[i]] = granted[i].Id;
            }
        }

        return leases;
    }

    // Whether an attempt without a commit has read current data. A request with only guards is a linearizable read.
    private async ValueTask<bool> ConfirmAsync(Transaction tx, SnapshotReader snapshot, CancellationToken token)
    {
        if (tx.Journal is { } journal && (journal.Reader.Guards.All.Count > 0 || journal.Rules.Count > 0))
        {
            return await JournalCommits.ConfirmAsync(tx, snapshot, token).ConfigureAwait(false);
        }

        if (!tx.MayBeStale || snapshot.Revision == 0)
        {
            return true;
        }

        List<TxnCompare> guards = tx.Reads.ToGuards(snapshot.Revision);
        return !tx.Reads.IsOverLimit && guards.Count <= CommitRequest.MaxPlainGuards
            && (await (snapshot.Admission?.ReadAsync(ReadAsync, token) ?? ReadAsync()).ConfigureAwait(false)).Succeeded;

        Task<TxnResult> ReadAsync() => database.TxnAsync(CommitRequest.Of(guards, []), token);
    }

    private TxnRequest ToRequest(Transaction tx, SnapshotReader snapshot, Dictionary<TimeSpan, long>? leases)
    {
        TxnOperation[] writes = tx.Writes.ToOperations(leases);
        List<TxnCompare> guards = tx.Reads.ToGuards(snapshot.Revision);

        // Turns must not push a commit over a limit.
        bool hasRoom = guards.Count + Turn.MaxLines <= CommitRequest.MaxPlainGuards
            && writes.Length < Transaction.MaxWrites && tx.WriteBytes <= MaxSmallCommitBytes;
        if (hasRoom && tx is { Turn: { } ending, TurnUse: not TurnUse.Kept })
        {
            tx.TurnUse = TurnUse.EndedByCommit;
            writes = [.. writes, .. ending.Deletes];
        }
        else if (hasRoom && TakesTurns && tx.Turn is null)
        {
            guards.AddRange(tx.Lines.Select(Turn.IsEmpty));
        }

        TxnRequest request = CommitRequest.Of(guards, writes);
        return request with
        {
            Ticket = snapshot.Admission?.TicketFor(tx),
            Class = CommitRequest.ClassOf(request, tx.Journal is { AddsEvents: true }),
        };
    }

    private async ValueTask<bool> TryCommitAsync(
        Transaction transaction, SnapshotReader snapshot, CancellationToken token)
    {
        string outcome = "failed";
        try
        {
            transaction.ThrowIfTooLarge();
            Dictionary<TimeSpan, long>? leases = await LeasesForAsync(transaction, token).ConfigureAwait(false);
            TxnRequest request = ToRequest(transaction, snapshot, leases);
            bool isCommitted = transaction.Journal is { } journal
                ? await JournalCommits.TryCommitAsync(
                    journal, request, onlyConfirms: false, token).ConfigureAwait(false)
                : CommitRequest.HasCommitted(await database.TxnAsync(request, token).ConfigureAwait(false));
            Progress++;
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
            string events = transaction.Journal is { AddsEvents: true } ? " and its events" : "";
            throw new TransactionTooLargeException(
                $"The transaction writes {transaction.WriteBytes} bytes in {transaction.Writes.Count} keys{events}, "
                + $"which is over harmony.limits.max-request-bytes or max-txn-operations: {e.Message.TrimEnd('.')}.",
                e);
        }
        finally
        {
            CollectionMetrics.Commit(outcome);
        }
    }
}
