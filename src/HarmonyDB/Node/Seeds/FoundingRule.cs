namespace HarmonyDB.Node;

/// <summary>What the first seed node knows of another node that may be in an Akka.Cluster.</summary>
internal enum ContactState
{
    /// <summary>It has neither responded nor been probed.</summary>
    Unknown,

    /// <summary>It has responded that it is in no cluster.</summary>
    HasNoCluster,

    /// <summary>Its name does not exist, or its port is closed.</summary>
    NotRunning,

    /// <summary>Its port is open, but no response arrives. Its DNS may still have this node's old address.</summary>
    Silent,

    /// <summary>Its host cannot be reached.</summary>
    Unreachable,

    /// <summary>It is this node under another name.</summary>
    Self,
}

/// <summary>Decides whether the first seed node may found an Akka.Cluster. Pure.</summary>
internal static class FoundingRule
{
    /// <summary>How long a silent node delays a start. Twice the time for which Kubernetes caches a name.</summary>
    public static readonly TimeSpan SilenceLimit = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether a majority of the voters is known to be in no Akka.Cluster. This node may then found one, whatever the
    /// other nodes do.
    /// </summary>
    /// <remarks>Even a sole voter needs one response, since without any it may just be partitioned.</remarks>
    /// <param name="contacts">The states of the other seed nodes and members.</param>
    /// <param name="voters">The states of all voters, with <see cref="ContactState.Self"/> for this node.</param>
    public static bool HasMajority(IReadOnlyCollection<ContactState> contacts, IReadOnlyList<ContactState> voters)
    {
        int self = voters.Contains(ContactState.Self) ? 1 : 0;
        int inNone = self + voters.Count(state => state == ContactState.HasNoCluster);
        return contacts.Contains(ContactState.HasNoCluster)
            && 2 * inNone > self + voters.Count(state => state != ContactState.Self);
    }

    /// <summary>
    /// Whether this node may found an Akka.Cluster without such a majority, because no other node seems to be in one.
    /// </summary>
    /// <param name="contacts">The states of the other seed nodes and members.</param>
    /// <param name="hasOtherVoters">Whether the node's directory names another voter.</param>
    /// <param name="waited">The time since the start, or since a node was last known to be in a cluster.</param>
    /// <param name="isOnlySeed">Whether the other nodes can join through this one alone.</param>
    public static bool MayFound(
        IReadOnlyCollection<ContactState> contacts, bool hasOtherVoters, TimeSpan waited, bool isOnlySeed)
    {
        // Until a node responds, this one may be cut off. Waiting costs little, since it has no quorum either. But
        // members that have moved wait for an only seed node, which knows only their old addresses.
        bool mayBeCutOff = hasOtherVoters && !contacts.Contains(ContactState.HasNoCluster)
            && !(isOnlySeed && waited >= SilenceLimit);
        return contacts.All(state => state switch
        {
            ContactState.Unknown => false,
            ContactState.Silent => !mayBeCutOff && waited >= SilenceLimit,
            ContactState.Unreachable => !mayBeCutOff,
            _ => true,
        });
    }
}
