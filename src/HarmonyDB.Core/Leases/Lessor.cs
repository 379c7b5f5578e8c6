using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Leases;

/// <summary>
/// Times the leases, on the leader only. It proposes the revocation of expired leases. It also periodically replicates
/// the remaining time of long leases, so that the next leader need not restart them in full. Pure: each call passes the
/// time, and <see cref="Apply"/> passes the committed changes.
/// </summary>
/// <remarks>
/// <para>A lease never ends early: it lasts at least its time to live after its grant or last renewal, across any
/// leader changes. A new leader starts from the replicated remaining time and counts from its own promotion, which is
/// later than any renewal that its predecessor could confirm. Remaining times are replicated rounded up. A renewal is
/// confirmed only once the replicated state grants at least as much (<see cref="RenewalStatus.Waits"/>).</para>
/// <para>A deposed leader that has not noticed can do no harm (R39): its proposals are bound to its term and reach no
/// quorum, and the caller proves leadership before each <see cref="Renew"/> and <see cref="TakeProposal"/>. Not
/// thread-safe. Renewals and lookups allocate nothing.</para>
/// </remarks>
internal sealed class Lessor
{
    private readonly LessorOptions _options;
    private readonly Func<long, LeaseSize>? _measure;
    private readonly Dictionary<long, LeaseTimer> _leases = [];
    private readonly LeaseQueue _queue = new();
    private readonly Queue<LeaseTimer> _resets = new();
    private readonly List<LeaseTimer> _proposed = [];
    private TimeSpan _dueFrom;
    private TimeSpan _retryFrom;
    private bool _isProposing;

    /// <summary>Creates it without leases, on a node that does not lead.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="measure">Measures a lease's keys; null counts every lease as empty.</param>
    public Lessor(LessorOptions options, Func<long, LeaseSize>? measure = null)
    {
        _options = options;
        _measure = measure;
    }

    /// <summary>Whether it is timing leases: between <see cref="Promote"/> and <see cref="Demote"/>.</summary>
    public bool IsPromoted { get; private set; }

    /// <summary>The number of leases; 0 unless it is promoted.</summary>
    public int Count => _leases.Count;

    /// <summary>When to check <see cref="IsDue"/> next. A later check is safe.</summary>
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
    /// Starts timing, from each lease's remaining time. This node must have proved its leadership and applied all
    /// earlier commits.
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

    /// <summary>Discards all timers when this node stops leading, or leads in another term.</summary>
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

    /// <summary>Applies a committed lease change, whichever node proposed it.</summary>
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
            lease.InFlight = LeaseProposal.None;
            lease.IsCheckpointed = change.Record.Checkpointed != 0;
            if (lease is { NeedsReset: true, IsCheckpointed: true })
            {
                // It was renewed while the checkpoint was in flight, so the checkpoint must now be reset.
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
    /// Makes a checkpoint of every lease due before a leadership transfer, so that the next leader need not restart
    /// them in full.
    /// </summary>
    public void CheckpointAll(TimeSpan now)
    {
        foreach (LeaseTimer lease in _leases.Values)
        {
            // Remaining times are replicated in whole seconds, so a checkpoint would gain nothing for the other leases.
            if (lease is { InFlight: LeaseProposal.None, NeedsReset: false } && lease.Expiry > now
                && lease.Expiry - now <= lease.TimeToLive - TimeSpan.FromSeconds(1))
            {
                lease.CheckpointAt = now;
                _queue.Move(lease, now);
            }
        }
    }

    /// <summary>Whether nothing is due and no proposal is in flight.</summary>
    public bool IsSettled(TimeSpan now) => !_isProposing && !(_queue.First?.Due <= now);

    /// <summary>Whether there is something to propose, which justifies a proof of leadership.</summary>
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

    /// <summary>Keeps a lease from expiring while its renewal waits for a proof of leadership.</summary>
    public void Defer(long id, TimeSpan now)
    {
        if (_leases.TryGetValue(id, out LeaseTimer? lease) && lease.Expiry < now + _options.FailoverExtension)
        {
            lease.Expiry = now + _options.FailoverExtension;
        }
    }

    /// <summary>Restores a lease's full time to live, starting now.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="now">
    /// The current time. The caller has proved that it led at some moment since the renewal was requested.
    /// </param>
    public RenewalStatus Renew(long id, TimeSpan now)
    {
        if (!_leases.TryGetValue(id, out LeaseTimer? lease) || lease.InFlight == LeaseProposal.Revoke)
        {
            // A proposed revocation cannot be withdrawn.
            return RenewalStatus.NotFound;
        }

        lease.Expiry = Max(lease.Expiry, now + lease.TimeToLive);
        lease.CheckpointAt = CheckpointTime(lease, now);

        // A checkpoint that is in flight may be applied after this.
        if (!lease.IsCheckpointed && lease.InFlight != LeaseProposal.Checkpoint)
        {
            return RenewalStatus.Renewed;
        }

        if (!lease.NeedsReset)
        {
            lease.NeedsReset = true;
            if (lease.InFlight == LeaseProposal.None)
            {
                _resets.Enqueue(lease);
            }
        }

        return RenewalStatus.Waits;
    }

    /// <summary>Whether a renewal of this lease that had to wait can be confirmed now.</summary>
    public bool IsRenewed(long id) => _leases.TryGetValue(id, out LeaseTimer? lease) && !lease.NeedsReset;

    /// <summary>Gets a lease's remaining time.</summary>
    /// <param name="id">The lease.</param>
    /// <param name="now">The time.</param>
    /// <param name="timeToLive">The granted time to live.</param>
    /// <param name="remaining">The remaining time; zero if the lease has expired and awaits its revocation.</param>
    public bool TryGet(long id, TimeSpan now, out TimeSpan timeToLive, out TimeSpan remaining)
    {
        if (_leases.TryGetValue(id, out LeaseTimer? lease))
        {
            timeToLive = lease.TimeToLive;
            remaining = Max(lease.Expiry - now, TimeSpan.Zero);
            return true;
        }

        timeToLive = default;
        remaining = default;
        return false;
    }

    /// <summary>
    /// The proposal that is due, if any: revocations of expired leases, checkpoints of others, and resets of renewed
    /// ones. One proposal is in flight at a time; <see cref="Settled"/> reports its outcome.
    /// </summary>
    /// <param name="now">The current time. The caller has just proved its leadership.</param>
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
        if (now >= _dueFrom)
        {
            _dueFrom = now + TakeDue(now, batch, checkpoints);
        }

        if (checkpoints.Leases.Count > 0)
        {
            batch.Commands.Add(new Command { LeaseCheckpoint = checkpoints });
        }

        _isProposing = batch.Commands.Count > 0;
        return _isProposing ? batch : null;
    }

    /// <summary>Reports the outcome of the last proposal.</summary>
    /// <param name="isTaken">
    /// False if it is certainly not in the log; it is then proposed again after a delay. Otherwise it will be applied,
    /// or this node will lose leadership. <see cref="PostponeRevokes"/> handles revocations that did not take effect.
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
            if (!isTaken && lease.InFlight != LeaseProposal.None && _leases.GetValueOrDefault(lease.Id) == lease)
            {
                lease.InFlight = lease.MayStillBeRevoked ? LeaseProposal.Revoke : LeaseProposal.None;

                // A checkpoint that reached no log needs no reset.
                lease.NeedsReset &= lease.IsCheckpointed;
                if (lease.NeedsReset && !lease.MayStillBeRevoked)
                {
                    _resets.Enqueue(lease);
                }

                // The lease is due again at once, subject to the delay before the next proposal.
                _queue.Move(lease, now);
            }
        }

        _proposed.Clear();
    }

    /// <summary>
    /// Schedules the revocations of the last proposal again, since they are not known to have taken effect. Call it
    /// before <see cref="Settled"/>. The proposal's other commands are not affected.
    /// </summary>
    /// <param name="until">When to propose them again.</param>
    /// <param name="mayStillBeRevoked">
    /// Whether the last proposal may still revoke the leases, so that they cannot be renewed. If not, it was applied
    /// and the leases were kept.
    /// </param>
    public void PostponeRevokes(TimeSpan until, bool mayStillBeRevoked)
    {
        foreach (LeaseTimer lease in _proposed)
        {
            if (lease.InFlight == LeaseProposal.Revoke && _leases.GetValueOrDefault(lease.Id) == lease)
            {
                lease.MayStillBeRevoked = mayStillBeRevoked;
                lease.InFlight = mayStillBeRevoked ? LeaseProposal.Revoke : LeaseProposal.None;
                if (!mayStillBeRevoked && lease.NeedsReset)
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
            if (lease.NeedsReset && lease.InFlight == LeaseProposal.None)
            {
                checkpoints.Leases.Add(
                    new LeaseCheckpoint { Id = lease.Id, GrantedAt = lease.GrantedAt, Remaining = 0 });
                Begin(lease, LeaseProposal.Checkpoint);
            }
        }
    }

    // Returns the pause before the next leases are taken.
    private TimeSpan TakeDue(TimeSpan now, CommandBatch batch, LeaseCheckpointCommand checkpoints)
    {
        int before = _proposed.Count;
        LeaseSize deleted = default;
        while (_queue.First is { } lease && lease.Due <= now)
        {
            if (lease.Expiry <= now && batch.Commands.Count < _options.RevokesMaximum)
            {
                batch.Commands.Add(new Command
                {
                    LeaseRevoke = new LeaseRevokeCommand { Id = lease.Id, GrantedAt = lease.GrantedAt },
                });
                Begin(lease, LeaseProposal.Revoke);
                deleted += _measure?.Invoke(lease.Id) ?? default;
                if (deleted.Reaches(_options.StepSize))
                {
                    // Other writes pass between the steps. A full pause would let writers outrun the expiry.
                    return _options.ProposalInterval * batch.Commands.Count / _options.RevokesMaximum;
                }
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

        return _proposed.Count > before ? _options.ProposalInterval : TimeSpan.Zero;
    }

    private void Begin(LeaseTimer lease, LeaseProposal proposal)
    {
        lease.InFlight = proposal;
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

    // A lease that expires within one interval needs no checkpoint: a new leader would extend it by no more than the
    // interval allows.
    private TimeSpan CheckpointTime(LeaseTimer lease, TimeSpan now) =>
        lease.Expiry - now > _options.CheckpointInterval ? now + _options.CheckpointInterval : TimeSpan.MaxValue;

    private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;

    private static TimeSpan Min(TimeSpan a, TimeSpan b) => a < b ? a : b;
}

/// <summary>The outcome of a renewal.</summary>
internal enum RenewalStatus
{
    /// <summary>There is no such lease, or its revocation is in flight.</summary>
    NotFound,

    /// <summary>The lease has its full time to live again.</summary>
    Renewed,

    /// <summary>
    /// The lease is renewed, but the replicated state must be reset before that is confirmed: see
    /// <see cref="Lessor.IsRenewed"/>.
    /// </summary>
    Waits,
}
