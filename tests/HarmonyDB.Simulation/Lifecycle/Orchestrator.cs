using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Simulation;

/// <summary>
/// The steps of which an operator's procedures consist. Those that wait run the simulation, and probe all nodes.
/// </summary>
internal sealed class Orchestrator(ClusterSimulation simulation, SimulatedRandom random)
{
    private const long StepTicks = 50 * TimeSpan.TicksPerMillisecond;
    private const int StepsPerProbe = 8;

    private int _steps;

    public ClusterSimulation Simulation => simulation;

    public Site Production => simulation.Production;

    /// <summary>The running nodes of production.</summary>
    public SimulatedNode[] Running => [.. Production.Nodes.Where(node => node.IsUp)];

    /// <summary>The leader of production, once there is one.</summary>
    public SimulatedNode Leader
    {
        get
        {
            Await("a leader", () => Production.Leader is not null);
            return Production.Leader!;
        }
    }

    /// <summary>The voters in the leader's configuration.</summary>
    public ClusterMember[] Voters => [.. Leader.View.Configuration!.Members.Where(member => !member.IsLearner)];

    /// <summary>The running voters other than the leader.</summary>
    public SimulatedNode[] Followers =>
        [.. Voters.Select(simulation.Quorums.HolderOf).OfType<SimulatedNode>().Where(n => n.IsUp && n != Leader)];

    /// <summary>Starts a node: by default in production, with an empty volume, at a new address.</summary>
    public SimulatedNode Start(VolumeImage? volume = null, SimulatedNode? at = null, NodeProfile? profile = null)
    {
        SimulatedNode node = at ?? simulation.FreeNode();
        node.Mount(volume, profile ?? simulation.NewProfile(Production));
        node.Start();
        return node;
    }

    /// <summary>Starts nodes with empty volumes, and waits until they serve a new database.</summary>
    public SimulatedNode[] Bootstrap(int count, NodeProfile? profile = null)
    {
        (profile?.Site ?? Production).BeginTimeline([]);
        SimulatedNode[] nodes = [.. Enumerable.Range(0, count).Select(_ => Start(profile: profile))];
        AwaitReads(nodes);
        Run(seconds: 1);
        return nodes;
    }

    /// <summary>Stops nodes gracefully, all at once. They keep their volumes.</summary>
    public void Stop(params SimulatedNode[] nodes)
    {
        Array.ForEach(nodes, node => node.Leave());
        Await("a graceful stop", () => !nodes.Any(node => node.IsUp));
    }

    /// <summary>Ends processes, by a signal or a power cut. They keep their volumes.</summary>
    public void Kill(params SimulatedNode[] nodes)
    {
        foreach (SimulatedNode node in nodes.Where(node => node.IsUp))
        {
            simulation.Note(node.Number, "is killed");
            node.Crash(random.Chance(500) ? CrashKind.ProcessKilled : CrashKind.PowerLost);
        }
    }

    /// <summary>Makes a volume from a backup of a running node.</summary>
    public VolumeImage Restore(SimulatedNode source) => VolumeImage.Restore(simulation, source, random);

    /// <summary>Creates another site, where the first leader's history will serve.</summary>
    public Site NewSite()
    {
        var site = new Site(simulation, random.Fork());
        site.EndTimeline();
        return site;
    }

    public void Run(double seconds) => RunUntil(() => false, seconds);

    /// <summary>Runs until a condition holds, and returns whether it did in time.</summary>
    public bool RunUntil(Func<bool> condition, double seconds)
    {
        long end = simulation.Now + TimeSpan.FromSeconds(seconds).Ticks;
        while (!condition())
        {
            if (simulation.Now >= end)
            {
                return false;
            }

            foreach (SimulatedNode node in ++_steps % StepsPerProbe == 0 ? simulation.Nodes : [])
            {
                node.Probe();
            }

            simulation.RunUntil(simulation.Now + StepTicks);
        }

        return true;
    }

    /// <exception cref="SimulationFailedException">The condition did not hold in time.</exception>
    public void Await(string what, Func<bool> condition, int seconds = 60) =>
        Require(RunUntil(condition, seconds), $"Waited {seconds} s for {what}");

    public void AwaitReady(params SimulatedNode[] nodes) => Await("readiness", () => nodes.All(node => node.IsReady));

    public void AwaitReads(params SimulatedNode[] nodes) =>
        Await("reads", () => nodes.All(node => node.CanRead && node.IsReady));

    /// <summary>Waits until production has acknowledged a write that begins from now on.</summary>
    public void AwaitWrite(int seconds = 10)
    {
        long now = simulation.Now;
        Await("a write", () => Production.Timeline.Load.LastWriteBegin > now, seconds);
    }

    /// <summary>Waits until Akka.Cluster has no unreachable member on any running node of production.</summary>
    public void AwaitDowning()
    {
        Run(seconds: 5);
        Await("the resolver", () => Running.All(node => node.Akka!.View.All(member => member.IsReachable)));
        Run(seconds: 2);
    }

    /// <summary>Waits until all nodes of production serve, and as many vote as are expected to.</summary>
    public void AwaitVoters() => Await("all voters", () =>
        Production.Nodes.TrueForAll(node => node.CanRead && node.IsReady)
        && Production.Leader is { Raft: { Configuration.IsJoint: false } raft } leader
        && raft.ConfigurationIndex <= raft.Commit
        && Voters.Length == leader.Profile.ExpectedVoters
        && Voters.All(voter => simulation.Quorums.HolderOf(voter)?.Address == voter.RaftAddress));

    /// <summary>Waits until all nodes of production are Healthy.</summary>
    public void AwaitHealth() => Await(
        "health", () => Production.Nodes.TrueForAll(n => n.IsUp && n.Health.Level == HealthLevel.Healthy), seconds: 90);

    /// <exception cref="SimulationFailedException">It does not hold.</exception>
    public void Require(bool holds, string problem)
    {
        if (!holds)
        {
            throw new SimulationFailedException($"{problem}: {simulation.States()}");
        }
    }
}
