using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Raft;

/// <summary>
/// Tracks whether this member, and those that request its vote, belong to the cluster. A removed member that does not
/// know of its removal would disrupt the others forever (Raft dissertation, section 4.2.3; R5).
/// </summary>
internal sealed class Membership(RaftNode node, ConfigurationHistory configurations)
{
    private bool _wasMember;

    /// <summary>Whether this member was removed.</summary>
    public bool IsRemoved { get; private set; }

    /// <summary>
    /// Whether this member may be needed as a candidate: it is a voter, or would be if a change that is not known to be
    /// committed were lost. In that case it may be the only member with the entry that removes its vote, and campaigns
    /// without counting itself (Raft dissertation, section 4.2.2).
    /// </summary>
    public bool MayBeNeededToWin
    {
        get
        {
            var mayBeLost = configurations.CurrentIndex > node.Commit;
            return !IsRemoved
                && (configurations.Current.IsVoter(node.Id)
                    || (mayBeLost
                        && configurations.TryGetAt(configurations.CurrentIndex.Previous, out _, out var earlier)
                        && earlier.IsVoter(node.Id)));
        }
    }

    /// <summary>
    /// Entries up to this index are committed. A configuration without this member means removal only once it is
    /// committed, and only if this member had joined.
    /// </summary>
    public void CommittedTo(LogIndex index)
    {
        if (configurations.TryGetAt(index, out _, out var configuration))
        {
            var isMember = configuration.IsMember(node.Id);
            IsRemoved |= _wasMember && !isMember;
            _wasMember |= isMember;
        }
    }

    /// <summary>
    /// Notifies a candidate that it was removed. The vote is not rejected for that reason: this member's configuration
    /// may be the outdated one (R6), and the receiver can check that.
    /// </summary>
    public void NotifyIfRemoved(MemberId member)
    {
        if (configurations.CurrentIndex > LogIndex.Zero && configurations.CurrentIndex <= node.Commit
            && !configurations.Current.IsMember(member))
        {
            node.Outbox.Send(new MemberRemoved(node.Id, member, node.Term, configurations.CurrentIndex));
        }
    }

    /// <summary>Another member says that this one was removed.</summary>
    /// <returns>
    /// Whether the removal is newly learned. Only a node that was a member before the sender's configuration can have
    /// been removed by it; any other is still joining. A later configuration that lists this member was never
    /// committed.
    /// </returns>
    public bool Learned(MemberRemoved message)
    {
        if (IsRemoved || !configurations.TryFindOldestWith(node.Id, out var index)
            || message.ConfigurationIndex <= index)
        {
            return false;
        }
        IsRemoved = true;
        return true;
    }
}
