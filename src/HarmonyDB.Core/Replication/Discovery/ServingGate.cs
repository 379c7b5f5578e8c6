using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Holds a member out of Raft until the census shows that its database, and this copy of its data directory, may serve
/// in the Akka.Cluster. Stops it if they may not. Pure.
/// </summary>
internal sealed class ServingGate(ReplicaOptions options, Census census, MemberRoutes routes, MembershipParts parts)
{
    private static readonly TimeSpan ConflictMemory = TimeSpan.FromMinutes(1);

    // Restarted members reach each other some seconds before all have joined Akka.Cluster.
    private static readonly TimeSpan JoinGrace = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan SoleVoterDelay = TimeSpan.FromSeconds(10);

    private bool _hasServed;
    private bool _hasEnded;
    private bool _wasVouchedFor;
    private TimeSpan? _upSince;
    private TimeSpan? _disputedSince;
    private (string Text, TimeSpan SeenAt, TimeSpan LoggedAt)? _conflict;

    /// <inheritdoc cref="IMembershipMode.IsHeld"/>
    public bool IsHeld { get; private set; } = true;

    /// <summary>Whether the member has known a leader, and has not been stopped.</summary>
    public bool IsServing => _hasServed && !_hasEnded;

    /// <inheritdoc cref="NodeReport.IsEstablished"/>
    public bool IsEstablished { get; private set; }

    /// <summary>The message about another database or a copy that was seen lately; else null.</summary>
    public string? Conflict => _conflict?.Text;

    /// <summary>The replica knows a leader.</summary>
    public void LeaderKnown() => _hasServed = true;

    /// <summary>Records that a serving member has contacted this node at its configured address.</summary>
    /// <remarks>
    /// That member has already compared the cluster ids, so this node need not wait for Akka.Cluster.
    /// </remarks>
    public void VouchedFor(ReplicaState state) =>
        _wasVouchedFor |= state.Self is not null && !state.HasMoved && !IsSoleVoter(state);

    /// <summary>Evaluates the census, which has this member's current report.</summary>
    public void Step(ReplicaState state, TimeSpan now)
    {
        _conflict = now - _conflict?.SeenAt < ConflictMemory ? _conflict : null;
        if (state.Identity.IsBlank || _hasEnded)
        {
            return;
        }

        if (census.Self is not { } self)
        {
            IsHeld &= !_wasVouchedFor;
            return;
        }

        _upSince ??= self.Node.Status == ClusterNodeStatus.Joining ? null : now;
        if (Rivals.FindOriginal(census) is { } original)
        {
            Yield(original, Rivals.CopyMessage(state.Identity, original), state, now);
            return;
        }

        // A node that has not responded yet may change the outcome.
        bool isComplete = census.IsComplete(now);
        Contest[] contests = Rivals.Of(census);
        if (isComplete && contests is [{ Outcome: ContestOutcome.Lost } lost, ..])
        {
            Lose(lost, state, now);
            return;
        }

        if (isComplete && contests.FirstOrDefault(c => !Rivals.IsRedundant(c.Rival.Report!, c.Own.Report!)) is { } open)
        {
            NoteConflict(Rivals.ConflictMessage(open, options.UnixMilliseconds(now)), now);
        }

        IsEstablished = IsEstablished || (self.History!.HasQuorum && Rivals.HasMajority(census, self));
        if (_hasServed || contests is [{ Outcome: not ContestOutcome.Won }, ..] || IsDisputed(self, now))
        {
            IsHeld = !_hasServed;
            return;
        }

        ulong clusterId = state.Identity.ClusterId;
        bool isInPlace = !state.HasMoved || !routes.MayBeAt(state.Self!.RaftAddress, state.Self, clusterId);

        // A sole voter is a majority by itself. At a full start it must not get ahead of a database that needs several.
        bool awaitsOthers = IsSoleVoter(state) && census.Nodes.Count < self.Report!.ExpectedVoters
            && now - _upSince < SoleVoterDelay;
        bool isCleared = self.Node.Status != ClusterNodeStatus.Joining
            && !awaitsOthers
            && isInPlace
            && isComplete
            && contests.All(contest => CannotServe(contest.Rival));
        IsHeld &= !(isCleared || _wasVouchedFor);
    }

    // It would elect itself, whatever the member that vouches for it has.
    private static bool IsSoleVoter(ReplicaState state) =>
        state.Node!.Configuration.Voters is [var voter] && voter == state.Node.Id;

    // A candidate that is held again reports itself as released, and without its voters it stays a candidate.
    private bool CannotServe(CensusEntry rival) => rival.Report!.Phase == NodePhase.Held
        || (rival.Report.Phase == NodePhase.Released && !Rivals.HasMajority(census, rival));

    private bool IsDisputed(CensusEntry self, TimeSpan now)
    {
        CensusEntry? other = census.Responding.FirstOrDefault(entry =>
            entry.Identity!.ClusterId == self.Identity!.ClusterId && entry.History?.Disputes(self.History!) == true);
        _disputedSince = other is null ? null : _disputedSince ?? now;
        if (now - _disputedSince >= 3 * Census.ReportInterval)
        {
            NoteConflict($"This member has committed entries that the quorum at {other!.Address} does not know: its "
                + "volume has run in a copy of the cluster. Start it with an empty data directory.", now);
        }

        return other is not null;
    }

    private void Lose(Contest contest, ReplicaState state, TimeSpan now)
    {
        CensusEntry winner = contest.Other;
        if (_hasServed || !Rivals.IsRedundant(census.Self!.Report!, winner.Report!))
        {
            string reason = Rivals.ConflictMessage(contest, options.UnixMilliseconds(now));
            Yield(winner, reason, state, now);
            return;
        }

        IsHeld = true;
        _hasEnded = parts.Retirement.Decide(RetirementStep.RecordRemoval, winner.Quorum(now), state, "This data "
            + $"directory and cluster {winner.Identity!.ClusterId:x16} at {winner.Address} were restored from the same "
            + "backup.");
    }

    // Without the winner's quorum nothing is recorded, and a member waits for it. But the winner is held for as long as
    // this member serves, so one that has no majority here stops, once its voters have had time to join.
    private void Yield(CensusEntry winner, string reason, ReplicaState state, TimeSpan now)
    {
        LiveQuorum? quorum = winner.Quorum(now);
        _hasEnded = parts.Retirement.Decide(RetirementStep.RecordRefusal, quorum, state, reason);
        bool isAlone = now - _upSince >= JoinGrace && !Rivals.HasMajority(census, census.Self!);
        if (!_hasEnded && _hasServed && (quorum is not null || isAlone))
        {
            _hasEnded = true;
            parts.Emit(new StopEffect(reason));
        }
        else if (!_hasEnded)
        {
            NoteConflict(reason, now);
        }

        IsHeld = _hasEnded || !_hasServed;
    }

    private void NoteConflict(string text, TimeSpan now)
    {
        bool isDue = _conflict is not { } known || now - known.LoggedAt >= ConflictMemory;
        _conflict = (text, now, isDue ? now : _conflict!.Value.LoggedAt);
        if (isDue)
        {
            parts.Emit(new NoticeEffect(NoticeKind.Conflict, true, text));
        }
    }
}
