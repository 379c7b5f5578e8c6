using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Ends single attempts: sends the commit of one, or checks what it has read. Thread-safe.</summary>
internal sealed class Committer(IHarmonyDb database, LineGuards lineGuards)
{
    private const int MaxSmallCommitBytes = 512 << 10;
    private const int MaxConcurrentGrants = 128;

    private readonly ExpiryLeases _leases = new(database, slack: 0.01);

    public LineGuards LineGuards => lineGuards;

    // A gRPC server rejects a much larger message before it parses it, and with another status.
    public static bool IsOverALimit(HarmonyException e) => e is InvalidRequestException invalid
        ? invalid.Reason is InvalidRequestReason.RequestTooLarge or InvalidRequestReason.TooManyOperations
        : e is TooManyRequestsException { IsTransient: false };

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

    /// <summary>Returns a lease for each time to live of an attempt; null if nothing expires.</summary>
    public async ValueTask<Dictionary<TimeSpan, long>?> LeasesForAsync(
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

    /// <summary>Whether an attempt without a commit has read current data.</summary>
    /// <remarks>A request with only guards is a linearizable read.</remarks>
    public async ValueTask<bool> ConfirmAsync(Transaction tx, SnapshotReader snapshot, CancellationToken token)
    {
        if (tx.IsOutdated)
        {
            return false;
        }

        tx.HasEndedAsReader = true;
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

    /// <summary>Commits an attempt; false after a conflict.</summary>
    public async ValueTask<bool> TryCommitAsync(
        Transaction transaction, SnapshotReader snapshot, bool usesLines, CancellationToken token)
    {
        string outcome = "failed";
        try
        {
            transaction.ThrowIfTooLarge();
            Dictionary<TimeSpan, long>? leases = await LeasesForAsync(transaction, token).ConfigureAwait(false);
            TxnRequest request = ToRequest(transaction, snapshot, leases, usesLines);
            bool isCommitted = transaction.Journal is { } journal
                ? await JournalCommits.TryCommitAsync(
                    journal, request, onlyConfirms: false, token).ConfigureAwait(false)
                : CommitRequest.HasCommitted(await database.TxnAsync(request, token).ConfigureAwait(false));
            outcome = isCommitted ? "committed" : "conflict";
            if (!isCommitted)
            {
                lineGuards.NoteLoss();
            }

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

    private TxnRequest ToRequest(
        Transaction tx, SnapshotReader snapshot, Dictionary<TimeSpan, long>? leases, bool usesLines)
    {
        TxnOperation[] writes = tx.Writes.ToOperations(leases);
        List<TxnCompare> guards = tx.Reads.ToGuards(snapshot.Revision);

        // Turns must not push a commit over a limit.
        bool hasRoom = usesLines && writes.Length < Transaction.MaxWrites && tx.WriteBytes <= MaxSmallCommitBytes;
        if (hasRoom && tx is { Slot.Turn: { } ending, TurnUse: not TurnUse.Kept }
            && guards.Count < CommitRequest.MaxPlainGuards)
        {
            tx.TurnUse = TurnUse.EndedByCommit;
            writes = [.. writes, .. ending.Deletes];
        }

        if (hasRoom)
        {
            lineGuards.AddTo(guards, tx.Lines, tx.Slot.Turn, isQueued: tx.Slot.Kind == SlotKind.Alone);
        }

        TxnRequest request = CommitRequest.Of(guards, writes);
        return request with
        {
            Ticket = snapshot.Admission?.TicketFor(tx.WriteBytes),
            Class = CommitRequest.ClassOf(request, tx.Journal is { AddsEvents: true }),
        };
    }
}
