using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Simulation;

/// <summary>
/// Faults that last until the database or the resolver acts. Each begins and ends with all voters of production
/// running. No node is restarted before the rest has shown that it serves.
/// </summary>
internal sealed class Outages(Orchestrator world, SimulatedRandom random)
{
    private SimulatedNetwork Network => world.Simulation.Network;

    /// <summary>A follower has no room for a snapshot beside its store, and the others have a quorum.</summary>
    public void FullFollower()
    {
        SimulatedNode full = LeaveBehindOnFullDisk();
        full.Start();
        world.RunUntil(() => full.CanRead, seconds: 30);
        world.AwaitWrite();
        AddSpace(full);
    }

    /// <summary>The same, while the leader needs that follower for its quorum.</summary>
    public void FullFollowerInQuorum()
    {
        SimulatedNode full = LeaveBehindOnFullDisk();
        full.Start();
        world.Run(seconds: 4);
        SimulatedNode[] crashed = [.. world.Followers.Where(node => node != full).Take((world.Voters.Length - 1) / 2)];
        world.Kill(crashed);
        world.Run(seconds: 25);
        AddSpace(full);
        Recover(crashed);
    }

    /// <summary>A follower crashes while a new node, at the lowest free address, still waits for its data.</summary>
    public void CrashWhileNewcomerCopies()
    {
        SimulatedNode newcomer = world.Start(at: world.Simulation.Nodes.FirstOrDefault(node => !node.Folder.IsInUse));
        Network.Delivers = (_, to, message) =>
            to != newcomer || message is not (SnapshotChunk or PeerFrame { Message: AppendEntries });
        world.Await("the new node to be admitted", () => !newcomer.Folder.IsBlank);
        world.Run(seconds: 1);
        Crash(random.Pick(world.Followers));
    }

    /// <summary>Two followers cannot reach each other.</summary>
    public void BrokenLink()
    {
        SimulatedNode[] followers = world.Followers;
        random.Shuffle(followers);
        Cut([(followers[0], followers[1])]);
    }

    /// <summary>Random links break, but not those between the leader and a majority.</summary>
    public void PartialPartition()
    {
        SimulatedNode[] quorum = RandomQuorum([world.Leader]);
        Cut([.. Links().Where(link => !(quorum.Contains(link.A) && quorum.Contains(link.B)) && random.Chance(400))]);
    }

    /// <summary>A bare majority of the voters is cut off from all other nodes, which may be more.</summary>
    public void Partition()
    {
        SimulatedNode[] quorum = RandomQuorum([]);
        Cut([.. Links().Where(link => quorum.Contains(link.A) != quorum.Contains(link.B))]);
    }

    /// <summary>A voter restarts gracefully. Later the zone with the most voters fails.</summary>
    public void ZoneOutage()
    {
        while (!CanSpread())
        {
            world.AwaitReads(world.Start());
        }

        SimulatedNode restarted = VotersByZone().MinBy(zone => InZone(zone.Key).Length)!.First();
        world.Stop(restarted);
        restarted.Start();
        world.AwaitVoters();
        world.Await(
            "the voters to be spread over the zones (rule 3)",
            () => VotersByZone().All(zone => 2 * zone.Count() < world.Voters.Length));
        world.AwaitVoters();
        Crash(InZone(VotersByZone().MaxBy(zone => zone.Count())!.Key));

        bool CanSpread() => world.Voters.Length <= world.Running
            .CountBy(node => node.Profile.Zone).Sum(zone => Math.Min(zone.Value, world.Voters.Length / 2));
    }

    private SimulatedNode[] InZone(string zone) => Array.FindAll(world.Running, node => node.Profile.Zone == zone);

    private IEnumerable<IGrouping<string, SimulatedNode>> VotersByZone() =>
        world.Voters.Select(voter => world.Simulation.Quorums.HolderOf(voter)!).GroupBy(node => node.Profile.Zone);

    private SimulatedNode[] RandomQuorum(SimulatedNode[] with) =>
    [
        .. with.Union(world.Followers.Append(world.Leader).OrderBy(_ => random.NextUInt64()))
            .Take((world.Voters.Length / 2) + 1),
    ];

    private IEnumerable<(SimulatedNode A, SimulatedNode B)> Links() =>
        from a in world.Running from b in world.Running where a.Number < b.Number select (a, b);

    private void Cut((SimulatedNode A, SimulatedNode B)[] links)
    {
        foreach ((SimulatedNode a, SimulatedNode b) in links)
        {
            world.Simulation.Note(a.Number, $"loses its link to n{b.Number + 1}");
            Network.Cut(a.Number, b.Number, FaultKind.PartialGraph);
            Network.Cut(b.Number, a.Number, FaultKind.PartialGraph);
        }

        world.AwaitDowning();
        world.Require(
            world.Running is [_, ..] running && running.All(node => node.Akka!.View.Count == running.Length),
            "The resolver has not left exactly one Akka.Cluster (rule 3)");
        world.AwaitWrite();
        foreach ((SimulatedNode a, SimulatedNode b) in links)
        {
            Network.Mend(a.Number, b.Number);
            Network.Mend(b.Number, a.Number);
        }

        Recover([.. world.Production.Nodes]);
    }

    private void Crash(params SimulatedNode[] nodes)
    {
        world.Kill(nodes);
        SimulatedNode[] rest = world.Running;
        world.AwaitDowning();
        world.Require(rest.All(node => node.IsUp), "The resolver has downed a node of the quorum's side (rule 3)");
        Recover(nodes);
    }

    private void Recover(SimulatedNode[] nodes)
    {
        world.AwaitWrite();
        Network.Delivers = null;
        Array.ForEach(nodes, node => node.Start());
        world.AwaitReads(nodes);
    }

    private SimulatedNode LeaveBehindOnFullDisk()
    {
        SimulatedNode node = random.Pick(world.Followers);
        ClientLoad load = world.Production.Timeline.Load;
        load.Begin(LoadSettings.OperationsPerSecond);
        world.Await("a compacted log", () => node.Files!.Log.FirstIndex > 1);
        LogIndex last = node.Raft!.LastIndex;
        world.Kill(node);

        // A snapshot for another member can pin the log. The follower then has no room for the entries instead.
        world.RunUntil(() => world.Leader.Raft!.FirstIndex > last.Next, seconds: 15);
        load.Begin(LoadSettings.QuietOperationsPerSecond);
        node.Disk.Fill(8 << 10);
        return node;
    }

    private void AddSpace(SimulatedNode node)
    {
        node.Disk.Empty();
        world.AwaitReads(node);
    }
}
