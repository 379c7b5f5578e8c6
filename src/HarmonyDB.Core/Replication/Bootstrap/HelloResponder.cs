using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Responds to Hello messages. If the sender is uninitialized and a member was added for it, or it replaces a corrupt
/// member, a leader first proposes that change. Pure.
/// </summary>
/// <param name="parts">The replica's parts.</param>
/// <param name="membership">Says why this node, while uninitialized, will not bootstrap with the sender.</param>
/// <param name="configuration">Returns the configuration in force, which a proposal changes at once.</param>
/// <param name="frame">Wraps a Raft message for sending.</param>
internal sealed class HelloResponder(
    MembershipParts parts,
    IMembershipMode membership,
    Func<ClusterConfiguration?> configuration,
    Func<RaftMessage, PeerFrame> frame)
{
    private ClusterConfiguration? Configuration => configuration();

    /// <summary>
    /// Responds, unless the configuration is uncommitted. The Raft node is null while this replica is uninitialized.
    /// </summary>
    public void Respond(Hello hello, NodeIdentity self, RaftNode? node, TimeSpan now)
    {
        // Send only a committed configuration: an uncommitted member id may be reassigned to another directory.
        if (node is not null && (Configuration is null || node.ConfigurationIndex > node.Commit))
        {
            return;
        }

        if (node is not null
            && hello.Sender.IsBlank
            && Configuration!.Find(hello.Sender.BirthId) is null
            && hello.Sender.SupportedVersion >= Configuration.Version)
        {
            MemberChanges.Bind(hello.Sender, node, Configuration);
            parts.Changes.Replace(hello.Sender, node, Configuration, now);
            if (node.ConfigurationIndex > node.Commit)
            {
                // The change was just proposed, and must not be sent before it is committed either.
                return;
            }
        }

        var sender = new MemberId(hello.Sender.MemberId);
        if (node is not null && hello.Sender.ClusterId == self.ClusterId
            && !node.Configuration.IsMember(sender))
        {
            // Notify it as a removed candidate is notified (R5).
            var removed = new MemberRemoved(node.Id, sender, node.Term, node.ConfigurationIndex);
            parts.Emit(new SendEffect(hello.Sender.RaftAddress, frame(removed)));
        }

        HelloResponse response = node is null
            ? new HelloResponse(self, null, membership.Objection(hello, self))
            : Admission.Respond(hello.Sender, self, Configuration!, node.Role == Role.Leader, OtherLeader(node));
        parts.Emit(new SendEffect(hello.Sender.RaftAddress, response with
        {
            ConfigurationIndex = node?.ConfigurationIndex ?? default,
            Settings = parts.Settings.Own,
            GreetedBirthId = hello.Sender.BirthId,
            GreetedMemberId = hello.Sender.MemberId,
        }));
    }

    private string OtherLeader(RaftNode node) =>
        node.Role != Role.Leader ? Configuration?.Find(node.Leader)?.RaftAddress ?? "" : "";
}
