using static HarmonyDB.Collections.Tests.SimulatedQueue;

namespace HarmonyDB.Collections.Tests;

/// <summary>One process that runs a worker's real decisions. A write commits a step after its read.</summary>
internal sealed class SimulatedWorker
{
    public const long Second = TimeSpan.TicksPerSecond;

    private static readonly TimeSpan ClaimFor = TimeSpan.FromSeconds(30);

    private readonly SimulatedQueue _queue;
    private readonly string _id;
    private readonly int _slots;
    private readonly WorkerRules _rules;
    private readonly List<(Claim Claim, long Ends)> _running = [];
    private readonly Queue<Claim> _claimed = [];
    private readonly List<Action> _commits = [];
    private long _nextRound;
    private long _nextUpdate;

    public SimulatedWorker(SimulatedQueue queue, string id, int slots)
    {
        (_queue, _id, _slots) = (queue, id, slots);
        _rules = new WorkerRules(queue.Retries.MaxAttempts, new Roster(id, ClaimFor), new Isolation());
        _rules.Isolation.Freed += () => _nextRound = 0;
        _rules.Roster.Asked += () => _nextUpdate = 0;
        queue.RosterPut += () => _nextUpdate = 0;
        queue.ItemPut += due => _nextRound = Math.Min(_nextRound, due);
    }

    public bool IsBroken { get; init; }

    public bool IsAlone { get; init; }

    public bool HasEnded { get; set; }

    public void Step(long now)
    {
        _commits.ForEach(commit => commit());
        _commits.Clear();
        while (_running.Count < _slots && _claimed.TryDequeue(out Claim? claim))
        {
            _queue.Check(2, _queue.Open.Contains(FormOf(claim.Record)), "a cancelled item began");
            _running.Add((claim, now + (IsBroken ? 0 : KindOf(claim.Record) == Kind.Slow ? 70 * Second : Second)));
        }

        _running.RemoveAll(each => !HasEnded && Run(each.Claim, now >= each.Ends, now));
        if (HasEnded)
        {
            return;
        }

        if (now >= _nextUpdate)
        {
            UpdateRoster(now);
        }

        if (_running.Count + _claimed.Count < _slots)
        {
            Stored[] due = [.. _queue.Items.Values.Where(item => item.Record.Due <= now).OrderBy(i => i.Record.Due)];
            bool claims = now >= _nextRound && TryClaim(due, now);
            _queue.Check(4, claims || !due.Any(MustTake), "a free slot left a due item");
        }
    }

    public void Stop()
    {
        foreach (Claim claim in _running.Select(each => each.Claim).Concat(_claimed).Where(_queue.Holds))
        {
            _queue.Put(claim.Record.Released(claim));
        }

        _queue.Roster = _rules.Roster.Without(_queue.Roster);
        HasEnded = true;
    }

    private bool MustTake(Stored item) => item.Record.Attempts == 0
        || (IsAlone && (_running.Count == 0 || item.Record.Notes is { Holder: "", LostClaims: 0 }));

    // Returns whether the attempt is over.
    private bool Run(Claim claim, bool hasReturned, long now)
    {
        QueueRecord item = claim.Record;
        HasEnded = hasReturned && KindOf(item) == Kind.Fatal;
        if (HasEnded || !_queue.Holds(claim))
        {
            // Nothing can be recorded.
        }
        else if (!hasReturned)
        {
            if (_queue.Items[item.Id[0]].Record.Due < now + (ClaimFor.Ticks * 2 / 3))
            {
                _queue.Put(item with { Due = now + ClaimFor.Ticks }, claim);
            }
        }
        else if (!IsBroken && KindOf(item) != Kind.Failing)
        {
            _queue.Remove(item);
        }
        else if (item.Attempts < _queue.Retries.MaxAttempts)
        {
            _queue.Put(item.Reported(now + _queue.Retries.TicksAfter(item.Attempts)));
        }
        else
        {
            _queue.Bury(item);
        }

        if (hasReturned)
        {
            _rules.NoteOutcome(hasFailed: IsBroken || KindOf(item) == Kind.Failing);
            claim.Permit?.Dispose();
        }

        return hasReturned;
    }

    private void UpdateRoster(long now)
    {
        _queue.Requests++;
        string[] before = _queue.Roster;
        string[] after = _rules.Roster.Update(before, now);
        (_nextUpdate, _nextRound) = (_rules.Roster.NextUpdate, 0);
        _commits.Add(() =>
        {
            if (_queue.Roster == before && !after.SequenceEqual(before))
            {
                _queue.Roster = after;
                _rules.Roster.Wrote(after);
            }
        });
    }

    private bool TryClaim(Stored[] due, long now)
    {
        _queue.Requests++;
        int before = _commits.Count;
        var plan = new ClaimPlan(_queue.Retries, [new Demand(ClaimFor, () => _slots - _running.Count)], _rules, now);
        foreach (Stored stored in due.TakeWhile(_ => !plan.IsFull))
        {
            if (plan.Offer(stored.Record.FoundDue(ItemNotes.Parse(stored.Receipt))) is { } choice)
            {
                _commits.Add(() => Commit(stored, choice, now));
            }
        }

        IEnumerable<long> later = _queue.Items.Values.Select(item => item.Record.Due).Where(time => time > now);
        _nextRound = _commits.Count > before ? 0 : later.Append(plan.WakeAt).Min();
        return _commits.Count > before;
    }

    private void Commit(Stored read, Choice choice, long now)
    {
        if (!ReferenceEquals(read, _queue.Items.GetValueOrDefault(choice.Item.Id[0])))
        {
            choice.Permit?.Dispose();
        }
        else if (choice.Demand is null)
        {
            _queue.Bury(choice.Item);
        }
        else
        {
            Claim claim = choice.Item.ClaimUntil(now + ClaimFor.Ticks, _queue.Retries, _id, _id);
            _queue.Put(claim.Record, claim);
            _claimed.Enqueue(claim with { Permit = choice.Permit });
        }
    }
}
