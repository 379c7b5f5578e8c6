using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Node;

/// <summary>Builds a member's <see cref="NodeStatus"/>.</summary>
internal static class StatusReport
{
    /// <exception cref="HarmonyException">The node has stopped, or is reopening its files.</exception>
    public static NodeStatus Of(LocalNode node)
    {
        node.ThrowIfStopped();
        NodeIncarnation incarnation = node.Incarnation;
        ReplicaView view = node.View;
        StoreStatistics statistics;
        try
        {
            statistics = incarnation.Files.ReadStatistics();
        }
        catch (ObjectDisposedException e)
        {
            throw incarnation.EndedError(e);
        }

        return new NodeStatus
        {
            Header = node.Header(incarnation.Files.Keyspace.Revision),
            Name = node.Settings.Name,
            Role = view.Role?.ToString() ?? "Blank",
            Leader = view.Leader.Value,
            RaftIndex = view.LastIndex.Value,
            CommitIndex = view.Commit.Value,
            AppliedIndex = incarnation.Files.Keyspace.AppliedIndex,
            ClusterVersion = incarnation.Files.Keyspace.ClusterVersion,
            SupportedClusterVersion = ClusterVersion.Newest,
            IsDiskFull = view.IsDiskFull,
            MemberProgress = view.Progress,
            Alarms = AlarmAdministration.KnownTo(incarnation, view),
            Damage = view.Damage,
            MirrorFeeds = node.Feeds.Count,
            MirrorBytesSent = node.Feeds.SentBytes,
            StoreBytes = statistics.FileBytes,
            StoreBytesInUse = (statistics.PageCount - statistics.FreePageCount) * statistics.PageSizeBytes,
            Members = view.Configuration is null ? []
                : [.. view.Configuration.Members.Select(member => MemberAdministration.ToMember(member, view))],
        };
    }
}
