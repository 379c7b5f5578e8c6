namespace HarmonyDB.Coordination;

/// <summary>Who cannot reach whom, as one node of an Akka.Cluster knows it. Nodes are addresses. Pure.</summary>
internal sealed class Connectivity
{
    private readonly ILookup<string, string> _cutFrom;

    /// <summary>Creates the view.</summary>
    /// <param name="self">The node whose view it is.</param>
    /// <param name="nodes">The nodes that are neither Down nor Exiting, oldest first.</param>
    /// <param name="marks">Which node has marked which as unreachable. Marks of or by other nodes are ignored.</param>
    /// <param name="heard">The nodes that are known to have received the gossip with the marks against them.</param>
    public Connectivity(
        string self,
        IReadOnlyList<string> nodes,
        IEnumerable<(string Observer, string Subject)> marks,
        IEnumerable<string> heard)
    {
        HashSet<string> known = [.. nodes];
        Self = self;
        Nodes = nodes;
        Marks = marks.Where(mark => known.Contains(mark.Observer) && known.Contains(mark.Subject)).ToHashSet();
        Unreachable = Marks.Select(mark => mark.Subject).ToHashSet();
        Unheard = Unreachable.Except(heard.Append(self)).ToHashSet();
        _cutFrom = Marks.Union(Marks.Select(mark => (Observer: mark.Subject, Subject: mark.Observer)))
            .ToLookup(mark => mark.Observer, mark => mark.Subject);
    }

    /// <summary>The node whose view it is.</summary>
    public string Self { get; }

    /// <summary>The nodes that are neither Down nor Exiting, oldest first.</summary>
    public IReadOnlyList<string> Nodes { get; }

    /// <summary>The nodes that are not Up yet. None becomes Up while a node that is Up is unreachable.</summary>
    public IReadOnlyList<string> Joining { get; init; } = [];

    /// <summary>Which node has marked which as unreachable. In a large cluster not every link is monitored.</summary>
    public IReadOnlySet<(string Observer, string Subject)> Marks { get; }

    /// <summary>The nodes that any node has marked.</summary>
    public IReadOnlySet<string> Unreachable { get; }

    /// <summary>The unreachable nodes that gossip is not known to reach through other nodes.</summary>
    public IReadOnlySet<string> Unheard { get; }

    /// <summary>The nodes with a sign of life, oldest first: gossip reaches them, or their marks arrived.</summary>
    public IEnumerable<string> Side => Nodes.Except(Unheard.Except(Marks.Select(mark => mark.Observer)));

    /// <summary>The nodes that a node has marked, or that have marked it.</summary>
    public IEnumerable<string> CutFrom(string node) => _cutFrom[node];
}
