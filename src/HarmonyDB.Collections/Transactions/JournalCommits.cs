using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Ends the attempts of transactions that have used a journal.</summary>
internal static class JournalCommits
{
    /// <summary>Commits keys with a journal's changes; false if the attempt must run again.</summary>
    /// <exception cref="AppendConflictException">The numbered append conflicts.</exception>
    public static async ValueTask<bool> TryCommitAsync(
        JournalChanges journal, TxnRequest keys, bool onlyConfirms, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        JournalCommit commit = journal.ToCommit(keys, onlyConfirms);
        try
        {
            JournalCommitResult result = await journal.Streams.CommitAsync(commit, token).ConfigureAwait(false);
            journal.Position = result.Position;
            if (result.Outcome == CommitOutcome.Done)
            {
                journal.Confirmed?.Invoke();
            }

            return result.Outcome != CommitOutcome.Conflict
                ? result.Outcome == CommitOutcome.Done
                : throw new AppendConflictException(result.Highest);
        }
        catch (JournalRuleException e) when (journal.Recover is { } recover)
        {
            await recover(e, token).ConfigureAwait(false);
            return false;
        }
    }

    /// <summary>
    /// Whether an attempt that writes nothing has read one current state. Unless that is known, it commits its guards.
    /// </summary>
    public static async ValueTask<bool> ConfirmAsync(Transaction tx, SnapshotReader snapshot, CancellationToken token)
    {
        JournalChanges journal = tx.Journal!;
        if (!tx.MayBeStale && journal.Reader.IsOneSnapshot && journal.Rules.Count == 0)
        {
            return true;
        }

        if (tx.Reads.IsOverLimit && journal.Rules.Count == 0 && journal.Reader.HasPoint)
        {
            // The next attempt reads one state, and needs no guards.
            return false;
        }

        if (tx.Reads.IsOverLimit)
        {
            throw new TransactionTooLargeException(
                $"The transaction uses events, and reads more than {ReadSet.MaxGuards} keys, ranges and collections.");
        }

        TxnRequest guards = CommitRequest.Of(tx.Reads.ToGuards(snapshot.Revision), []);
        try
        {
            guards = guards with { Ticket = snapshot.Admission?.TicketFor(tx.WriteBytes) };
            return await TryCommitAsync(journal, guards, onlyConfirms: true, token).ConfigureAwait(false);
        }
        catch (HarmonyException e) when (e.MayHaveHappened)
        {
            throw Unconfirmed(e);
        }
    }

    /// <summary>The error of an attempt that writes nothing, if its commit has an unknown outcome.</summary>
    public static RequestTimeoutException Unconfirmed(Exception cause) =>
        new("The transaction's reads could not be confirmed. Nothing was written.", cause);
}
