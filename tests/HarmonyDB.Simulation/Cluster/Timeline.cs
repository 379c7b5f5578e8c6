using HarmonyDB.Raft;

namespace HarmonyDB.Simulation;

/// <summary>
/// One history of one database, with its checks and clients. A restore, a clone for staging and a reverted majority
/// each begin another, which shares only a prefix with its source.
/// </summary>
internal sealed class Timeline
{
    /// <summary>Creates one whose clients have not begun.</summary>
    /// <param name="simulation">The run.</param>
    /// <param name="site">Where its clients send their requests.</param>
    /// <param name="inherited">The entries that it starts with.</param>
    /// <param name="random">For its clients.</param>
    public Timeline(ClusterSimulation simulation, Site site, IEnumerable<Entry> inherited, SimulatedRandom random)
    {
        Checks = new ClusterChecks(simulation, new CommittedLog(inherited));
        Load = new ClientLoad(simulation, site, simulation.Timelines.Count, random);
        simulation.Timelines.Add(this);
    }

    /// <summary>
    /// In an Akka.Cluster, the cluster id of its first leader; 0 before. A founder can crash before it tells any node
    /// of its bootstrap. The others then make their own, and its volume is a stray one.
    /// </summary>
    public ulong ClusterId { get; set; }

    public ClusterChecks Checks { get; }

    public ClientLoad Load { get; }

    public CommittedLog Log => Checks.CommittedLog;
}
