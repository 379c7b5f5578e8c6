using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>
/// Simulates a cluster with its network, clients and faults on one thread, in simulated time. A seed always gives the
/// same run. After a phase with faults everything is healed, and the cluster must elect a leader, respond to every
/// client and converge.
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
    private const long SettleTicksMaximum = 30 * TimeSpan.TicksPerSecond;

    private readonly EventQueue _events = new();
    private readonly Dictionary<string, int> _numbers = new(StringComparer.Ordinal);
    private readonly FaultSchedule _faultSchedule;
    private readonly SimulatedNode[] _nodes;
    private SimulatedNode[] _inUse = [];

    /// <summary>Prepares a seed.</summary>
    public ClusterSimulation(SeedSettings settings, Trace trace)
    {
        Settings = settings;
        Trace = trace;
        var random = new SimulatedRandom(settings.Seed);
        Checks = new ClusterChecks(this);
        Quorums = new Quorums(this);
        Operators = new Operators(this);
        Network = new SimulatedNetwork(this, settings.Network, random.Fork(), settings.Nodes + settings.Spares);
        Load = new ClientLoad(this, random.Fork());
        Streams = settings.HasStreams ? new StreamLoad(new SimulatedRandom(~settings.Seed)) : null;
        _faultSchedule = new FaultSchedule(this, random.Fork());
        _nodes = new SimulatedNode[settings.Nodes + settings.Spares];
        for (int i = 0; i < _nodes.Length; i++)
        {
            _nodes[i] = new SimulatedNode(this, i, random.Fork());
            _numbers.Add(NodeSettings.AddressOf(i), i);
        }

        foreach (SimulatedNode node in NodesInUse)
        {
            node.StartIn(random.Ticks(0, 50));
        }
    }

    /// <summary>The settings of this seed.</summary>
    public SeedSettings Settings { get; }

    /// <summary>The trace of the run.</summary>
    public Trace Trace { get; }

    /// <summary>The invariants that must hold at every step.</summary>
    public ClusterChecks Checks { get; }

    /// <summary>The links.</summary>
    public SimulatedNetwork Network { get; }

    /// <summary>The clients.</summary>
    public ClientLoad Load { get; }

    /// <summary>The commands for the event streams; null if the seed has none.</summary>
    public StreamLoad? Streams { get; }

    /// <summary>Determines which nodes the cluster can lose.</summary>
    public Quorums Quorums { get; }

    /// <summary>The simulated operators, which change membership and leadership.</summary>
    public Operators Operators { get; }

    /// <summary>The nodes, including those that have not been set up.</summary>
    public IReadOnlyList<SimulatedNode> Nodes => _nodes;

    /// <summary>The nodes that were set up, in the same order.</summary>
    public IReadOnlyList<SimulatedNode> NodesInUse
    {
        get
        {
            int count = 0;
            foreach (SimulatedNode node in _nodes)
            {
                count += node.Folder.IsInUse ? 1 : 0;
            }

            // A node that was set up stays in use.
            return _inUse.Length == count ? _inUse : _inUse = [.. _nodes.Where(n => n.Folder.IsInUse)];
        }
    }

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

    /// <summary>Whether all initial members have joined the cluster.</summary>
    public bool IsBootstrapped => Nodes.Take(Settings.Nodes).All(n => n.Record.WasBootstrapped);

    /// <summary>How many nodes stopped, or did not start, because their files were corrupt.</summary>
    public int DamageFoundCount { get; set; }

    /// <summary>
    /// How many data directories were quarantined as corrupt and recreated, to rejoin in place of their old member.
    /// </summary>
    public int RejoinCount { get; set; }

    /// <summary>Reusable buffers of snapshots that are no longer read.</summary>
    public Stack<MemoryStream> SpareStreams { get; } = new();

    /// <summary>Address space of one file on a simulated disk.</summary>
    public long DiskFileBytesMaximum { get; } = 64 << 20;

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
        Load.Begin();
        _faultSchedule.Begin();
        RunUntil(Settings.DurationTicks);
        Heal();
        AwaitLeader();
        AwaitEqualReplicas();
        HistoryChecks.Check(Load.History, Checks.CommittedLog);
        CheckStreams();
        Operators.CheckAnswers();
        Finish();
        return new SeedResult(
            Now, Load.History.Count, Load.DoneCount, Checks.ElectionCount, CrashCount, Network.Sent, Checks.StepCount,
            Checks.StateCount, Trace.Hash, Faults)
        {
            DamageFound = DamageFoundCount,
            BeganAnew = RejoinCount,
            StreamResults = Streams?.Acknowledged.Count ?? 0,
        };
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (SimulatedNode node in Nodes)
        {
            node.Dispose();
        }
    }

    /// <summary>Continues the simulation.</summary>
    /// <param name="end">The latest time to run to.</param>
    /// <param name="condition">The condition to wait for; it is checked after each event.</param>
    /// <returns>Whether the condition was met.</returns>
    internal bool RunUntil(long end, Func<bool>? condition = null)
    {
        while (_events.TryTake(out SimulatedEvent next))
        {
            if (next.Time > end)
            {
                Now = end;
                _events.Add(next);
                return false;
            }

            Now = next.Time;
            Trace.Add(Now, next.Kind, next.Node, next.Argument);
            Happen(next);
            if (condition is not null && condition())
            {
                return true;
            }
        }

        throw new SimulationFailedException("Nothing will ever happen again.");
    }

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
            Load.Handle(next);
        }
    }

    private void Heal()
    {
        Note(-1, "The faults end.");
        IsHealed = true;
        _faultSchedule.End();
        Network.Heal();
        foreach (SimulatedNode node in NodesInUse)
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
    private void AwaitLeader()
    {
        int count = Settings.Raft.PreVote ? ElectionTimeoutsUntilLeader : ElectionTimeoutsWithoutPreVote;
        if (!RunUntil(
            Now + (count * Settings.Raft.ElectionTimeoutMaximum.Ticks),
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

        Load.Submit(OperationKind.Swap, 0, 0, long.MaxValue);
        if (!RunUntil(Now + SettleTicksMaximum, () => Load.PendingCount == 0 && AreEqual()))
        {
            ClusterConfiguration? members = FindLeader()?.Replica!.View.Configuration;
            throw new SimulationFailedException(
                $"{Load.PendingCount} operations wait and the replicas are not equal long after the faults ended: "
                + $"{States()}; members: {members?.ToMessage()}.");
        }
    }

    private string States() =>
        string.Join("; ", NodesInUse.Select(n => $"n{n.Number + 1} " + (n.Raft is { } r
            ? $"member {r.Id} {r.Role} {r.Term} last {r.LastIndex} commit {r.Commit} applied {r.Applied}"
            : n.IsUp ? "blank" : "down")));

    // Whether every member that has its data directory has joined, caught up and been promoted as intended.
    private bool AreEqual()
    {
        if (FindLeader() is not { } leader || leader.Raft!.ConfigurationIndex > leader.Raft.Commit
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
            else if (Nodes.Any(n => n.Folder.IsBlank && n.Folder.Replaces == member.Id.Value))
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

    private SimulatedNode? FindLeader() => Nodes.Where(n => IsLeader(n.Number)).MaxBy(n => n.Raft!.Term.Value);

    private void Finish()
    {
        IsOver = true;
        ulong? hash = null;
        foreach (SimulatedNode node in FindLeader()!.Replica!.View.Configuration!.Members.Select(Quorums.HolderOf)
            .OfType<SimulatedNode>()
            .ToArray())
        {
            Checks.WholeStore(node, node.Files!);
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

        new AgreedStreams(Checks.CommittedLog.Entries).CheckResults(Streams);
        foreach (var nodes in Nodes.Where(n => n.Files is not null && !n.Disk.IsDamaged)
            .GroupBy(n => n.Files!.Keyspace.AppliedIndex))
        {
            var agreed = new AgreedStreams(Checks.CommittedLog.Entries.Take((int)nodes.Key));
            foreach (SimulatedNode node in nodes)
            {
                using ReadTransaction read = node.Files!.Store.BeginRead();
                agreed.CheckQueries(node, read);
            }
        }
    }
}
