using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Replication;

namespace HarmonyDB.Actors;

/// <summary>To LeaseActor: renew a lease, or say what is left of it. Answered with <see cref="LeaseReply"/>.</summary>
internal sealed record AskLease(long Lease, bool Renews, TimeSpan Timeout) : INoSerializationVerificationNeeded;

/// <summary>What the leader said of a lease, or why nobody did.</summary>
internal sealed record LeaseReply(LeaseAnswer Answer, HarmonyException? Failure) : INoSerializationVerificationNeeded;

/// <summary>From RaftActor to LeaseActor: these entries are applied, and leases with them.</summary>
internal sealed record LeasesChanged(IReadOnlyList<AppliedEntry> Entries) : INoSerializationVerificationNeeded;

/// <summary>
/// From MembershipActor to RaftActor, and from there to LeaseActor, which answers with the transfer: replicate what is
/// left of leases, and then hand leadership over.
/// </summary>
internal sealed record PrepareTransfer(ProposeTransfer Transfer) : INoSerializationVerificationNeeded;
