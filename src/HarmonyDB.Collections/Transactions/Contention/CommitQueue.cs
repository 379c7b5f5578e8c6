namespace HarmonyDB.Collections;

/// <summary>
/// The transactions of one process that want the same entries. It has one commit under way, which the calls at its head
/// share, and takes a <see cref="Turn"/> for that while other processes compete.
/// </summary>
/// <remarks>Only <see cref="Start"/> may be called without holding <see cref="CommitQueues.Gate"/>.</remarks>
internal sealed class CommitQueue(TransactionRunner runner, CommitQueues all)
{
    private readonly LinkedList<QueuedCall> _waiting = [];
    private readonly TurnOwner _turns = runner.NewTurnOwner();
    private readonly PositionMargin _margin = new();
    private CommitQueue? _successor;
    private bool _hasMerged;
    private bool _isRunning;
    private bool _hasCommitted;
    private bool _hasWaitedForTurn;
    private Line[][] _lastLines = [];
    private Task<(AttemptOutcome Outcome, TurnUse Use)>? _alone;

    public int Count => _waiting.Count;

    /// <summary>Whether calls wait, or another process was ahead at its last turn.</summary>
    public bool IsContended => Count > 0 || _hasWaitedForTurn;

    /// <summary>This queue, or the one that has taken over its calls.</summary>
    public CommitQueue Current => _hasMerged ? _successor = _successor!.Current : this;

    /// <summary>Whether a lack of memory has held up its calls, which is no conflict.</summary>
    public bool HasWaitedForRoom { get; private set; }

    public void AddLast(QueuedCall call) => _waiting.AddLast(call.Place);

    /// <summary>Puts calls back at the head, unless they have been cancelled.</summary>
    public void AddFirst(ReadOnlySpan<QueuedCall> calls)
    {
        for (int i = calls.Length - 1; i >= 0; i--)
        {
            if (calls[i].Queue is not null)
            {
                _waiting.AddFirst(calls[i].Place);
            }
        }
    }

    /// <summary>Hands its calls to another queue, once none of them is in a commit. So they keep their order.</summary>
    public void MergeInto(CommitQueue other)
    {
        _successor = other;
        _hasMerged = !_isRunning && Count == 0;
    }

    /// <summary>Serves the calls that wait, unless it does so already. A first call gets its slot at once.</summary>
    public void Start()
    {
        lock (all.Gate)
        {
            if (_isRunning || Count == 0)
            {
                return;
            }

            _isRunning = true;
        }

        using (ExecutionContext.SuppressFlow())
        {
            _ = RunAsync();
        }
    }

    private async Task RunAsync()
    {
        while (HasCalls())
        {
            if (LinesForTurn() is [_, ..] lines)
            {
                await _turns.TakeAsync(lines, runner.Timeout, default).ConfigureAwait(false);
                _hasWaitedForTurn = _turns.Current!.HasWaited;
            }

            bool shares = Count > 1 && await runner.CanShareAsync().ConfigureAwait(false);
            await (Take(shares) switch
            {
                [] => Task.CompletedTask,
                [var only] => AwaitAloneAsync(only),
                var calls => ShareAsync(calls),
            }).ConfigureAwait(false);
        }
    }

    private bool HasCalls()
    {
        CommitQueue? successor;
        lock (all.Gate)
        {
            successor = _successor?.Current is { } other && other != this ? other : null;
            _successor = successor;
            _hasMerged = successor is not null;
            if (successor is null && Count > 0)
            {
                return true;
            }

            while (_waiting.First is { } place)
            {
                _waiting.Remove(place);
                successor!.AddLast(place.Value);
            }

            _isRunning = false;
            HasWaitedForRoom = false;
            _turns.Release();
        }

        successor?.Start();
        return false;
    }

    // The last commit's lines count too, since its callers will be back before the turn comes.
    private Line[] LinesForTurn()
    {
        Line[][] lines;
        int lossesInTurn;
        lock (all.Gate)
        {
            if (_waiting.First?.Value is not { } head || _turns.Current is not null || !runner.TakesTurns
                || !(_hasWaitedForTurn || head.Losses > 0))
            {
                return [];
            }

            IEnumerable<Line[]> next = _waiting.Take(head.MaxCalls).Select(call => call.Lines);
            lines = [.. head.MaxCalls > 1 ? next.Union(_lastLines) : next];
            lossesInTurn = head.LossesInTurn;
        }

        return TurnLines.Choose(lines, lossesInTurn);
    }

    // Calls join a commit only before its first read, which must not precede them.
    private QueuedCall[] Take(bool shares)
    {
        lock (all.Gate)
        {
            int limit = shares ? _waiting.First?.Value.MaxCalls ?? 0 : 1;
            QueuedCall[] calls = [.. _waiting.TakeWhile((call, i) => i < Math.Min(limit, call.MaxCalls))];
            Array.ForEach(calls, call => _waiting.Remove(call.Place));
            _lastLines = Array.ConvertAll(calls, call => call.Lines);
            if (calls is [var only])
            {
                only.Attempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
                _alone = only.Attempt.Task;
                only.Next.SetResult(new Slot(SlotKind.Alone, _turns.Current, KeepsTurn(), ReadsLocally(only)));
            }

            return calls;
        }
    }

    // Passing a turn to another process takes a round trip, so the calls that have waited for this one all use it.
    private bool KeepsTurn() => _waiting.First?.Value is { } next && _turns.Current?.Covers(next.Joined) == true;

    // A turn begins with a write or a watch event, after which the local store is recent enough. So does a commit.
    private bool ReadsLocally(QueuedCall head) =>
        _turns.Current is not null || (head.Losses == 0 && (_hasCommitted || head.KeepsOrder));

    private async Task AwaitAloneAsync(QueuedCall call)
    {
        Task<(AttemptOutcome Outcome, TurnUse Use)> attempt = _alone!;
        bool hadTurn = _turns.Current is not null;

        // Longer than an attempt waits behind an abandoned ticket, and as long as a turn can last.
        TimeSpan patience = (hadTurn ? 5 : 3) * runner.TurnPatience;
        while (!attempt.IsCompleted)
        {
            int progress = runner.Committer.Progress;
            await runner.Scheduler.AfterAsync(attempt).WaitAsync(patience)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (call.Admission is { WaitsForRoom: true })
            {
                HasWaitedForRoom = true;
            }
            else if (!attempt.IsCompleted && (call.IsInBody || runner.Committer.Progress == progress))
            {
                // A commit only waits behind a burst for as long as others get through.
                Settle(AttemptOutcome.Failed, default);
                return;
            }
        }

        (AttemptOutcome outcome, TurnUse use) = await attempt.ConfigureAwait(false);
        Settle(outcome, use);
        if (outcome == AttemptOutcome.Conflict && call.KeepsOrder && (hadTurn || !runner.TakesTurns))
        {
            // Its rival takes no turns.
            await runner.BackOffAsync(call.Losses, default).ConfigureAwait(false);
        }
    }

    private async Task ShareAsync(QueuedCall[] calls)
    {
        Turn? turn = _turns.Current;
        var commit = new SharedCommit(runner, turn, ReadsLocally(calls[0]), _margin);
        (int count, bool isNextSlow) = await new SharedBodies(runner, commit, calls).RunAsync().ConfigureAwait(false);
        bool keepsTurn;
        lock (all.Gate)
        {
            // A body that does not end would otherwise hold up the queue once more.
            bool isDismissed = isNextSlow && !calls[count].KeepsOrder;
            if (isDismissed)
            {
                End(calls[count], SlotKind.Dismissed);
            }

            AddFirst(calls.AsSpan(isDismissed ? count + 1 : count));
            keepsTurn = KeepsTurn();
        }

        SharedOutcome outcome = await commit.CommitAsync(keepsTurn).ConfigureAwait(false);
        Settle(outcome == SharedOutcome.Committed ? AttemptOutcome.Committed : AttemptOutcome.Failed, commit.TurnUse);
        foreach (QueuedCall call in calls.AsSpan(0, count))
        {
            call.HasRivals = true;
            Prepare(call, outcome, count, hadTurn: turn is not null);
        }

        lock (all.Gate)
        {
            if (outcome is SharedOutcome.Committed or SharedOutcome.Failed)
            {
                Array.ForEach(calls[..count], call => End(call, SlotKind.Served));
            }
            else
            {
                AddFirst(calls.AsSpan(0, count));
            }
        }
    }

    // A commit does not say who has caused its conflict. Halving finds that call, which then commits alone.
    private void Prepare(QueuedCall call, SharedOutcome outcome, int count, bool hadTurn)
    {
        if (outcome is SharedOutcome.Committed or SharedOutcome.Failed)
        {
            return;
        }

        if (outcome == SharedOutcome.Conflict)
        {
            call.CountLoss(hadTurn);
        }

        call.MaxCalls = outcome switch
        {
            SharedOutcome.Refused => 1,
            SharedOutcome.Outrun => Math.Max(1, call.MaxCalls / 2),
            SharedOutcome.Conflict when !hadTurn && runner.TakesTurns => call.MaxCalls,
            _ => Math.Max(1, count / 2),
        };
        call.Learn(call.Shared!);
        call.Shared = null;
    }

    private void Settle(AttemptOutcome outcome, TurnUse use)
    {
        _hasCommitted = outcome == AttemptOutcome.Committed;
        _turns.Settle(outcome, use);
    }

    private void End(QueuedCall call, SlotKind kind)
    {
        all.Leave(call);
        call.Next.SetResult(new Slot(kind));
    }
}
