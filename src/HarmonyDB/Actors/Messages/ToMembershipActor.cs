using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Actors;

/// <summary>
/// To MembershipActor, and from there to RaftActor: change the members. The response is a <see cref="ChangeResponse"/>.
/// </summary>
internal sealed record SubmitChange(MemberChange Change, TimeSpan Timeout) : ILocalMessage;

/// <summary>
/// To MembershipActor: transfer leadership, to any voter if the target is none. The response is a
/// <see cref="ChangeResponse"/>.
/// </summary>
internal sealed record SubmitTransfer(MemberId Target, TimeSpan Timeout) : ILocalMessage;

/// <summary>The outcome of a membership change or leadership transfer.</summary>
internal sealed record ChangeResponse(ChangeOutcome Outcome, MemberId Member, ClusterConfiguration? Configuration)
    : ILocalMessage;
