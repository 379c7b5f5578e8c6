using HarmonyDB.Raft;

namespace HarmonyDB.Simulation;

/// <summary>Production or staging: the nodes that share seed nodes and clients. One history serves there.</summary>
internal sealed class Site
{
    private readonly ClusterSimulation _simulation;
    private readonly SimulatedRandom _random;

    /// <summary>Creates one without nodes, for a database that has yet to be bootstrapped.</summary>
    public Site(ClusterSimulation simulation, SimulatedRandom random)
    {
        _simulation = simulation;
        _random = random;
        Cluster = new AkkaClusterModel(simulation);
        Timeline = new Timeline(simulation, this, [], random);
    }

    public AkkaClusterModel Cluster { get; }

    /// <summary>The nodes that have a volume, whether they run or not.</summary>
    public List<SimulatedNode> Nodes { get; } = [];

    /// <summary>The history that serves, or that served last.</summary>
    public Timeline Timeline { get; private set; }

    /// <summary>Whether no history serves, so that the next leader's will.</summary>
    public bool IsUndecided { get; private set; }

    /// <summary>The leader of the highest term; null if no node leads.</summary>
    public SimulatedNode? Leader
    {
        get
        {
            SimulatedNode? leader = null;
            foreach (SimulatedNode node in Nodes)
            {
                leader = node.Raft is { Role: Role.Leader } raft && !(leader?.Raft!.Term >= raft.Term) ? node : leader;
            }

            return leader;
        }
    }

    /// <summary>The operator gives up the history: its clients leave.</summary>
    public void EndTimeline()
    {
        Timeline.Load.End();
        IsUndecided = true;
    }

    /// <summary>Begins a history with these entries, and its clients.</summary>
    public void BeginTimeline(IEnumerable<Entry> inherited)
    {
        EndTimeline();
        IsUndecided = false;
        Timeline = new Timeline(_simulation, this, inherited, _random);
        Timeline.Load.Begin(LoadSettings.QuietOperationsPerSecond);
    }
}
