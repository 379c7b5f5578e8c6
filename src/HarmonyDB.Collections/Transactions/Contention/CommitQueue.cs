using System.Diagnostics;

namespace HarmonyDB.Collections;

/// <summary>
/// The transactions of one process that want the same entries. It has one commit under way, which the calls at its head
/// share, or else several that do not conflict. It takes a <see cref="Turn"/> for them while other processes compete.
/// </summary>
/// <remarks>Only <see cref="Start"/> may be called without holding <see cref="CommitQueues.Gate"/>.</remarks>
internal sealed class CommitQueue(TransactionRunner runner, CommitQueues all)
{
    // A caller in a loop is back within this time after its commit.
    private static readonly TimeSpan MaxPause = TimeSpan.FromMilliseconds(5);

    private readonly LinkedList<QueuedCall> _waiting = [];
    private readonly TurnOwner _turns = runner.NewTurnOwner();
    private readonly PositionMargin _margin = new();
    private CommitQueue? _successor;
    private bool _hasMerged;
    private bool _isRunning;
    private bool _hasCommitted;
    private bool _hasWaitedForTurn;
    private bool _expectsCalls;
    private long _idleSince;
    private Line[][] _lastLines = [];

    // How many bodies the last shared commit had time for.
    private int _sharedAtOnce = SharedCommit.MaxCalls;

    public int Count => _waiting.Count;

    /// <summary>Whether it has a turn, or another process was ahead at its last one.</summary>
    public bool IsContended => _hasWaitedForTurn || _turns.Current is not null;

    public bool IsIdle => !_isRunning && Count == 0;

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
        _hasMerged = IsIdle;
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
            _expectsCalls = Stopwatch.GetElapsedTime(_idleSince) < MaxPause;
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
                ([], _) => Task.CompletedTask,
                (var calls, null) => ShareAsync(calls),
                var (calls, attempts) => AwaitAloneAsync(calls, attempts),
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
            _idleSince = Stopwatch.GetTimestamp();
            if (successor is null && _turns.Current is not null && _expectsCalls)
            {
                _ = ReleaseAfterPauseAsync(_idleSince);
            }
            else
            {
                _turns.Release();
            }
        }

        successor?.Start();
        return false;
    }

    private async Task ReleaseAfterPauseAsync(long idleSince)
    {
        await Task.Delay(MaxPause).ConfigureAwait(false);
        lock (all.Gate)
        {
            if (!_isRunning && _idleSince == idleSince)
            {
                _turns.Release();
            }
        }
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

    // Calls join a commit only before its first read, which must not precede them. Those that run alone have attempts.
    private (QueuedCall[] Calls, Task<AttemptEnd>[]? Attempts) Take(bool shares)
    {
        lock (all.Gate)
        {
            int limit = shares ? _waiting.First?.Value.MaxCalls ?? 0 : 1;
            QueuedCall[] calls = [.. _waiting.TakeWhile((call, i) => i < Math.Min(limit, call.MaxCalls))];

            // The bodies of a shared commit run one at a time, which independent ones need not.
            bool runAlone = calls.Length == 1;
            if (Count > 1 && IndependentCalls.Among(_waiting) is { Count: > 1 } independent
                && 4 * independent.Count >= 3 * Math.Min(calls.Length, _sharedAtOnce))
            {
                calls = [.. independent];
                runAlone = true;
            }

            Array.ForEach(calls, call => _waiting.Remove(call.Place));
            _lastLines = Array.ConvertAll(calls, call => call.Lines);
            bool keepsTurn = calls.Length > 1 || KeepsTurn();
            return (calls, runAlone ? Array.ConvertAll(calls, call => Admit(call, keepsTurn)) : null);
        }
    }

    private Task<AttemptEnd> Admit(QueuedCall call, bool keepsTurn)
    {
        call.Attempt = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Task<AttemptEnd> attempt = call.Attempt.Task;
        call.Next.SetResult(new Slot(SlotKind.Alone, _turns.Current, keepsTurn, ReadsLocally(call)));
        return attempt;
    }

    // Passing a turn to another process takes a round trip, so the calls that have waited for this one all use it.
    // So do those that follow without a pause, for a short time.
    private bool KeepsTurn() => _turns.Current is { } turn
        && ((_waiting.First?.Value is { } next && turn.Covers(next.Joined))
            || ((_expectsCalls || Count > 0) && turn.IsInSlice));

    // A turn begins with a write or a watch event, after which the local store is recent enough. So does a commit.
    private bool ReadsLocally(QueuedCall head) =>
        _turns.Current is not null || (head.Losses == 0 && (_hasCommitted || head.KeepsOrder));

    private async Task AwaitAloneAsync(QueuedCall[] calls, Task<AttemptEnd>[] attempts)
    {
        bool hadTurn = _turns.Current is not null;
        Task ended = attempts is [var only] ? only : Task.WhenAll(attempts);

        // Longer than an attempt waits behind an abandoned ticket, and as long as a turn can last.
        TimeSpan patience = (hadTurn ? 5 : 3) * runner.TurnPatience;
        while (!ended.IsCompleted)
        {
            await runner.Scheduler.AfterAsync(ended).WaitAsync(patience)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (Array.Exists(calls, call => call.Admission is { WaitsForRoom: true }))
            {
                HasWaitedForRoom = true;
            }
            else if (!ended.IsCompleted && calls.Index().All(c => attempts[c.Index].IsCompleted || c.Item.IsInBody))
            {
                // A commit ends by its own timeout, while a body may never end.
                Settle(AttemptOutcome.Failed, default);
                return;
            }
        }

        // Several attempts leave it to the queue to end their turn.
        (AttemptOutcome outcome, TurnUse use) = await attempts[0].ConfigureAwait(false);
        Settle(outcome, calls.Length == 1 ? use : TurnUse.EndedAfterwards);
        if (outcome == AttemptOutcome.Conflict && calls[0].KeepsOrder && (hadTurn || !runner.TakesTurns))
        {
            // Its rival takes no turns.
            await runner.BackOffAsync(calls[0].Losses, default).ConfigureAwait(false);
        }
    }

    private async Task ShareAsync(QueuedCall[] calls)
    {
        Turn? turn = _turns.Current;
        var commit = new SharedCommit(runner, turn, ReadsLocally(calls[0]), _margin);
        (int count, bool isNextSlow) = await new SharedBodies(runner, commit, calls).RunAsync().ConfigureAwait(false);
        _sharedAtOnce = count < calls.Length ? count : Math.Max(count, _sharedAtOnce);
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

            if (outcome == SharedOutcome.Outrun)
            {
                all.NoteOutrun(this);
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
            SharedOutcome.Outrun => Math.Max(1, call.MaxCalls / 4),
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
