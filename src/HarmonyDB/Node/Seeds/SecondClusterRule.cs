using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>What a node in an Akka.Cluster says of itself. It travels to other nodes as JSON.</summary>
/// <param name="Database">The cluster id of the database that decides; 0 if it is not known yet.</param>
/// <param name="Node">The uid of its ActorSystem.</param>
/// <param name="Nodes">Those of all nodes in its Akka.Cluster, which has no id of its own.</param>
/// <param name="Member">Its member id.</param>
/// <param name="Voters">The voters' member ids in its log's last configuration; null if it has none.</param>
internal sealed record SideReport(ulong Database, long Node, long[] Nodes, string Member, VoterSets? Voters)
{
    /// <summary>The report of a node with that replica, or without data.</summary>
    public static SideReport Of(ulong database, long node, long[] nodes, ReplicaView? view) => new(
        database,
        node,
        nodes,
        $"{view?.Identity.MemberId}",
        view is { IsHeld: false, Configuration: { } members } ? VoterSets.Of(members, id => $"{id}") : null);

    /// <summary>Equal for equal sets of voters.</summary>
    public string VotersKey() =>
        string.Join(';', Voters?.Sets.Select(set => string.Join(',', set.Order(StringComparer.Ordinal))) ?? []);
}

/// <summary>Decides whether most voters are in another Akka.Cluster than this node. Pure.</summary>
/// <remarks>
/// Two sides never both conclude that. A majority must name itself as the voters, which an outdated one cannot: a
/// majority of it has the next configuration. And answers expire before a voter that has changed gives new ones.
/// </remarks>
internal sealed class SecondClusterRule
{
    /// <summary>How long an answer counts, from when its question was sent.</summary>
    public static readonly TimeSpan AnswerLifetime = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, (SideReport Report, TimeSpan AskedAt)> _answers = [];
    private SideReport? _own;
    private TimeSpan _changedAt;
    private TimeSpan _now;

    /// <summary>This node's answer; null if it gives none now.</summary>
    public SideReport? Answer => _own?.Voters is not null && _now - _changedAt > 2 * AnswerLifetime ? _own : null;

    /// <summary>Chooses the database whose voters count, alike on nodes that add theirs in another order.</summary>
    /// <param name="ofResolver">The split brain resolver's; null if all have a list of members.</param>
    /// <param name="databases">The names of this node's databases.</param>
    public static string? Decider(string? ofResolver, IEnumerable<string> databases) =>
        ofResolver ?? databases.Min(StringComparer.Ordinal);

    /// <summary>With all its seed nodes on its own side, a node could come back there after each restart.</summary>
    public static bool WouldRejoin(string[] seeds, IEnumerable<string> side) =>
        seeds.Length > 0 && seeds.All(side.Contains);

    /// <summary>
    /// A member that serves keeps a stray volume from serving while the other voters join.
    /// <see cref="ServingGate"/> stops the member if its database loses that contest.
    /// </summary>
    public static bool MayHoldBackARival(ReplicaView? view) => view is { IsHeld: false, Readiness.MayHaveRival: true };

    /// <summary>The members that respond in Raft, and should be in this node's Akka.Cluster but are not.</summary>
    /// <param name="view">This node's replica; null without data.</param>
    /// <param name="nodes">The addresses in its Akka.Cluster.</param>
    /// <param name="seeds">Those of its seed nodes.</param>
    public static string[] MembersOutside(ReplicaView? view, IEnumerable<string> nodes, IEnumerable<string> seeds)
    {
        if (view is not { LeaderAddress: { } leader, Configuration: { } configuration })
        {
            return [];
        }

        // The configuration of copied directories has the originals' addresses. Their leader is in their own cluster.
        bool isLeaderOutside = !nodes.Contains(VoterSets.Spell(leader));
        string[] outside =
        [
            .. configuration.Members
                .Where(member => view.Progress.Any(seen => seen.MemberId == member.Id.Value && !seen.IsDown))
                .Select(member => view.AddressOf(member.Id) ?? (isLeaderOutside ? member.RaftAddress : null))
                .OfType<string>().Select(VoterSets.Spell).Except(nodes),
        ];

        // Listed members may be in different Akka.Clusters on purpose, but then they are not each other's seed nodes.
        return view.Routes is not null || outside.Intersect(seeds).Any() ? outside : [];
    }

    /// <summary>Takes this node's state, or null while it is in no cluster. Call it before each other use.</summary>
    public void Observe(SideReport? own, TimeSpan now)
    {
        _changedAt = (own?.Database, own?.VotersKey()) == (_own?.Database, _own?.VotersKey()) ? _changedAt : now;
        _own = own;
        _now = now;
    }

    /// <summary>Takes an answer.</summary>
    /// <returns>The addresses of a majority of the voters in one other Akka.Cluster; null if none is known.</returns>
    public string[]? Hear(string address, SideReport report, TimeSpan askedAt)
    {
        _answers[address] = (report, askedAt);
        foreach (string old in _answers.Keys.Where(key => _now - _answers[key].AskedAt > AnswerLifetime))
        {
            _answers.Remove(old);
        }

        string[] side = [.. _answers.Keys.Where(key => IsElsewhereWith(_answers[key].Report, report))];
        return report.Voters is { Sets.Count: > 0 } voters
            && voters.HaveQuorumIn(side.Select(key => _answers[key].Report.Member))
                ? side
                : null;
    }

    private bool IsElsewhereWith(SideReport voter, SideReport other) =>
        voter.Database == _own?.Database
        && !voter.Nodes.Intersect(_own.Nodes).Any()
        && other.Nodes.Contains(voter.Node)
        && voter.VotersKey() == other.VotersKey();
}
