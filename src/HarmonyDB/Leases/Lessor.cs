using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Leases;

/// <summary>
/// Counts the time of leases, on the leader only. It proposes the end of those that ran out and, from time to time,
/// what is left of the long ones, so that the next leader need not give them all of it again. Pure: time comes with
/// each call, what was decided comes with <see cref="Apply"/>.
/// </summary>
/// <remarks>
/// <para>
/// Never early: a lease is ended no sooner than its time to live after it was granted or last renewed, whoever led in
/// between. A new leader begins with what the replicated state says is left and counts from its own promotion, which is
/// later than whatever its predecessor could confirm; what is left is replicated rounded up; and a renewal is confirmed
/// only once the replicated state does not say less (<see cref="RenewalStatus.Waits"/>).
/// </para>
/// <para>
/// A leader that was deposed and does not know it can do no harm (R39): its proposals are for its own term and reach no
/// quorum, and the caller proves leadership before each <see cref="Renew"/> and <see cref="TakeProposal"/>. Not
/// thread-safe. Renewing and looking allocate nothing.
/// </para>
/// </remarks>
internal sealed class Lessor
{
    private readonly LessorOptions _options;
    private readonly Dictionary<long, LeaseTimer> _leases = [];
    private readonly LeaseQueue _queue = new();
    private readonly Queue<LeaseTimer> _resets = new();
    private readonly List<LeaseTimer> _proposed = [];
    private TimeSpan _dueFrom;
    private TimeSpan _retryFrom;
    private bool _isProposing;

    /// <summary>Creates it without leases, on a node that does not lead.</summary>
    public Lessor(LessorOptions options)
    {
        _options = options;
    }

    /// <summary>Whether it counts: between <see cref="Promote"/> and <see cref="Demote"/>.</summary>
    public bool IsPromoted { get; private set; }

    /// <summary>Number of leases; 0 unless it counts.</summary>
    public int Count => _leases.Count;

    /// <summary>When <see cref="IsDue"/> is to be looked at next; later is safe.</summary>
    public TimeSpan NextDeadline
    {
        get
        {
            if (_isProposing)
            {
                return TimeSpan.MaxValue;
            }

            TimeSpan due = _resets.Count > 0 ? TimeSpan.Zero : Max(_queue.First?.Due ?? TimeSpan.MaxValue, _dueFrom);
            return Max(due, _retryFrom);
        }
    }

    /// <summary>
    /// This node leads, has proved it, and has applied all that was committed before: from now on it counts, beginning
    /// with what is left of each lease.
    /// </summary>
    /// <param name="leases">All leases of the replicated state.</param>
    /// <param name="now">The time.</param>
    public void Promote(IReadOnlyList<(long Id, LeaseRecord Record)> leases, TimeSpan now)
    {
        Demote();
        IsPromoted = true;
        foreach ((long id, LeaseRecord record) in leases)
        {
            Add(id, record, now, now + TimeSpan.FromSeconds(record.Remaining) + _options.FailoverExtension);
        }
    }

    /// <summary>This node does not lead any more, or in another term: what it counted means nothing.</summary>
    public void Demote()
    {
        IsPromoted = false;
        _leases.Clear();
        _queue.Clear();
        _resets.Clear();
        _proposed.Clear();
        _dueFrom = TimeSpan.Zero;
        _retryFrom = TimeSpan.Zero;
        _isProposing = false;
    }

    /// <summary>An entry was applied that changed a lease, whoever proposed it.</summary>
    public void Apply(LeaseChange change, TimeSpan now)
    {
        if (change.Kind == LeaseChangeKind.Granted)
        {
            Add(change.Id, change.Record, now, now + TimeSpan.FromSeconds(change.Record.TimeToLive));
        }
        else if (!_leases.TryGetValue(change.Id, out LeaseTimer? lease))
        {
            throw new InvalidOperationException(
                $"Lease {change.Id:x} was changed, but the lessor of the leader does not know it.");
        }
        else if (change.Kind == LeaseChangeKind.Revoked)
        {
            _leases.Remove(change.Id);
            _queue.Remove(lease);
            lease.NeedsReset = false;
        }
        else
        {
            lease.UnderWay = LeaseProposal.None;
            lease.IsCheckpointed = change.Record.Checkpointed != 0;
            if (lease is { NeedsReset: true, IsCheckpointed: true })
            {
                // It was renewed while the checkpoint was on its way: now that it is replicated, it has to be taken
                // back.
                _resets.Enqueue(lease);
            }
            else
            {
                lease.NeedsReset = false;
            }

            Schedule(lease, now);
        }
    }

    /// <summary>
    /// Leadership is to be handed over: what is left of each lease is due to be replicated now, so that the next leader
    /// need not give it all of its time again.
    /// </summary>
    public void CheckpointAll(TimeSpan now)
    {
        foreach (LeaseTimer lease in _leases.Values)
        {
            // What is left is replicated in whole seconds: of the others nothing would be gained.
            if (lease is { UnderWay: LeaseProposal.None, NeedsReset: false } && lease.Expiry > now
                && lease.Expiry - now <= lease.TimeToLive - TimeSpan.FromSeconds(1))
            {
                lease.CheckpointAt = now;
                _queue.Move(lease, now);
            }
        }
    }

    /// <summary>Whether all that was due is decided.</summary>
    public bool IsSettled(TimeSpan now) => !_isProposing && !(_queue.First?.Due <= now);

    /// <summary>Whether there is something to propose, so that a proof of leadership is worth its messages.</summary>
    public bool IsDue(TimeSpan now)
    {
        while (NextDeadline <= now)
        {
            if (_resets.Count > 0 || _queue.First is not { } lease || lease.Expiry <= now || lease.CheckpointAt <= now)
            {
                return true;
            }

            // It was renewed since.
            Schedule(lease, now);
        }

        return false;
    }

    /// <summary>
    /// A holder wants to renew a lease and waits for this node to prove that it leads: meanwhile the lease does not
    /// end.
    /// </summary>
    public void Defer(long id, TimeSpan now)
    {
        if (_leases.TryGetValue(id, out LeaseTimer? lease) && lease.Expiry < now + _options.FailoverExtension)
        {
            lease.Expiry = now + _options.FailoverExtension;
        }
    }

    /// <summary>Gives a lease its whole time to live again, from now on.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="now">
    /// The time, after which the caller has been proved to lead at some moment since the renewal was asked for.
    /// </param>
    public RenewalStatus Renew(long id, TimeSpan now)
    {
        if (!_leases.TryGetValue(id, out LeaseTimer? lease) || lease.UnderWay == LeaseProposal.Revoke)
        {
            // What was proposed cannot be taken back.
            return RenewalStatus.NotFound;
        }

        lease.Expiry = Max(lease.Expiry, now + lease.TimeToLive);
        lease.CheckpointAt = CheckpointTime(lease, now);

        // A checkpoint that is under way may be applied after this.
        if (!lease.IsCheckpointed && lease.UnderWay != LeaseProposal.Checkpoint)
        {
            return RenewalStatus.Renewed;
        }

        if (!lease.NeedsReset)
        {
            lease.NeedsReset = true;
            if (lease.UnderWay == LeaseProposal.None)
            {
                _resets.Enqueue(lease);
            }
        }

        return RenewalStatus.Waits;
    }

    /// <summary>Whether a renewal of this lease that had to wait can be confirmed now.</summary>
    public bool IsRenewed(long id) => _leases.TryGetValue(id, out LeaseTimer? lease) && !lease.NeedsReset;

    /// <summary>What is left of a lease.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="now">The time.</param>
    /// <param name="timeToLive">What it was granted.</param>
    /// <param name="remaining">What is left; zero when its end is only a matter of being decided.</param>
    public bool TryGet(long id, TimeSpan now, out TimeSpan timeToLive, out TimeSpan remaining)
    {
        if (_leases.TryGetValue(id, out LeaseTimer? lease))
        {
            timeToLive = lease.TimeToLive;
            remaining = Max(lease.Expiry - now, TimeSpan.Zero);
            return true;
        }

        (timeToLive, remaining) = (default, default);
        return false;
    }

    /// <summary>
    /// What to propose now, if anything is due: the end of leases that ran out, what is left of others, and that
    /// renewed ones have all of their time again. One proposal is under way at a time; <see cref="Settled"/> says what
    /// became of it.
    /// </summary>
    /// <param name="now">The time, after which the caller has just been proved to lead.</param>
    /// <returns>Commands for one log entry, or null.</returns>
    public CommandBatch? TakeProposal(TimeSpan now)
    {
        if (NextDeadline > now)
        {
            return null;
        }

        var batch = new CommandBatch();
        var checkpoints = new LeaseCheckpointCommand();
        TakeResets(checkpoints);
        if (now >= _dueFrom && TakeDue(now, batch, checkpoints))
        {
            _dueFrom = now + _options.ProposalInterval;
        }

        if (checkpoints.Leases.Count > 0)
        {
            batch.Commands.Add(new Command { LeaseCheckpoint = checkpoints });
        }

        _isProposing = batch.Commands.Count > 0;
        return _isProposing ? batch : null;
    }

    /// <summary>What became of the last proposal.</summary>
    /// <param name="isTaken">
    /// False when it is certain that it is not in the log: then it is proposed again, a little later. Otherwise it is
    /// applied in time, or this node stops to lead; whether leases end by it is for <see cref="PutOffEnds"/>.
    /// </param>
    /// <param name="now">The time.</param>
    public void Settled(bool isTaken, TimeSpan now)
    {
        if (!_isProposing)
        {
            return;
        }

        _isProposing = false;
        _retryFrom = isTaken ? TimeSpan.Zero : now + _options.ProposalInterval;
        foreach (LeaseTimer lease in _proposed)
        {
            if (!isTaken && lease.UnderWay != LeaseProposal.None && _leases.GetValueOrDefault(lease.Id) == lease)
            {
                lease.UnderWay = lease.MayStillEnd ? LeaseProposal.Revoke : LeaseProposal.None;

                // A checkpoint that is in no log need not be taken back.
                lease.NeedsReset &= lease.IsCheckpointed;
                if (lease.NeedsReset && !lease.MayStillEnd)
                {
                    _resets.Enqueue(lease);
                }

                // What was due still is: at once, as far as the lease goes, but no sooner than the next proposal.
                _queue.Move(lease, now);
            }
        }

        _proposed.Clear();
    }

    /// <summary>
    /// The last proposal did not end its leases, as far as is known: their ends are proposed again. To be called before
    /// <see cref="Settled"/>; what else was proposed is not affected.
    /// </summary>
    /// <param name="until">When to propose them again.</param>
    /// <param name="mayStillEnd">
    /// Whether they may end by the last proposal yet, so that they cannot be renewed. Otherwise it was applied, and
    /// they were kept.
    /// </param>
    public void PutOffEnds(TimeSpan until, bool mayStillEnd)
    {
        foreach (LeaseTimer lease in _proposed)
        {
            if (lease.UnderWay == LeaseProposal.Revoke && _leases.GetValueOrDefault(lease.Id) == lease)
            {
                lease.MayStillEnd = mayStillEnd;
                lease.UnderWay = mayStillEnd ? LeaseProposal.Revoke : LeaseProposal.None;
                if (!mayStillEnd && lease.NeedsReset)
                {
                    _resets.Enqueue(lease);
                }

                _queue.Move(lease, until);
            }
        }
    }

    private void TakeResets(LeaseCheckpointCommand checkpoints)
    {
        while (checkpoints.Leases.Count < _options.CheckpointsMaximum && _resets.TryDequeue(out LeaseTimer? lease))
        {
            if (lease.NeedsReset && lease.UnderWay == LeaseProposal.None)
            {
                checkpoints.Leases.Add(
                    new LeaseCheckpoint { Id = lease.Id, GrantedAt = lease.GrantedAt, Remaining = 0 });
                Begin(lease, LeaseProposal.Checkpoint);
            }
        }
    }

    private bool TakeDue(TimeSpan now, CommandBatch batch, LeaseCheckpointCommand checkpoints)
    {
        int before = _proposed.Count;
        while (_queue.First is { } lease && lease.Due <= now)
        {
            if (lease.Expiry <= now && batch.Commands.Count < _options.RevokesMaximum)
            {
                batch.Commands.Add(new Command
                {
                    LeaseRevoke = new LeaseRevokeCommand { Id = lease.Id, GrantedAt = lease.GrantedAt },
                });
                Begin(lease, LeaseProposal.Revoke);
            }
            else if (lease.Expiry > now && lease.CheckpointAt <= now
                && checkpoints.Leases.Count < _options.CheckpointsMaximum)
            {
                checkpoints.Leases.Add(new LeaseCheckpoint
                {
                    Id = lease.Id,
                    GrantedAt = lease.GrantedAt,
                    Remaining = (long)Math.Ceiling((lease.Expiry - now).TotalSeconds),
                });
                Begin(lease, LeaseProposal.Checkpoint);
            }
            else if (lease.Expiry <= now || lease.CheckpointAt <= now)
            {
                break;
            }
            else
            {
                // It was renewed since.
                Schedule(lease, now);
            }
        }

        return _proposed.Count > before;
    }

    private void Begin(LeaseTimer lease, LeaseProposal proposal)
    {
        lease.UnderWay = proposal;
        _proposed.Add(lease);
        _queue.Move(lease, TimeSpan.MaxValue);
    }

    private void Add(long id, LeaseRecord record, TimeSpan now, TimeSpan expiry)
    {
        var lease = new LeaseTimer(id, record.GrantedAt, TimeSpan.FromSeconds(record.TimeToLive))
        {
            Expiry = expiry,
            IsCheckpointed = record.Checkpointed != 0,
        };
        lease.CheckpointAt = CheckpointTime(lease, now);
        lease.Due = Min(lease.Expiry, lease.CheckpointAt);
        _leases.Add(id, lease);
        _queue.Add(lease);
    }

    private void Schedule(LeaseTimer lease, TimeSpan now)
    {
        if (lease.CheckpointAt <= now)
        {
            lease.CheckpointAt = CheckpointTime(lease, now);
        }

        _queue.Move(lease, Min(lease.Expiry, lease.CheckpointAt));
    }

    // One that ends within an interval is no later for a new leader's ignorance than the interval allows.
    private TimeSpan CheckpointTime(LeaseTimer lease, TimeSpan now) =>
        lease.Expiry - now > _options.CheckpointInterval ? now + _options.CheckpointInterval : TimeSpan.MaxValue;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}

/// <summary>What became of a renewal.</summary>
internal enum RenewalStatus
{
    /// <summary>There is no such lease, or its end is being decided.</summary>
    NotFound,

    /// <summary>It has its whole time to live again.</summary>
    Renewed,

    /// <summary>
    /// It has, but the replicated state must say so before its holder hears of it: see <see cref="Lessor.IsRenewed"/>.
    /// </summary>
    Waits,
}
