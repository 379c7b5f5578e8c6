using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Tests.Replication;

/// <summary>
/// Replicas that exchange messages in one thread: every effect is executed at once, and what is appended is durable at
/// once.
/// </summary>
internal sealed class ReplicaCluster
{
    private readonly Dictionary<string, Node> _nodes = new(StringComparer.OrdinalIgnoreCase);
    private readonly Queue<(string From, string To, IPeerMessage Message)> _network = new();
    private readonly Queue<(string From, string To, IPeerMessage Message)> _delayed = new();
    private readonly Func<RaftOptions, RaftOptions> _configure;
    private readonly long _retainForFollowersBytes;
    private readonly TimeSpan _snapshotPinTimeout;
    private readonly bool _answersByLease;
    private TimeSpan _now;
    private ulong _lastChange;

    public ReplicaCluster(params string[] names)
        : this(options => options, names)
    {
    }

    public ReplicaCluster(Func<RaftOptions, RaftOptions> configure, params string[] names)
        : this(configure, 0, names)
    {
    }

    public ReplicaCluster(
        Func<RaftOptions, RaftOptions> configure, long retainForFollowersBytes, string[] names,
        TimeSpan? snapshotPinTimeout = null, bool answersByLease = true)
    {
        _answersByLease = answersByLease;
        _snapshotPinTimeout = snapshotPinTimeout ?? TimeSpan.FromMinutes(10);
        _configure = configure;
        _retainForFollowersBytes = retainForFollowersBytes;
        NodeIdentity[] members = [.. names.Select(n => new NodeIdentity(n, Address(n), [], default, 0, 0))];
        foreach (string name in names)
        {
            Add(name, members);
        }
    }

    /// <summary>Names of nodes that are switched off: what is sent to them is lost.</summary>
    public HashSet<string> Down { get; } = [];

    /// <summary>Decides by sender and receiver whether a message is lost.</summary>
    public Func<string, string, IPeerMessage, bool> Loses { get; set; } = (_, _, _) => false;

    /// <summary>Changes a message in transit, as an older release would by not knowing a field.</summary>
    public Func<IPeerMessage, IPeerMessage> Rewrites { get; set; } = message => message;

    /// <summary>Decides whether a message arrives only with the next tick, 10 ms later.</summary>
    public Func<IPeerMessage, bool> Delays { get; set; } = _ => false;

    /// <summary>
    /// The newest cluster version of the release that a node runs from its next start on, if it is old.
    /// </summary>
    public Dictionary<string, int> Releases { get; } = [];

    /// <summary>The nodes that have auto-upgrade off from their next start on.</summary>
    public HashSet<string> Holding { get; } = [];

    public TimeSpan Now => _now;

    public Node this[string name] => _nodes[name];

    public static string Address(string name) => $"{name}:4053";

    public void Add(string name, IReadOnlyList<NodeIdentity> members) =>
        _nodes[name] = new Node(
            new NodeIdentity(name, Address(name), [], new Guid(_nodes.Count + 100, 0, 0, new byte[8]), 0, 0),
            members,
            this);

    /// <summary>Simulates the loss of a node's data directory: it gets a new birth id.</summary>
    public void Wipe(string name, int birth) =>
        _nodes[name] = new Node(
            new NodeIdentity(name, Address(name), [], new Guid(birth, 0, 0, new byte[8]), 0, 0),
            _nodes[name].Members,
            this);

    /// <summary>
    /// Simulates that a node's files were corrupt and quarantined: it gets a new birth id, and asks to replace its
    /// former member.
    /// </summary>
    public void Damage(string name, int birth)
    {
        NodeIdentity lost = _nodes[name].Replica.View.Identity;
        _nodes[name] = new Node(
            new NodeIdentity(name, Address(name), [], new Guid(birth, 0, 0, new byte[8]), 0, 0)
            {
                Replaces = (lost.ClusterId, lost.MemberId),
            },
            _nodes[name].Members, this, damage: $"The log of {name} is damaged at byte 4096.");
    }

    /// <summary>Restarts a node that has applied its whole log.</summary>
    /// <param name="name">The node.</param>
    /// <param name="raftAddress">The new address in its settings, if it changes.</param>
    /// <param name="clientUrls">The new client URLs in its settings, if they change.</param>
    public void Restart(string name, string? raftAddress = null, string[]? clientUrls = null) =>
        CopyVolume(name, raftAddress, clientUrls)();

    /// <summary>Copies the files of a node that has applied its whole log. The result restarts it on them.</summary>
    public Action CopyVolume(
        string name, string? raftAddress = null, string[]? clientUrls = null, ReplicaCluster? into = null)
    {
        into ??= this;
        Node former = _nodes[name];
        ReplicaView view = former.Replica.View;
        NodeIdentity identity = view.Identity with
        {
            RaftAddress = raftAddress ?? view.Identity.RaftAddress,
            ClientUrls = clientUrls ?? view.Identity.ClientUrls,
        };
        LogIndex firstIndex = former.Log.Count > 0 ? former.Log[0].Index : view.LastIndex.Next;
        var restore = new ReplicaRestore(
            identity, view.Configuration, former.Replica.Node!.ConfigurationIndex,
            new HardState(view.Term, view.Leader, view.Commit), firstIndex, view.LastIndex,
            [.. former.Applied.GroupBy(e => e.Term).Select(entries => (entries.First().Index, entries.Key))],
            view.Applied)
        {
            OlderDurable = view.Applied,
            PartialSnapshot = former.Snapshots.Partial,
        };
        Entry[] log = [.. former.Log];
        Entry[] applied = [.. former.Applied];
        return () =>
        {
            Node node = into._nodes[name] = new Node(identity, former.Members, into, restore: restore);
            node.Snapshots.Inherit(former.Snapshots);
            node.Log.AddRange(log);
            node.Applied.AddRange(applied);
        };
    }

    /// <summary>Adds an uninitialized node that joins; its member list names the initial members and itself.</summary>
    public void Join(string name, params string[] without)
    {
        NodeIdentity[] members =
        [
            .. _nodes.Values.First().Members.Where(m => !without.Contains(m.Name)),
            new NodeIdentity(name, Address(name), [], default, 0, 0),
        ];
        _nodes[name] = new Node(
            new NodeIdentity(name, Address(name), [], new Guid(_nodes.Count + 100, 0, 0, new byte[8]), 0, 0), members,
            this, joins: true);
    }

    /// <summary>Three members that have agreed on a leader.</summary>
    public static ReplicaCluster Born()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(TimeSpan.FromSeconds(3));
        return cluster;
    }

    /// <summary>A running member of these three that is not the leader.</summary>
    public static string Follower(ReplicaCluster cluster) =>
        new[] { "n1", "n2", "n3" }.First(n => n != cluster.Leader.Name && !cluster.Down.Contains(n));

    /// <summary>The leader that a majority of the running nodes follows.</summary>
    public Node Leader =>
        _nodes.Values.First(n => !Down.Contains(n.Name) && n.Replica.View.IsLeader
            && _nodes.Values.Count(
                o => !Down.Contains(o.Name) && o.Replica.View.Leader.Value == n.Replica.View.Identity.MemberId)
                >= Math.Min(2, _nodes.Count));

    /// <summary>Asks the leader to change the members, and returns its response.</summary>
    public CompleteChangeEffect Change(MemberChange change) =>
        Ask(leader => leader.ProposeChange(++_lastChange, change));

    /// <summary>Asks the leader to transfer leadership, and returns its response.</summary>
    public CompleteChangeEffect Transfer(MemberId target) =>
        Ask(leader => leader.TransferLeadership(++_lastChange, target));

    /// <summary>Puts this many commands in the log, and lets them be applied.</summary>
    public void Write(int count)
    {
        for (int i = 0; i < count; i++)
        {
            Node leader = Leader;
            leader.Replica.Propose((ulong)i, new byte[] { 1 });
            Execute(leader);
        }

        Run(TimeSpan.FromMilliseconds(200));
    }

    /// <summary>Truncates the applied entries from the log of every running node.</summary>
    public void TruncateLogs()
    {
        foreach (Node node in _nodes.Values.Where(n => !Down.Contains(n.Name)))
        {
            node.Replica.StoreCheckpointed(node.Replica.View.Applied);
            Execute(node);
        }
    }

    private CompleteChangeEffect Ask(Action<Replica> ask)
    {
        Node leader = Leader;
        leader.Told.RemoveAll(e => e is CompleteChangeEffect);
        ask(leader.Replica);
        Execute(leader);
        Run(TimeSpan.FromSeconds(1));
        return leader.Told.OfType<CompleteChangeEffect>().Single();
    }

    public void Run(TimeSpan time)
    {
        for (TimeSpan end = _now + time; _now < end; _now += TimeSpan.FromMilliseconds(10))
        {
            while (_delayed.TryDequeue(out (string From, string To, IPeerMessage Message) delayed))
            {
                _network.Enqueue(delayed);
            }

            foreach ((string name, Node node) in _nodes.Where(n => !Down.Contains(n.Key)))
            {
                node.Replica.Tick(_now);
                Execute(node);
            }

            while (_network.TryDequeue(out (string From, string To, IPeerMessage Message) sent))
            {
                if (_nodes.TryGetValue(sent.To[..sent.To.IndexOf(':')], out Node? node) && !Down.Contains(node.Name))
                {
                    node.Replica.Receive(sent.Message, sent.From);
                    Execute(node);
                }
            }
        }
    }

    public void Execute(Node node)
    {
        for (IReadOnlyList<ReplicaEffect> effects = node.Replica.TakeEffects();
            effects.Count > 0;
            effects = node.Replica.TakeEffects())
        {
            foreach (ReplicaEffect effect in effects)
            {
                Execute(node, effect);
            }
        }
    }

    private void Execute(Node node, ReplicaEffect effect)
    {
        switch (effect)
        {
            case SendEffect send:
                if (!Loses(node.Name, send.Address[..send.Address.IndexOf(':')], send.Message))
                {
                    (Delays(send.Message) ? _delayed : _network)
                        .Enqueue((Address(node.Name), send.Address, Rewrites(send.Message)));
                }

                break;
            case AppendEffect append:
                foreach (Entry entry in append.Entries)
                {
                    node.Log.RemoveAll(e => e.Index >= entry.Index);
                    node.Log.Add(entry);
                }

                node.Replica.Appended(append.Number);
                break;
            case SaveIdentityEffect save:
                node.IsRemoved |= save.IsRemoved;
                node.Replica.IdentitySaved(save.Identity);
                break;
            case ReadLogEffect read:
                node.Replica.LogRangeRead(
                    read.Request,
                    node.Log.FindAll(e => e.Index >= read.Request.From && e.Index < read.Request.ToExclusive),
                    node.CatchUpCost);
                break;
            case MeasureDiskEffect:
                node.Replica.DiskMeasured(node.Disk);
                break;
            case ApplyEffect apply:
                node.Applied.AddRange(apply.Entries);
                if (node.IsStoreStalled)
                {
                    break;
                }

                node.Replica.Applied([.. apply.Entries.Select(e => new AppliedEntry(e.Index, e.Term, []))]);
                break;
            default:
                if (!node.Snapshots.Execute(node, effect))
                {
                    node.Told.Add(effect);
                }

                break;
        }
    }

    internal sealed class Node
    {
        public Node(
            NodeIdentity identity,
            IReadOnlyList<NodeIdentity> members,
            ReplicaCluster cluster,
            bool joins = false,
            string damage = "",
            ReplicaRestore? restore = null)
        {
            Name = identity.Name;
            Members = members;
            identity = identity with
            {
                SupportedVersion = cluster.Releases.GetValueOrDefault(Name, ClusterVersion.Newest),
            };
            restore = restore is null ? null : restore with { Identity = identity };
            var options = new ReplicaOptions(
                members, TimeSpan.FromMilliseconds(100), id => cluster._configure(TestSettings.Raft(id)))
            {
                Joins = joins,
                MayEvict = true,
                AutoUpgrade = !cluster.Holding.Contains(Name),
                RetainLogForFollowersBytes = cluster._retainForFollowersBytes,
                SnapshotPinTimeout = cluster._snapshotPinTimeout,
                ReadsByLease = cluster._answersByLease,
            };
            Replica = new Replica(
                options,
                restore
                    ?? new ReplicaRestore(
                        identity, null, default, default, new LogIndex(1), default, [], default)
                    { Damage = damage },
                new SeededRandomSource((ulong)identity.Name.Sum(c => c) + (restore?.LastIndex.Value ?? 0)),
                cluster._now);
        }

        public string Name { get; }

        public IReadOnlyList<NodeIdentity> Members { get; }

        public Replica Replica { get; }

        public List<Entry> Log { get; } = [];

        /// <summary>Whether its data directory records that it was removed.</summary>
        public bool IsRemoved { get; set; }

        public SnapshotHost Snapshots { get; } = new();

        public DiskMeasure Disk { get; set; } = new(StoreBytes: 100, RoomBytes: 10, MaxSnapshotBytes: 100);

        /// <summary>What its host reports with each read of the log.</summary>
        public CatchUpCost? CatchUpCost { get; set; }

        public List<Entry> Applied { get; } = [];

        /// <summary>Whether its store is stalled, so that entries are no longer reported as applied.</summary>
        public bool IsStoreStalled { get; set; }

        /// <summary>Effects for clients and operators.</summary>
        public List<ReplicaEffect> Told { get; } = [];

        public IEnumerable<string> StopReasons => Told.OfType<StopEffect>().Select(s => s.Reason);
    }
}
