using HarmonyDB.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Which data directory runs on each node of the Akka.Cluster, and in what state. Every node sends its report to every
/// other in Hello messages: at once when it has changed, and otherwise at an interval. Pure.
/// </summary>
/// <param name="ownAddress">This node's address.</param>
/// <param name="retryInterval">How often a report is repeated to a node that has not acknowledged it.</param>
internal sealed class Census(string ownAddress, TimeSpan retryInterval)
{
    /// <summary>How often an unchanged report is repeated.</summary>
    public static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(2);

    // A node can have the role and no running database. It must not hold up the others forever.
    private static readonly TimeSpan SilenceTimeout = TimeSpan.FromSeconds(15);

    private readonly Dictionary<string, CensusEntry> _byAddress = new(StringComparer.OrdinalIgnoreCase);

    /// <summary>Whether the view or a report has changed since the last <see cref="Update"/>.</summary>
    public bool HasNews { get; private set; }

    /// <summary>The nodes, oldest first, with this one. Empty until it has joined an Akka.Cluster.</summary>
    public IReadOnlyList<CensusEntry> Nodes { get; private set; } = [];

    /// <summary>This node; null until it has joined.</summary>
    public CensusEntry? Self { get; private set; }

    /// <summary>The other nodes.</summary>
    public IEnumerable<CensusEntry> Others => Nodes.Where(entry => entry != Self);

    /// <summary>The other nodes whose database has reported lately.</summary>
    public IEnumerable<CensusEntry> Responding => Others.Where(entry => entry.Report is not null);

    /// <summary>The node at an address; null if Akka.Cluster has none there.</summary>
    public CensusEntry? At(string address) =>
        _byAddress.GetValueOrDefault(address) ?? _byAddress.GetValueOrDefault(PeerAddress.Normalize(address));

    /// <summary>Updates the view. A new ActorSystem at an address inherits nothing from the one before.</summary>
    public void See(ClusterView view, TimeSpan now)
    {
        if (view.Nodes.SequenceEqual(Nodes.Select(entry => entry.Node)))
        {
            return;
        }

        HasNews = true;
        Nodes = [.. view.Nodes.Select(node =>
        {
            CensusEntry entry = At(node.Address) is { } known && known.Node.Uid == node.Uid ? known : new(node, now);
            entry.Node = node;
            return entry;
        })];
        _byAddress.Clear();
        foreach (CensusEntry entry in Nodes)
        {
            _byAddress.TryAdd(PeerAddress.Normalize(entry.Address), entry);
        }

        Self = At(ownAddress);
    }

    /// <summary>Records a node's report. It is dropped if that node is not in this Akka.Cluster.</summary>
    public void Heard(NodeIdentity sender, NodeReport report, HistoryReport? history, TimeSpan now)
    {
        if (At(sender.RaftAddress) is { } entry && entry != Self)
        {
            HasNews |= entry.Report is null || sender.BirthId != entry.Identity!.BirthId
                || Gist(sender, report, history) != Gist(entry.Identity, entry.Report, entry.History);
            entry.Identity = sender;
            entry.Report = report;
            entry.History = history;
            entry.HeardAt = now;
        }
    }

    /// <summary>Records this node's own report, and drops those that are too old to rely on.</summary>
    public void Update(NodeIdentity self, NodeReport report, HistoryReport? history, TimeSpan now)
    {
        HasNews = false;
        foreach (CensusEntry entry in Others.Where(entry => now - entry.HeardAt >= SilenceTimeout))
        {
            entry.Report = null;
        }

        if (Self is not null)
        {
            Self.Identity = self;
            Self.Report = report;
            Self.History = history;
        }
    }

    /// <summary>Whether a node has this node's report, and this node has its report.</summary>
    public bool HasResponded(CensusEntry entry) =>
        entry.Report is { } report && report.HeardBirthId == Self?.Identity?.BirthId;

    /// <summary>
    /// Whether this node has joined, and every other node has responded or has been silent for too long.
    /// </summary>
    public bool IsComplete(TimeSpan now) =>
        Self is not null && Others.All(entry => HasResponded(entry) || now - entry.SeenAt >= SilenceTimeout);

    /// <summary>The Hello messages that are due.</summary>
    /// <param name="hello">This node's, without an acknowledgement.</param>
    /// <param name="now">The time.</param>
    public IEnumerable<SendEffect> Due(Hello hello, TimeSpan now)
    {
        foreach (CensusEntry entry in Others)
        {
            NodeReport report = hello.Report! with { HeardBirthId = entry.Identity?.BirthId ?? default };
            (ulong, bool, NodeReport) news = Gist(hello.Sender, report, Self?.History);

            // An uninitialized node is admitted by the response to its Hello.
            bool isWaiting = hello.Sender.IsBlank || (!HasResponded(entry) && now - entry.SeenAt < SilenceTimeout);
            if (news != entry.Sent || now - entry.SentAt >= (isWaiting ? retryInterval : ReportInterval))
            {
                entry.Sent = news;
                entry.SentAt = now;
                yield return new SendEffect(entry.Address, hello with { Report = report });
            }
        }
    }

    // Sizes change with every write, and decide nothing while a node serves.
    private static (ulong, bool, NodeReport) Gist(NodeIdentity node, NodeReport report, HistoryReport? history) =>
        (node.ClusterId, history is { HasQuorum: true }, report with { LastIndex = 0, StoreBytes = 0 });
}

/// <summary>What is known of one node of the Akka.Cluster.</summary>
/// <param name="node">What Akka.Cluster says of it.</param>
/// <param name="seenAt">When this node first saw it there.</param>
internal sealed class CensusEntry(ClusterNode node, TimeSpan seenAt)
{
    public ClusterNode Node { get; set; } = node;

    public string Address => Node.Address;

    public TimeSpan SeenAt => seenAt;

    /// <summary>Its data directory; null until it has reported.</summary>
    public NodeIdentity? Identity { get; set; }

    /// <summary>Its latest report; null if there is no recent one.</summary>
    public NodeReport? Report { get; set; }

    /// <summary>The history that came with that report, if any.</summary>
    public HistoryReport? History { get; set; }

    public TimeSpan HeardAt { get; set; }

    public (ulong ClusterId, bool HasQuorum, NodeReport? Report) Sent { get; set; }

    public TimeSpan SentAt { get; set; }

    public bool IsLeaving => Node.Status == ClusterNodeStatus.Leaving || Report is { IsLeaving: true };

    /// <summary>Whether it is Up, reachable and not about to stop.</summary>
    public bool IsAvailable => Node is { Status: ClusterNodeStatus.Up, IsReachable: true } && !IsLeaving;

    /// <summary>The quorum that it has reported just now; null if there is none.</summary>
    public LiveQuorum? Quorum(TimeSpan now)
    {
        if (Identity is null || now - HeardAt > Census.ReportInterval)
        {
            return null;
        }

        return History is null ? null : LiveQuorum.Of(Identity.ClusterId, History);
    }

    /// <summary>Whether this node runs the given member's data directory, or a copy of it.</summary>
    public bool Holds(ulong clusterId, ClusterMember member) => Identity is { } identity && (identity.IsBlank
        ? identity.BirthId == member.BirthId
        : identity.ClusterId == clusterId && identity.MemberId == member.Id.Value);

    /// <summary>Whether this node has reported a data directory that is not the given member's.</summary>
    public bool HoldsOtherThan(ulong clusterId, ClusterMember member) =>
        Identity is not null && !Holds(clusterId, member);
}
