using HarmonyDB.Coordination;
using HarmonyDB.Replication;

namespace HarmonyDB.Simulation;

/// <summary>
/// Akka.Cluster in one process: its failure detector, its gossip, the leader's actions and the split brain resolver.
/// </summary>
/// <remarks>
/// At each step it pulls the gossip of the members to which both directions of the link work. A member is unreachable
/// while any observer is known to miss it, and no status advances meanwhile.
/// </remarks>
internal sealed class AkkaMember(ClusterSimulation simulation, SimulatedNode node)
{
    // By age. Removed members stay, so that old gossip does not bring them back.
    private readonly SortedList<int, Peer> _known = [];
    private Peer[] _members = [];
    private Peer? _self;
    private int _uid;
    private bool _isMarked;
    private ClusterNode[] _view = [];

    private enum Status
    {
        Joining,
        Up,
        Leaving,
        Removed,
    }

    public SimulatedNode Node => node;

    public SimulatedResolver Resolver { get; } =
        new(simulation, node, new TimeSpan(simulation.Settings.Akka!.StableAfterTicks));

    public SimulatedSecondClusterCheck SecondClusterCheck { get; } = new(simulation, node);

    /// <summary>Tells it from the processes of other sites too.</summary>
    public long SystemUid => ((long)node.Number << 32) + _uid;

    /// <summary>Those of all members that it knows now; none until it has joined.</summary>
    public long[] SystemUids => Array.ConvertAll(_members, peer => peer.Member.SystemUid);

    public bool IsRunning => node.Akka == this;

    public bool IsLeaving => _self?.Status >= Status.Leaving;

    /// <summary>Whether it has learned that it has left or was downed, so that its process ends.</summary>
    public bool IsRemoved => _self?.Status == Status.Removed;

    /// <summary>The members after the last step, oldest first; none until it has joined.</summary>
    public IReadOnlyList<ClusterNode> View => _view;

    /// <summary>Begins to leave.</summary>
    public void Leave() => (_self ??= new Peer(this, 0) { Status = Status.Removed }).Advance(Status.Leaving);

    /// <summary>Joins, or does one round of gossip.</summary>
    public void Step()
    {
        if (IsRemoved || (_self is null && !TryJoin()))
        {
            return;
        }

        Observe();
        Peer[] reachable = Array.FindAll(_members, IsReachable);
        if (reachable.MinBy(peer => (peer.Status == Status.Joining, peer.Member.Node.Number)) == _self)
        {
            Lead();
        }

        bool wasMarked = _isMarked;
        _isMarked = Array.Exists(_members, observer => observer.Observation.Missed.Length > 0);
        if (_isMarked || wasMarked)
        {
            Resolve();
        }

        if (SecondClusterCheck.Step(AddressesOf(_members), AddressesOf(_members.Except(reachable))))
        {
            Down([node.Address], ReachedNodes());
        }

        _view = Array.ConvertAll(_members, Describe);
    }

    private static IEnumerable<string> AddressesOf(IEnumerable<Peer> peers) =>
        peers.Select(peer => peer.Member.Node.Address);

    private bool TryJoin()
    {
        if (node.Profile.Cluster?.Join(this) is not { } contact)
        {
            return false;
        }

        _uid = node.Profile.Cluster.JoinCount;
        _known.Add(_uid, _self = new Peer(this, simulation.Now));
        Merge(contact);
        contact.Merge(this);
        return true;
    }

    private void Observe()
    {
        long now = simulation.Now;
        long timeout = simulation.Settings.Akka!.UnreachableAfterTicks;
        foreach (Peer peer in _members)
        {
            if (peer == _self || (peer.Member.IsRunning && simulation.AreConnected(node, peer.Member.Node)))
            {
                peer.HeardAt = now;
                Merge(peer.Member);
                peer.Member.Meet(this);
            }
        }

        _self!.Observation = (now, [.. _members.Where(p => now - p.HeardAt >= timeout).Select(p => p.Member)]);
    }

    private void Meet(AkkaMember other)
    {
        if (!_known.ContainsKey(other._uid))
        {
            Merge(other);
        }
    }

    private void Merge(AkkaMember other)
    {
        bool hasChanged = _members.Length == 0;
        for (int i = 0; i < other._known.Count; i++)
        {
            Peer theirs = other._known.GetValueAtIndex(i);
            if (!_known.TryGetValue(theirs.Member._uid, out Peer? ours))
            {
                _known.Add(theirs.Member._uid, ours = new Peer(theirs.Member, simulation.Now));
                hasChanged = true;
            }

            hasChanged |= theirs.Status > ours.Status;
            ours.Advance(theirs.Status);
            ours.Observation = theirs.Observation.At > ours.Observation.At ? theirs.Observation : ours.Observation;
        }

        if (hasChanged)
        {
            // A process that joins downs the earlier one at its address.
            Remove(_known.Values.GroupBy(peer => peer.Member.Node).SelectMany(peers => peers.SkipLast(1)));
        }
    }

    private void Lead()
    {
        Peer[] staying = Array.FindAll(_members, peer => peer.Status != Status.Leaving);
        if (!Array.TrueForAll(staying, IsReachable))
        {
            return;
        }

        foreach (Peer peer in _members.Where(peer => peer.Status != Status.Up && IsSeenByAll(peer)))
        {
            if (peer.Status == Status.Leaving)
            {
                // As with Exiting, all members expect its process to end.
                Array.ForEach(_members, other => other.Member.Remove(other.Member.Find(peer.Member)));
            }
            else if (_members.Length >= node.Profile.Cluster!.MinMembers)
            {
                peer.Advance(Status.Up);
            }
        }

        bool IsSeenByAll(Peer peer) => Array.TrueForAll(
            staying, other => other.Member._known.GetValueOrDefault(peer.Member._uid)?.Status >= peer.Status);
    }

    private SimulatedNode[] ReachedNodes() => [.. _members
        .Where(peer => peer.Member.IsRunning && simulation.AreConnected(node, peer.Member.Node))
        .Select(peer => peer.Member.Node).OrderBy(other => other != node)];

    private void Resolve()
    {
        SimulatedNode[] reached = ReachedNodes();
        var view = new Connectivity(
            node.Address,
            [.. AddressesOf(_members)],
            from observer in _members
            from subject in observer.Observation.Missed.SelectMany(Find)
            select (observer.Member.Node.Address, subject.Member.Node.Address),
            reached.Select(other => other.Address))
        {
            Joining = [.. AddressesOf(_members.Where(peer => peer.Status < Status.Up))],
        };
        Down(Resolver.Step(view, reached), reached);
    }

    private void Down(IReadOnlyList<string> downed, SimulatedNode[] reached)
    {
        Remove(_members.Where(peer => downed.Contains(peer.Member.Node.Address)));

        // A node that downs itself spreads that before it ends.
        foreach (SimulatedNode other in downed.Count > 0 ? reached : [])
        {
            other.Akka!.Merge(this);
        }
    }

    private Peer[] Find(AkkaMember member) => Array.FindAll(_members, peer => peer.Member == member);

    private void Remove(IEnumerable<Peer> peers)
    {
        foreach (Peer peer in peers)
        {
            peer.Advance(Status.Removed);
        }

        _members = [.. _known.Values.Where(peer => peer.Status != Status.Removed)];
    }

    private bool IsReachable(Peer peer) =>
        peer == _self || !Array.Exists(_members, observer => observer.Observation.Missed.Contains(peer.Member));

    private ClusterNode Describe(Peer peer)
    {
        string address = peer.Member.Node.Address;
        return new ClusterNode(address, address, peer.Member._uid, (ClusterNodeStatus)peer.Status, IsReachable(peer));
    }

    // What this process knows of a member.
    private sealed class Peer(AkkaMember member, long heardAt)
    {
        public AkkaMember Member => member;

        public Status Status { get; set; }

        public long HeardAt { get; set; } = heardAt;

        public (long At, AkkaMember[] Missed) Observation { get; set; } = (0, []);

        public void Advance(Status status) => Status = status > Status ? status : Status;
    }
}
