using Akka.Actor;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Actors;

/// <summary>
/// To MembershipActor, and from there to RaftActor: change the members. Answered with <see cref="ChangeAnswer"/>.
/// </summary>
internal sealed record SubmitChange(MemberChange Change, TimeSpan Timeout) : INoSerializationVerificationNeeded;

/// <summary>
/// To MembershipActor: hand leadership over, to anyone if the target is none. Answered with <see cref="ChangeAnswer"/>.
/// </summary>
internal sealed record SubmitTransfer(MemberId Target, TimeSpan Timeout) : INoSerializationVerificationNeeded;

/// <summary>What became of a change of members or of leadership.</summary>
internal sealed record ChangeAnswer(ChangeOutcome Outcome, MemberId Member, ClusterConfiguration? Configuration)
    : INoSerializationVerificationNeeded;
