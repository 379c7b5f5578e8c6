using HarmonyDB.Coordination;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Coordination;

/// <summary>Whom the split brain resolver downs, and when. A node is a letter, and "ab" is a's mark on b.</summary>
public sealed class DowningDecisionTests
{
    [Theory]
    [InlineData("abcd", "bc cb", "abc", "c")] // The younger follower.
    [InlineData("bcad", "ab ba", "abc", "b")] // Not the leader.
    [InlineData("dabc", "bd db", "abc", "d")] // Not the voter.
    [InlineData("abcde", "bd db be eb", "abc", "b")] // One node instead of two.
    [InlineData("abcde", "bd db be eb ac", "abc", "cde")] // Unless the quorum needs it.
    [InlineData("abcd", "bc cb ad", "abc acd", "bd")] // Both halves of a joint configuration.
    [InlineData("abcdefgh", "ce df dg dh", "abe", "efgh")] // Not every link is monitored.
    [InlineData("abcde", "bc cb bd db be eb cd dc ce ec de ed", "abcde", "")] // Only a star has a quorum.
    public void Leader_DownsFewNodes_AndKeepsTheQuorum(string nodes, string marks, string voters, string downed) =>
        Assert.Equal(downed, Decide(View("a", nodes, marks), Voters(voters), DowningStage.LeaderDecides));

    [Fact]
    public void JointConfiguration_AQuorumNeedsBothHalves()
    {
        NodeIdentity[] nodes = [.. Letters("abc").Select(name => new NodeIdentity(name, name, [], default, 1, 1))];
        ClusterConfiguration before = ClusterConfiguration.Initial(1, nodes).WithLearner("d", wantsVote: false);
        ClusterConfiguration after = before.WithVoter(new MemberId(4)).WithoutVote(new MemberId(3));
        var joint = ClusterConfiguration.Parse(new ClusterConfigurationCodec()
            .EncodeJoint(ClusterConfigurationCodec.Decode(before), ClusterConfigurationCodec.Decode(after)).Span);
        var view = new ReplicaView(nodes[0], null, default, default, default, default, default, joint);

        VoterSets voters = VoterSets.Of(view, isConfirmed: true)!;

        Assert.Equal(["ab", "acd"], "ab ac ad acd".Split(' ').Where(side => voters.HaveQuorumIn(Letters(side))));
    }

    [Fact]
    public void VoterThatDoesNotRespond_IsNotReliedOn() =>
        Assert.Equal("b", Decide(View("a", "abc", "bc cb"), Voters("abc") with { Silent = ["b"] }));

    [Fact]
    public void NodeThatKnowsNoVoters_DownsOnlyItself() => Assert.Equal("d", Decide(View("d", "abcd", "ac dc"), null));

    [Theory]
    [InlineData("ac dc", "")]
    [InlineData("da db dc", "d")]
    public void LaggingMember_WaitsOnlyForALeaderThatItHears(string marks, string downed) =>
        Assert.Equal(downed, Decide(View("d", "abcd", marks), Voters("axy") with { IsConfirmed = false }));

    [Theory]
    [InlineData("bcd", "cdb")]
    [InlineData("bc", "b")]
    public void NoQuorumAndNoNodeIsUp_AllEndTogether(string joining, string downed) => Assert.Equal(
        downed, Decide(new Connectivity("b", Letters("abcd"), [("b", "a")], []) { Joining = Letters(joining) }, null));

    [Fact]
    public void FormerLeaderAfterAPause_DownsOnlyItself() =>
        Assert.Equal("a", Decide(View("a", "abc", "ab ba"), Voters("abc") with { IsConfirmed = false }));

    [Fact]
    public void MinorityReachesTheQuorumAsThePartitionHeals_DownsOnlyItsOwnSide() =>
        Assert.Equal("dc", Decide(View("c", "abcd", "ca cb da db"), Voters("abc")));

    [Theory]
    [InlineData("a", true, "c")]
    [InlineData("b", true, "")]
    [InlineData("c", true, "")]
    [InlineData("c", false, "c")]
    public void Unstable_TheLeaderDecides_AndNodesWithoutQuorumEnd(string self, bool isConfirmed, string downed) =>
        Assert.Equal(downed, Decide(
            View(self, "abc", "bc cb"), Voters("abc") with { IsConfirmed = isConfirmed }, DowningStage.Unstable));

    [Theory]
    [InlineData("a", "bc cb", true, "the nodes that remain are fully connected and have the quorum")]
    [InlineData("c", "bc cb", true, "this node is cut off from a node that remains")]
    [InlineData("c", "ca cb", false, "this side has no majority of the voters")]
    [InlineData("a", "ab ba", false, "no quorum has responded to this node")]
    [InlineData("b", "bc", false, "this node still hears its leader, which decides")]
    [InlineData("a", "ab bc ca", true, "no quorum is fully connected")]
    public void Decision_NamesItsRule(string self, string marks, bool isConfirmed, string reason)
    {
        VoterSets voters = Voters("abc") with { IsConfirmed = isConfirmed };

        Assert.Equal(reason, DowningDecision.Decide(View(self, "abc", marks), voters, DowningStage.AllDecide).Reason);
    }

    [Fact]
    public void Timer_RestartsWhenReachabilityChanges_ButNotWhenANodeIsDowned()
    {
        DowningTimer timer = Timer(unstableSeconds: 0);
        Assert.Equal(DowningStage.Waiting, At(timer, 100, "ab"));
        Assert.Equal(DowningStage.Waiting, At(timer, 119, "ab ac"));
        Assert.Equal(DowningStage.Waiting, At(timer, 138, "ab ac"));
        Assert.Equal(DowningStage.LeaderDecides, At(timer, 139, "ab ac"));
        Assert.Equal(DowningStage.AllDecide, At(timer, 143, "ab ac", nodes: "ab"));
        Assert.Equal(DowningStage.Waiting, At(timer, 144, ""));
    }

    [Fact]
    public void Timer_ReachabilityKeepsChanging_LeavesTimeToAskForAQuorum()
    {
        DowningTimer timer = Timer(unstableSeconds: 15);
        Assert.Equal(DowningStage.Waiting, At(timer, 100, "ab"));
        Assert.Equal(DowningStage.Waiting, At(timer, 115, "ab ac"));
        Assert.Equal(DowningStage.Waiting, At(timer, 130, "ab"));
        Assert.Equal(DowningStage.Unstable, At(timer, 131, "ab"));
        Assert.Equal(DowningStage.Waiting, At(timer, 132, ""));
        Assert.Equal(DowningStage.Waiting, At(timer, 133, "ab"));
    }

    [Fact]
    public void Timer_AfterAPause_WaitsForAFreshView()
    {
        DowningTimer timer = Timer(unstableSeconds: 15);
        At(timer, 100, "ab");
        timer.Resumed(TimeSpan.FromSeconds(200));
        Assert.Equal(DowningStage.Waiting, At(timer, 203, "ab"));
        Assert.Equal(DowningStage.AllDecide, At(timer, 204, "ab"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void RandomNetworks_AtMostOneSideSurvives_AndAFullyConnectedQuorumDoes()
    {
        int resolved = Enumerable.Range(0, 3000).Count(ResolvesRandomNetwork);

        Assert.InRange(resolved, 1000, 2900);
    }

    // All nodes decide at once, before any has heard of another's decision.
    private static bool ResolvesRandomNetwork(int seed)
    {
        var random = new Random(seed);
        string[] nodes = Letters("abcdefgh"[..random.Next(2, 9)]);
        int count = 1 + (2 * random.Next((nodes.Length + 1) / 2));
        string[][] sets = count < nodes.Length && random.Next(3) == 0
            ? [nodes[..count], nodes[1..(count + 1)]]
            : [nodes[..count]];
        random.Shuffle(nodes);
        (int sides, double loss) = (random.Next(1, 4), random.NextDouble() / 2);
        Dictionary<string, int> sideOf = nodes.ToDictionary(node => node, _ => random.Next(sides));
        HashSet<(string From, string To)> cuts =
        [
            .. from a in nodes
               from b in nodes
               where a[0] < b[0] && (sideOf[a] != sideOf[b] || random.NextDouble() < loss)
               from cut in new[] { (a, b), (b, a) }
               select cut,
        ];
        string? leader = nodes.Where(node => sets[0].Contains(node) && IsQuorum(Near([node])))
            .OrderBy(_ => random.Next()).FirstOrDefault();
        string[] following = leader is null ? [] : Near([leader]);

        string[] survivors = [.. nodes.Except(nodes.SelectMany(node =>
        {
            string[] side = Connected(node);
            var view = new Connectivity(node, nodes, cuts.Where(cut => side.Contains(cut.From)), Near([node]));
            var voters = new VoterSets(sets)
            {
                IsConfirmed = Near([node]).Intersect(following).Any(),
                Leader = leader ?? "",
                Silent = [.. nodes.Except(following)],
            };
            return DowningDecision.Decide(view, voters, DowningStage.AllDecide).Nodes;
        }))];

        bool canResolve = Enumerable.Range(0, 1 << nodes.Length)
            .Select(bits => nodes.Where((_, i) => ((bits >> i) & 1) == 1).ToArray())
            .Any(set => IsQuorum(set) && IsFullyConnected(set));
        Assert.True(survivors.All(node => Connected(node).Contains(leader)), $"Seed {seed}: a second side survives.");
        Assert.True(leader is null || IsQuorum(survivors), $"Seed {seed}: the quorum is lost.");
        Assert.True(!canResolve || IsFullyConnected(survivors), $"Seed {seed}: a broken link is left.");
        return canResolve && cuts.Count > 0;

        bool IsQuorum(string[] set) => sets.All(voters => voters.Count(set.Contains) > voters.Length / 2);
        bool IsFullyConnected(string[] set) => !cuts.Any(cut => set.Contains(cut.From) && set.Contains(cut.To));
        string[] Near(string[] set) => [.. nodes.Where(node => set.Any(other => !cuts.Contains((node, other))))];
        string[] Connected(string node) => nodes.Aggregate(new[] { node }, (set, _) => Near(set));
    }

    private static string[] Letters(string text) => [.. text.Select(letter => $"{letter}")];

    private static Connectivity View(string self, string nodes, string marks) => new(
        self, Letters(nodes), marks.Split(' ').Except([""]).Select(m => (m[..1], m[1..])), []);

    private static VoterSets Voters(string sets) =>
        new([.. sets.Split(' ').Select(Letters)]) { IsConfirmed = true, Leader = "a" };

    private static string Decide(Connectivity view, VoterSets? voters, DowningStage stage = DowningStage.AllDecide) =>
        string.Concat(DowningDecision.Decide(view, voters, stage).Nodes);

    private static DowningTimer Timer(int unstableSeconds) =>
        new(TimeSpan.FromSeconds(20), TimeSpan.FromSeconds(unstableSeconds), TimeSpan.FromSeconds(4));

    private static DowningStage At(DowningTimer timer, int seconds, string marks, string nodes = "abc") =>
        timer.Observe(View("a", nodes, marks), TimeSpan.FromSeconds(seconds));
}
