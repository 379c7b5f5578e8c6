using HarmonyDB.Raft;

namespace HarmonyDB.Messages;

/// <summary>A membership change. The set is closed: <c>PeerSerializer</c> knows each kind.</summary>
internal abstract record MemberChange;

/// <summary>A new member, first as a learner.</summary>
/// <param name="RaftAddress">
/// Where its remoting will listen. The first uninitialized directory at that address is bound to the member.
/// </param>
/// <param name="IsLearner">Whether it stays a learner; otherwise the leader promotes it once it has caught up.</param>
/// <param name="UrlScheme">The scheme of its peer URL; empty for none.</param>
internal sealed record AddMember(string RaftAddress, bool IsLearner, string UrlScheme = "") : MemberChange;

/// <summary>A learner that has caught up becomes a voter.</summary>
internal sealed record PromoteMember(MemberId Member) : MemberChange;

/// <summary>
/// Promotes a learner that has caught up and removes a member, in one change, so that the number of voters never
/// differs.
/// </summary>
/// <param name="Member">The member that leaves.</param>
/// <param name="Successor">The learner.</param>
internal sealed record ReplaceMember(MemberId Member, MemberId Successor) : MemberChange;

/// <summary>Removes a member permanently. Its id is never reused.</summary>
internal sealed record RemoveMember(MemberId Member) : MemberChange;

/// <summary>A member moves to another address.</summary>
internal sealed record UpdateMember(MemberId Member, string RaftAddress, string UrlScheme = "") : MemberChange;

/// <summary>The cluster version rises to the newest that all members support, even if a member holds it back.</summary>
internal sealed record FinalizeUpgrade : MemberChange;

/// <summary>The leader transfers leadership to a voter, or to the most up-to-date one if none is named.</summary>
internal sealed record TransferLeadership(MemberId Member) : MemberChange;

/// <summary>
/// The outcome of a membership change or leadership transfer. The numbers are sent to peers and must never change.
/// </summary>
internal enum ChangeOutcome
{
    /// <summary>The change is committed, or leadership was transferred.</summary>
    Done = 0,

    /// <summary>This node does not lead. Nothing happened, and the request may be sent elsewhere.</summary>
    NotTaken = 1,

    /// <summary>Accepted, but leadership was then lost. The change may or may not be committed.</summary>
    Unknown = 2,

    /// <summary>Another change is in progress, or the leader is too new. Nothing happened; retry shortly.</summary>
    Busy = 3,

    /// <summary>There is no such member.</summary>
    NotFound = 4,

    /// <summary>Another member has this address.</summary>
    AddressTaken = 5,

    /// <summary>Only a learner can be promoted.</summary>
    NotLearner = 6,

    /// <summary>The learner has not caught up yet.</summary>
    NotCaughtUp = 7,

    /// <summary>Too few of the remaining voters are active to form a quorum.</summary>
    TooFewVoters = 8,

    /// <summary>The cluster has as many members as it can have.</summary>
    TooManyMembers = 9,

    /// <summary>The transfer's target is no voter, or did not take over in time.</summary>
    BadTransferTarget = 10,

    /// <summary>Leadership could not be transferred in time; this node still leads.</summary>
    TransferTimedOut = 11,

    /// <summary>A member does not support a newer cluster version, or has not said so lately.</summary>
    MembersTooOld = 12,
}
