using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Owns the turns of a <see cref="CommitQueue"/> or of a projection's batch. Nothing else takes or ends a
/// <see cref="Turn"/>. One call at a time.
/// </summary>
internal sealed class TurnOwner(IHarmonyDb database, TimeSpan patience)
{
    /// <summary>The turn for the next attempt; null for none.</summary>
    public Turn? Current { get; private set; }

    /// <summary>Joins the lines, and waits for the transactions ahead, at most for the timeout.</summary>
    public async Task TakeAsync(IReadOnlyList<Line> lines, TimeSpan timeout, CancellationToken token)
    {
        Current = new Turn(database, lines, patience);
        await Current.WaitAsync(timeout, token).ConfigureAwait(false);
        _ = Current.RenewAsync();
    }

    /// <summary>Ends the turn after an attempt, unless its commit keeps it for the next transaction.</summary>
    public void Settle(AttemptOutcome outcome, TurnUse use)
    {
        bool isCommitted = outcome == AttemptOutcome.Committed;
        if (!isCommitted || use != TurnUse.Kept)
        {
            _ = Current?.EndAsync(hasTickets: !isCommitted || use != TurnUse.EndedByCommit);
            Current = null;
        }
    }

    /// <summary>Ends a turn that no transaction is left to use.</summary>
    public void Release()
    {
        if (Current is { } unused)
        {
            Current = null;
            _ = Background.RunAsync(() => unused.EndAsync());
        }
    }
}

/// <summary>What becomes of an attempt's turn if it commits.</summary>
internal enum TurnUse
{
    /// <summary>Its tickets are deleted afterwards.</summary>
    EndedAfterwards,

    /// <summary>The commit deletes its tickets.</summary>
    EndedByCommit,

    /// <summary>It stays open for the next transaction of its owner.</summary>
    Kept,
}
