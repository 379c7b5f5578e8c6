using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Replication;

namespace HarmonyDB.Actors;

/// <summary>
/// To LeaseActor: renew a lease, or report its remaining time. The response is a <see cref="LeaseReply"/>.
/// </summary>
internal sealed record AskLease(long Lease, bool Renews, TimeSpan Timeout) : ILocalMessage;

/// <summary>The leader's response about a lease, or why there is none.</summary>
internal sealed record LeaseReply(LeaseResponse Answer, HarmonyException? Failure) : ILocalMessage;

/// <summary>From RaftActor to LeaseActor: applied entries that changed leases.</summary>
internal sealed record LeasesChanged(IReadOnlyList<AppliedEntry> Entries) : ILocalMessage;

/// <summary>
/// From MembershipActor through RaftActor to LeaseActor: replicate the leases' remaining times before leadership is
/// transferred. LeaseActor responds with the transfer.
/// </summary>
internal sealed record PrepareTransfer(ProposeTransfer Transfer) : ILocalMessage;
