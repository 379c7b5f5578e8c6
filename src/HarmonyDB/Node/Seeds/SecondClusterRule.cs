using HarmonyDB.Replication;

namespace HarmonyDB.Node;

/// <summary>
/// A node's report of which Akka.Cluster it is in, and who it thinks the voters are. It is sent as JSON.
/// </summary>
/// <param name="Database">The cluster id of the database whose voters count; 0 if it is not known yet.</param>
/// <param name="Node">The uid of its ActorSystem.</param>
/// <param name="Nodes">
/// The uids of all nodes in its Akka.Cluster. They identify it, since it has no id of its own.
/// </param>
/// <param name="Member">Its member id.</param>
/// <param name="Voters">The voters' member ids in its log's last configuration; null if it has none.</param>
internal sealed record SideReport(ulong Database, long Node, long[] Nodes, string Member, VoterSets? Voters)
{
    /// <summary>Creates a node's report from its replica's view, which is null for a node without data.</summary>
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
/// The two sides of a split never both reach that conclusion. Only voters that report the same configuration are
/// counted together. An outdated configuration cannot get a majority that way, because most of its voters have replaced
/// it. And a voter whose configuration changes gives no new answers until its old ones have expired.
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

    /// <summary>
    /// Chooses the database whose voters count. All nodes choose the same one, in whatever order they started their
    /// databases.
    /// </summary>
    /// <param name="ofResolver">
    /// The database that the split brain resolver uses; null if all databases have a list of members.
    /// </param>
    /// <param name="databases">The names of this node's databases.</param>
    public static string? Decider(string? ofResolver, IEnumerable<string> databases) =>
        ofResolver ?? databases.Min(StringComparer.Ordinal);

    /// <summary>
    /// Whether all seed nodes are on this node's side of the split. Downing the node would then be useless, since it
    /// could rejoin the same side after each restart.
    /// </summary>
    public static bool WouldRejoin(string[] seeds, IEnumerable<string> side) =>
        seeds.Length > 0 && seeds.All(side.Contains);

    /// <summary>
    /// Whether this node must stay up because another database or a copy may be present. While this member serves, a
    /// node on a stray volume cannot start serving before the other voters have joined. <see cref="ServingGate"/> stops
    /// this member if the other database wins.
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
        bool isLeaderOutside = !nodes.Contains(VoterSets.Normalize(leader));
        string[] outside =
        [
            .. configuration.Members
                .Where(member => view.Progress.Any(seen => seen.MemberId == member.Id.Value && !seen.IsDown))
                .Select(member => view.AddressOf(member.Id) ?? (isLeaderOutside ? member.RaftAddress : null))
                .OfType<string>().Select(VoterSets.Normalize).Except(nodes),
        ];

        // Listed members may be in different Akka.Clusters on purpose, but then they are not each other's seed nodes.
        return view.Routes is not null || outside.Intersect(seeds).Any() ? outside : [];
    }

    /// <summary>
    /// Updates this node's own report, which is null while it is in no Akka.Cluster. Call it before each use of
    /// <see cref="Answer"/> or <see cref="Hear"/>.
    /// </summary>
    public void Observe(SideReport? own, TimeSpan now)
    {
        _changedAt = (own?.Database, own?.VotersKey()) == (_own?.Database, _own?.VotersKey()) ? _changedAt : now;
        _own = own;
        _now = now;
    }

    /// <summary>Records a voter's answer.</summary>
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
