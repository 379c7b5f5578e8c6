using System.Collections.Concurrent;
using HarmonyDB.Client;
using HarmonyDB.Node;
using HarmonyDB.Replication;

namespace HarmonyDB.Testing;

/// <summary>
/// Prevents the elections that a busy machine causes among members in this process. It sees all of them, so it can
/// distinguish a slow leader from one that has stopped or is cut off.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="network">The partitions; null if all members reach each other.</param>
internal sealed class LeaderKeeper(TestNetwork? network = null)
{
    private readonly ConcurrentDictionary<LocalNode, int> _ports = new();

    /// <summary>Whether it prevents elections. A test that asserts their absence turns it off.</summary>
    public bool IsOn { get; set; } = true;

    /// <summary>Adds a member until it stops. A node without data is ignored.</summary>
    /// <param name="database">The member, of any database.</param>
    /// <param name="port">Its port in the network.</param>
    public void Add(IHarmonyDb database, int port = 0)
    {
        if (database is HarmonyDb { LocalNode: var node })
        {
            _ports[node] = port;
            node.IsLeaderKnownAlive = () => IsOn && GroupOf(node).Any(LeadsWithQuorum);
            _ = node.Completion.ContinueWith(stopped => _ports.TryRemove(node, out _), TaskScheduler.Default);
        }
    }

    private bool LeadsWithQuorum(LocalNode node)
    {
        if (node.View is not { IsLeader: true, Configuration: { } configuration })
        {
            return false;
        }

        ulong[] voters = [.. configuration.Members.Where(member => !member.IsLearner).Select(m => m.Id.Value)];
        return 2 * GroupOf(node).Count(other => voters.Contains(other.View.Identity.MemberId)) > voters.Length;
    }

    // The running members that a node reaches, and that are in its term.
    private IEnumerable<LocalNode> GroupOf(LocalNode node)
    {
        ReplicaView own = node.View;
        return from other in _ports
               let view = other.Key.View
               where view.Identity.ClusterId == own.Identity.ClusterId && view.Term == own.Term && !view.IsHeld
                   && other.Key.Incarnation is { OpenFiles: not null, Stopping.IsCancellationRequested: false }
                   && network?.Connects(_ports.GetValueOrDefault(node), other.Value) != false
               select other.Key;
    }
}
