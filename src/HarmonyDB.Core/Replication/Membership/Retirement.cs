using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Decides whether a data directory permanently stops being a member. No other part of the replica records a removal or
/// a refusal, or discards files. Pure.
/// </summary>
/// <remarks>
/// Each step must be backed by a leader that currently has a quorum. While this member knows a leader, it must be that
/// one, since its quorum may depend on this member.
/// </remarks>
/// <param name="emit">Receives the effects.</param>
/// <param name="rejoinsWhenRemoved">Whether a node that was removed while it was away joins as a new member.</param>
internal sealed class Retirement(Action<ReplicaEffect> emit, bool rejoinsWhenRemoved)
{
    private bool _wasConfirmed;
    private string _reason = "";

    /// <summary>What was decided; null while the directory is a member.</summary>
    public RetirementStep? Step { get; private set; }

    /// <summary>Whether this quorum may retire the member: it exists, and the member follows no other leader.</summary>
    public static bool Accepts(LiveQuorum? quorum, ReplicaState state) =>
        quorum is not null && (!state.HasLeader || quorum == state.OwnQuorum);

    /// <summary>Takes a step, unless one was already taken or no live quorum backs it.</summary>
    /// <param name="step">The step.</param>
    /// <param name="quorum">The quorum of the peer that calls for the step; null if that peer has none.</param>
    /// <param name="state">This replica.</param>
    /// <param name="reason">The reason, for the operator.</param>
    /// <returns>Whether it was taken.</returns>
    public bool Decide(RetirementStep step, LiveQuorum? quorum, ReplicaState state, string reason)
    {
        if (Step is not null || !Accepts(quorum, state))
        {
            return false;
        }

        Step = step;
        _reason = reason;
        emit(step switch
        {
            RetirementStep.RecordRemoval => new SaveIdentityEffect(state.Identity, IsRemoved: true),
            RetirementStep.RecordRefusal => new StopEffect(reason) { RefusedBy = quorum!.Value.ClusterId },
            RetirementStep.Quarantine => new RejoinEffect(reason),
            _ => new EvictEffect(reason),
        });
        return true;
    }

    /// <summary>A committed configuration lacks this member (Raft dissertation, section 4.2; R5).</summary>
    public void Removed(LiveQuorum? quorum, ReplicaState state) => Decide(
        RetirementStep.RecordRemoval,
        quorum,
        state,
        $"Member {state.Identity.MemberId:x} was removed from cluster {state.Identity.ClusterId:x16}.");

    /// <summary>
    /// Records that this node was a member at some time since it started: it leads, or its leader has accepted its
    /// Hello message. If it is removed after that, it stops instead of rejoining.
    /// </summary>
    /// <remarks>A heartbeat is no proof: it may have been queued since before the removal.</remarks>
    public void MembershipConfirmed() => _wasConfirmed = true;

    /// <summary>The removal is durable, so the node stops or rejoins.</summary>
    public void RemovalRecorded()
    {
        string remedy = rejoinsWhenRemoved
            ? "If this node is started again, it joins as a new member."
            : "To add this machine again, empty its data directory and add it as a new member.";
        emit(rejoinsWhenRemoved && !_wasConfirmed ? new RejoinEffect(_reason) : new StopEffect($"{_reason} {remedy}"));
    }
}

/// <summary>The steps that a restart does not undo.</summary>
internal enum RetirementStep
{
    /// <summary>The identity file records that the member was removed.</summary>
    RecordRemoval,

    /// <summary>The node stops and keeps its files. It does not start again until an operator decides.</summary>
    RecordRefusal,

    /// <summary>The files move to the quarantine, and the node rejoins under a new id.</summary>
    Quarantine,

    /// <summary>The files are deleted, and the node rejoins under a new id.</summary>
    Evict,
}

/// <summary>
/// Identifies a leader that has a quorum now, according to a recent report from it or one of its followers.
/// </summary>
/// <param name="ClusterId">Its cluster.</param>
/// <param name="Term">Its term; zero if the report does not say.</param>
internal readonly record struct LiveQuorum(ulong ClusterId, Term Term)
{
    /// <summary>The quorum that a member reports; null if it has none.</summary>
    public static LiveQuorum? Of(ulong clusterId, HistoryReport history) =>
        history.HasQuorum ? new LiveQuorum(clusterId, history.Term) : null;
}
