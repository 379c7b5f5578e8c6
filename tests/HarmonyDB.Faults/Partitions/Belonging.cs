using System.Globalization;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Partitions;

/// <summary>
/// What a node says it belongs to. No cut of the network may change that, whatever a side of it sees of the other: not
/// found a second cluster, and not shrink the one there is.
/// </summary>
internal static class Belonging
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    /// <summary>The cluster and its members, as a node has them without asking any other.</summary>
    public static async Task<string> OfAsync(NodeProcess node, CancellationToken cancellationToken)
    {
        using var client = ClusterProcesses.Client(Timeout, node);
        var answer = await client.MemberListAsync(new MemberListRequest(), cancellationToken);
        var members = answer.Members.OrderBy(m => m.ID)
            .Select(m => $"{m.ID}{(m.IsLearner ? " (learner)" : "")} at {string.Join(", ", m.PeerURLs)}");
        return string.Create(
            CultureInfo.InvariantCulture, $"cluster {answer.Header.ClusterId:x} of {string.Join("; ", members)}");
    }
}
