using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>
/// Simulates a cluster with its network, clients and faults on one thread, in simulated time. A seed always gives the
/// same run. After a phase with faults everything is healed, and the cluster must elect a leader, respond to every
/// client and converge. Then the <see cref="RandomOperator"/> works on it.
/// </summary>
internal sealed class ClusterSimulation : IDisposable
{
    private const int ElectionTimeoutsUntilLeader = 10;

    /// <summary>
    /// Without PreVote, a member whose log is too old to win still campaigns, and each time disrupts those that can
    /// win. No bound is guaranteed: where every remaining vote is needed, ten timeouts were too few in about one of
    /// 10,000 seeds.
    /// </summary>
    private const int ElectionTimeoutsWithoutPreVote = 40;

    // Akka.Cluster must first down the addresses of moved members, and admit the nodes that it has downed.
    private const int ElectionTimeoutsInAkkaCluster = 200;
    private const long DiskFileBytesMaximum = 64 << 20;
    private const long SettleTicksMaximum = 30 * TimeSpan.TicksPerSecond;

    private static readonly string[] Zones = ["a", "b", "c"];

    private readonly EventQueue _events = new();
    private readonly Dictionary<string, int> _numbers = new(StringComparer.Ordinal);
    private readonly FaultSchedule _faultSchedule;
    private readonly SimulatedRandom _random;
    private readonly List<SimulatedNode> _nodes = [];
    private readonly List<SimulatedDisk> _images = [];

    /// <summary>Prepares a seed.</summary>
    public ClusterSimulation(SeedSettings settings, Trace trace)
    {
        Settings = settings;
        Trace = trace;
        _random = new SimulatedRandom(settings.Seed);
        Quorums = new Quorums(this);
        Operators = new Operators(this);
        Network = new SimulatedNetwork(this, settings.Network, _random.Fork());
        Production = new Site(this, _random.Fork());
        Streams = settings.HasStreams ? new StreamLoad(new SimulatedRandom(~settings.Seed)) : null;
        _faultSchedule = new FaultSchedule(this, _random.Fork());
        for (int i = 0; i < settings.Nodes + settings.Spares; i++)
        {
            FreeNode();
        }

        foreach (SimulatedNode node in _nodes.Take(settings.Nodes))
        {
            node.Mount(null, NewProfile(Production));
            node.StartIn(_random.Ticks(0, 50));
        }
    }

    /// <summary>The site that the faults strike.</summary>
    public Site Production { get; }

    /// <summary>All histories so far, on all sites.</summary>
    public List<Timeline> Timelines { get; } = [];

    /// <summary>The writes that were given to brokers, in all histories.</summary>
    public WriteAttempts Attempts { get; } = new();

    /// <inheritdoc cref="SeedResult.Delegated"/>
    public int DelegatedCount { get; set; }

    /// <inheritdoc cref="SeedResult.LeaseReads"/>
    public int LeaseReadCount { get; set; }

    /// <summary>The settings of this seed.</summary>
    public SeedSettings Settings { get; }

    /// <summary>The trace of the run.</summary>
    public Trace Trace { get; }

    /// <summary>The invariants that must hold at every step.</summary>
    public ClusterChecks Checks => Production.Timeline.Checks;

    /// <summary>The links.</summary>
    public SimulatedNetwork Network { get; }

    /// <summary>The clients.</summary>
    public ClientLoad Load => Production.Timeline.Load;

    /// <summary>The commands for the event streams; null if there are none, or no more.</summary>
    public StreamLoad? Streams { get; private set; }

    /// <summary>Determines which nodes the cluster can lose.</summary>
    public Quorums Quorums { get; }

    /// <summary>The simulated operators, which change membership and leadership.</summary>
    public Operators Operators { get; }

    /// <summary>The nodes, including those that have not been set up.</summary>
    public IReadOnlyList<SimulatedNode> Nodes => _nodes;

    /// <summary>The nodes of production that have a volume.</summary>
    public IReadOnlyList<SimulatedNode> NodesInUse => Production.Nodes;

    /// <summary>How often each fault was injected.</summary>
    public FaultCounters Faults { get; } = new();

    /// <summary>How many processes ended.</summary>
    public int CrashCount { get; set; }

    /// <summary>Now, in ticks of simulated time.</summary>
    public long Now { get; private set; }

    /// <summary>Whether the run is over, so that nothing new starts.</summary>
    public bool IsOver { get; private set; }

    /// <summary>Whether the faults are over and everything is being healed.</summary>
    public bool IsHealed { get; private set; }

    /// <summary>Whether downed nodes restart by themselves. That ends when an operator takes over.</summary>
    public bool IsSupervised { get; private set; } = true;

    /// <summary>Whether all initial members have joined the cluster.</summary>
    public bool IsBootstrapped => Settings.Akka is null
        ? Nodes.Take(Settings.Nodes).All(n => n.Record.WasBootstrapped)
        : Checks.CommittedLog.Entries.Count > 1;

    /// <summary>How many nodes stopped, or did not start, because their files were corrupt.</summary>
    public int DamageFoundCount { get; set; }

    /// <summary>How often a member has reopened its directory for a repair.</summary>
    public int RepairCount { get; set; }

    /// <summary>
    /// How many data directories were quarantined as corrupt and recreated, to rejoin in place of their old member.
    /// </summary>
    public int RejoinCount { get; set; }

    /// <summary>Reusable buffers of snapshots that are no longer read.</summary>
    public Stack<MemoryStream> SpareStreams { get; private set; } = new();

    /// <summary>An empty disk. In every third seed the nodes run on Windows.</summary>
    public SimulatedDisk NewDisk(SimulatedRandom random) => new(random.NextUInt64(), DiskFileBytesMaximum)
    {
        HasWindowsRules = Settings.Seed % 3 == 2,
        LosesRewrites = true,
    };

    /// <summary>Keeps the disk of an image until the run ends.</summary>
    public SimulatedDisk Keep(SimulatedDisk image)
    {
        _images.Add(image);
        return image;
    }

    /// <summary>A node without a volume, at a new address as long as there are any.</summary>
    public SimulatedNode FreeNode()
    {
        if (_nodes.Count == SimulatedSettings.NodesMaximum)
        {
            return _nodes.First(node => !node.Folder.IsInUse);
        }

        _numbers.Add(SimulatedSettings.AddressOf(_nodes.Count), _nodes.Count);
        _nodes.Add(new SimulatedNode(this, _nodes.Count, _random.Fork()));
        return _nodes[^1];
    }

    /// <summary>The seed's settings for a site's next node, in the zone with the fewest nodes.</summary>
    public NodeProfile NewProfile(Site site) => new(site)
    {
        ExpectedVoters = Settings.Akka?.Voters ?? Settings.Nodes,
        ReplaceAfter = Settings.Akka?.ReplaceAfter ?? default,
        Zone = Settings.Akka is { HasZones: true } ? Zones.MinBy(z => site.Nodes.Count(n => n.Profile.Zone == z))! : "",
    };

    /// <summary>Whether each of two nodes would respond to the other now.</summary>
    public bool AreConnected(SimulatedNode a, SimulatedNode b) =>
        a is { IsUp: true, IsPaused: false } && b is { IsUp: true, IsPaused: false }
        && Network.IsOpen(a.Number, b.Number) && Network.IsOpen(b.Number, a.Number);

    /// <summary>Adds an event.</summary>
    public void Schedule(in SimulatedEvent scheduled) => _events.Add(scheduled);

    /// <summary>The node at an address; -1 for none.</summary>
    public int NumberAt(string address) => _numbers.GetValueOrDefault(address, -1);

    /// <summary>Whether a node believes that it is the leader.</summary>
    public bool IsLeader(int number) => _nodes[number].Raft?.Role == Role.Leader;

    /// <summary>Adds a line to the trace.</summary>
    public void Note(int node, string text)
    {
        if (Trace.IsRecording)
        {
            Trace.Note(Now, node, text);
        }
    }

    /// <summary>Runs the simulation.</summary>
    /// <exception cref="SimulationFailedException">Something was found.</exception>
    public SeedResult Run()
    {
        if (Settings.HasRepairs)
        {
            return RunRepairs();
        }

        Load.Begin(LoadSettings.OperationsPerSecond);
        _faultSchedule.Begin();
        RunUntil(Settings.DurationTicks);
        Heal();
        AwaitLeader();
        AwaitEqualReplicas();
        CheckStreams();
        Operators.CheckAnswers();
        int streamResults = Streams?.Acknowledged.Count ?? 0;

        BeginOperations();
        var randomOperator = new RandomOperator(this, _random.Fork());
        randomOperator.Run();
        Finish();
        return Result() with { StreamResults = streamResults, Procedures = randomOperator.Completed };
    }

    /// <summary>Leaves the nodes to an operator, under a light load and with few lost messages.</summary>
    public void BeginOperations()
    {
        IsHealed = true;
        IsSupervised = false;
        Streams = null;
        Network.ResumeMildly();
        Load.Begin(LoadSettings.QuietOperationsPerSecond);
    }

    /// <summary>Waits until the members are equal, and checks all histories and stores.</summary>
    /// <exception cref="SimulationFailedException">Something was found.</exception>
    public void Finish()
    {
        Network.Heal();
        AwaitEqualReplicas();
        Timelines.ForEach(timeline => HistoryChecks.Check(timeline.Load.History, timeline.Log, Attempts));
        CheckStores();
    }

    /// <summary>The state of each node and the leader's members, for a failure's message.</summary>
    public string States() => string.Concat(_nodes.Where(n => n.Folder.IsInUse).Select(n => $"\n  {Describe(n)}"))
        + $"\n  members: {Production.Leader?.Raft!.Configuration}";

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (SimulatedNode node in Nodes)
        {
            node.Dispose();
        }

        _images.ForEach(image => image.Dispose());
    }

    /// <summary>Continues the simulation.</summary>
    /// <param name="end">The latest time to run to.</param>
    /// <param name="condition">The condition to wait for; it is checked after each event.</param>
    /// <returns>Whether the condition was met.</returns>
    internal bool RunUntil(long end, Func<bool>? condition = null)
    {
        while (_events.NextTime <= end && _events.TryTake(out SimulatedEvent next))
        {
            Now = next.Time;
            Trace.Add(Now, next.Kind, next.Node, next.Argument);
            Happen(next);
            if (condition is not null && condition())
            {
                return true;
            }
        }

        Now = end;
        return false;
    }

    private SeedResult RunRepairs()
    {
        BeginOperations();
        var rounds = new RepairRound(new Orchestrator(this, _random.Fork()), _random.Fork());
        rounds.Age();
        rounds.RunRandom();
        rounds.RunRandom();
        Finish();
        return Result();
    }

    private SeedResult Result() => new(
        Now, Timelines.Sum(t => t.Load.History.Count), Timelines.Sum(t => t.Load.DoneCount),
        Timelines.Sum(t => t.Checks.ElectionCount), CrashCount, Network.Sent,
        Timelines.Sum(t => t.Checks.StepCount), Timelines.Sum(t => t.Checks.StateCount), Trace.Hash, Faults)
    {
        DamageFound = DamageFoundCount,
        Repairs = RepairCount,
        Rejoins = RejoinCount,
        Delegated = DelegatedCount,
        LeaseReads = LeaseReadCount,
        Refused = Attempts.RefusedCount,
        StreamResults = 0,
        Procedures = [],
    };

    private void Happen(in SimulatedEvent next)
    {
        if (next.Node >= 0)
        {
            _nodes[next.Node].Handle(next);
        }
        else if (next.Kind is EventKind.NextFault or EventKind.FaultStep)
        {
            _faultSchedule.Handle(next);
        }
        else
        {
            ((ClientLoad)next.Payload!).Handle(next);
        }
    }

    private void Heal()
    {
        Note(-1, "The faults end.");
        IsHealed = true;
        _faultSchedule.End();
        Network.Heal();
        foreach (SimulatedNode node in Nodes)
        {
            node.Speed.Reset();
            node.ClearPowerCut();
            node.Clock.SetRate(Now, 1000);
            node.ClockChanged();
            node.Wake();
            bool asks = node.Folder.IsBlank && (node.Folder.Joins || node.Folder.Replaces != 0);
            if (node.IsUp && (asks || node.Disk.IsDamaged))
            {
                // The peers that it was configured to contact may no longer be members, and corruption must be detected
                // now.
                node.Crash(CrashKind.ProcessKilled);
            }

            if (!node.IsUp)
            {
                node.StartIn(0);
            }
        }
    }

    // D2: a leader that can commit must emerge within ten election timeouts after all faults are healed.
    // It may also have to wait for earlier read leases, and for a flush that has stalled (ElectionPace).
    private void AwaitLeader()
    {
        int count = Settings.Akka is not null ? ElectionTimeoutsInAkkaCluster
            : Settings.Raft.PreVote ? ElectionTimeoutsUntilLeader
            : ElectionTimeoutsWithoutPreVote;
        TimeSpan leases = Settings.HasReadLeases ? Settings.LongestReadLeases.Wait : TimeSpan.Zero;
        long start = Math.Max(Now, Nodes.Max(node => node.Speed.DelaysElectionUntil));
        if (!RunUntil(
            start + leases.Ticks + (count * Settings.Raft.ElectionTimeoutMaximum.Ticks),
            () => Nodes.Any(n => n.Raft is { Role: Role.Leader } raft && raft.Log.Matches(raft.Commit, raft.Term))))
        {
            throw new SimulationFailedException(
                $"No leader {count} election timeouts after the faults ended: {States()}.");
        }
    }

    private void AwaitEqualReplicas()
    {
        Load.Stop();
        for (int key = 0; key < Settings.Load.Keys; key++)
        {
            Load.Submit(OperationKind.Get, key, NodesInUse[key % NodesInUse.Count].Number, long.MaxValue);
        }

        // A broker responds at its deadline in any case. So a write must also succeed, and each replica must respond.
        ClientOperation write = Load.Submit(OperationKind.Swap, 0, 0, long.MaxValue);
        for (long end = Now + (SettleTicksMaximum * (Settings.Akka is null ? 1 : 2));
            Load.PendingCount > 0 || write.Outcome != OperationOutcome.Done || NodesInUse.Any(n => n.OwesResponse)
                || !AreEqual() || !HasAkkaConverged();
            RunUntil(Now + (10 * TimeSpan.TicksPerMillisecond)))
        {
            if (write.Outcome == OperationOutcome.Unknown)
            {
                write = Load.Submit(OperationKind.Swap, 0, -1, long.MaxValue);
            }

            if (Now >= end)
            {
                throw new SimulationFailedException(
                    $"{Load.PendingCount} operations wait and the replicas are not equal long after the faults ended: "
                    + States());
            }
        }
    }

    private static string Describe(SimulatedNode node) => $"n{node.Number + 1}{node.Profile.Zone} "
        + (node.Raft is { } r
            ? $"member {r.Id} {r.Role} {r.Term} last {r.LastIndex} commit {r.Commit} applied {r.Applied}"
            : node.IsUp ? "blank" : $"down. {node.StopReason}")
        + (node.OwesResponse ? ", owes a response" : "")
        + (node.Replica?.View.Damage is { } damage ? $", log from {node.Raft!.FirstIndex}. {damage}" : "")
        + (node.Akka is { } akka ? $", sees {akka.View.Count} nodes, {node.Health.Level}. {node.Health.Text}" : "");

    private bool HasAkkaConverged() => Settings.Akka is null || NodesInUse.All(node =>
        node is { IsLeaving: false, Checks: not null, Disk.IsDamaged: false }
        && node.Akka?.View.Count == NodesInUse.Count
        && node.Akka.View.All(member => member is { Status: ClusterNodeStatus.Up, IsReachable: true }));

    // Whether every member that has its data directory has joined, caught up and been promoted as intended.
    private bool AreEqual()
    {
        if (Production.Leader is not { } leader || leader.Raft!.ConfigurationIndex > leader.Raft.Commit
            || leader.Raft.Configuration.IsJoint)
        {
            return false;
        }

        ClusterConfiguration members = leader.Replica!.View.Configuration!;
        foreach (ClusterMember member in members.Members)
        {
            if (Quorums.HolderOf(member) is { } node)
            {
                if (member.WantsVote || node.Disk.IsDamaged || node.Raft?.Applied != leader.Raft.LastIndex)
                {
                    return false;
                }
            }
            else if (NodesInUse.Any(n => n.Folder.IsBlank && n.Folder.Replaces == member.Id.Value))
            {
                return false;
            }
            else if (!member.IsBound && Nodes[NumberAt(member.RaftAddress)].Folder is { Joins: true, IsBlank: true })
            {
                return false;
            }
        }

        return true;
    }

    private void CheckStores()
    {
        IsOver = true;
        ulong? hash = null;
        foreach (SimulatedNode node in Production.Leader!.View.Configuration!.Members.Select(Quorums.HolderOf)
            .OfType<SimulatedNode>()
            .ToArray())
        {
            ClusterChecks.WholeStore(node, node.Files!);
            hash ??= node.Files!.Keyspace.StateHash.Value;
            if (node.Files!.Keyspace.StateHash.Value != hash)
            {
                throw new SimulationFailedException(
                    $"The state of n{node.Number + 1} is not that of the others in the end.");
            }

            node.StopAndReopen();
        }
    }

    private void CheckStreams()
    {
        if (Streams is null)
        {
            return;
        }

        new AgreedStreams(Checks.CommittedLog.Entries, Attempts).CheckResults(Streams);
        foreach (var nodes in Nodes.Where(n => n.Files is not null && !n.Disk.IsDamaged)
            .GroupBy(n => n.Files!.Keyspace.AppliedIndex))
        {
            var agreed = new AgreedStreams(Checks.CommittedLog.Entries.Take((int)nodes.Key), Attempts);
            foreach (SimulatedNode node in nodes)
            {
                using ReadTransaction read = node.Files!.Store.BeginRead();
                agreed.CheckQueries(node, read);
            }
        }
    }
}
