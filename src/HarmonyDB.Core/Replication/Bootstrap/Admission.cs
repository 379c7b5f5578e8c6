using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>A member's response to a Hello message: whether the sender belongs to its cluster. Pure.</summary>
internal static class Admission
{
    /// <summary>The response. A configuration that does not list the sender does not admit it.</summary>
    /// <param name="sender">The node that sent the Hello message.</param>
    /// <param name="self">This node.</param>
    /// <param name="configuration">The committed configuration.</param>
    /// <param name="leads">Whether this node leads. A follower may be behind, so it rejects no new node.</param>
    /// <param name="leaderAddress">
    /// Where another member that leads listens; empty if none is known. Only the leader admits a node, whose list may
    /// not name it. The node then asks it directly: a forwarded message could arrive after its directory changed (R9).
    /// </param>
    public static HelloResponse Respond(
        NodeIdentity sender, NodeIdentity self, ClusterConfiguration configuration, bool leads, string leaderAddress)
    {
        if (MemberVersions.Rejection(sender, configuration) is { } tooOld)
        {
            return new HelloResponse(self, null, tooOld) { RequiredVersion = configuration.Version };
        }

        if (!sender.IsBlank)
        {
            return new HelloResponse(self, null, Rejection(sender, self, configuration));
        }

        if (configuration.Find(sender.BirthId) is not null)
        {
            return new HelloResponse(self, configuration, "");
        }

        // A node that replaces a corrupt member needs the configuration to decide whether a quorum is left without it.
        bool replaces = MemberChanges.FindReplaced(sender, configuration) is not null;
        bool isExpected = replaces || configuration.Members.Any(m => !m.IsBound && m.IsAt(sender.RaftAddress));
        string refusal = leads && !isExpected ? Unexpected(sender, configuration) : "";
        return new HelloResponse(self, replaces ? configuration : null, refusal) { LeaderAddress = leaderAddress };
    }

    private static string Rejection(NodeIdentity sender, NodeIdentity self, ClusterConfiguration configuration)
    {
        if (sender.ClusterId != configuration.ClusterId)
        {
            return $"its data directory belongs to cluster {sender.ClusterId:x16}, but {self.Name} belongs to "
                + $"cluster {configuration.ClusterId:x16}; correct its harmony.data-dir or its member list";
        }

        // A lagging member may know a peer only from before the peer's directory was bound.
        var id = new MemberId(sender.MemberId);
        bool isOther = configuration.Find(id) is { IsBound: true } member && member.BirthId != sender.BirthId;
        return configuration.WasRemoved(id) || isOther
            ? $"cluster {configuration.ClusterId:x16} has no member {sender.MemberId:x} with its data directory; it "
                + "was removed or replaced"
            : "";
    }

    private static string Unexpected(NodeIdentity sender, ClusterConfiguration configuration)
    {
        ClusterMember? lost = configuration.Members.FirstOrDefault(m => m.IsAt(sender.RaftAddress));
        string remove = lost is null ? "" : $"harmony member remove {lost.Id}; ";
        return $"its data directory is new to cluster {configuration.ClusterId:x16}, which has no member at "
            + $"{sender.RaftAddress} that is waiting to join; put the lost directory back, or run: {remove}harmony "
            + $"member add {sender.RaftAddress}. An empty directory cannot vote in place of a lost one";
    }
}
