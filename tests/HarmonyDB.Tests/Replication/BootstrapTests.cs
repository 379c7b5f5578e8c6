using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

public sealed class BootstrapTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(3);

    [Fact]
    public void Birth_AllListedAreBlank_OneClusterWithALeaderAndTheSameConfiguration()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(AWhile);

        ReplicaView first = cluster["n1"].Replica.View;
        Assert.NotEqual(0ul, first.Identity.ClusterId);
        foreach (string name in new[] { "n1", "n2", "n3" })
        {
            ReplicaView view = cluster[name].Replica.View;
            Assert.Equal(first.Identity.ClusterId, view.Identity.ClusterId);
            Assert.Equal(first.Leader, view.Leader);
            Assert.NotEqual(MemberId.None, view.Leader);
            Assert.Equal(EntryKind.Configuration, cluster[name].Log[0].Kind);
        }

        Assert.Equal(
            [1ul, 2ul, 3ul], new[] { "n1", "n2", "n3" }.Select(n => cluster[n].Replica.View.Identity.MemberId));
    }

    [Fact]
    public void Birth_OneListedMemberIsSilent_NothingIsCreated()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Down.Add("n3");
        cluster.Run(AWhile);
        Assert.All(new[] { "n1", "n2" }, name => Assert.Equal(0ul, cluster[name].Replica.View.Identity.ClusterId));

        cluster.Down.Clear();
        cluster.Run(AWhile);
        Assert.NotEqual(MemberId.None, cluster["n3"].Replica.View.Leader);
    }

    [Fact]
    public void Birth_MemberIsSilent_IsToldAfterTenSecondsAndEveryMinuteUntilItAnswers()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Down.Add("n3");
        cluster.Run(TimeSpan.FromSeconds(9));
        Assert.Empty(Reminders(cluster["n1"]));
        cluster.Run(TimeSpan.FromSeconds(70));
        Assert.Equal(2, Reminders(cluster["n1"]).Length);
        Assert.All(Reminders(cluster["n1"]), text => Assert.Contains(
            "no response from n3@n3:4053. All members in harmony.cluster.members must be running",
            text,
            StringComparison.Ordinal));

        cluster.Down.Clear();
        cluster.Run(TimeSpan.FromMinutes(2));
        Assert.Equal(2, Reminders(cluster["n1"]).Length);
        Assert.Empty(Reminders(cluster["n3"]));
    }

    [Fact]
    public void Join_NoMemberAnswers_IsToldAndOneThatDoesIsEnough()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(AWhile);
        cluster.Down.UnionWith(["n1", "n2", "n3"]);
        cluster.Join("n4");
        cluster.Run(TimeSpan.FromSeconds(12));
        Assert.Contains(
            "no response from any member that it knows: n1@n1:4053, n2@n2:4053, n3@n3:4053",
            Assert.Single(Reminders(cluster["n4"])),
            StringComparison.Ordinal);

        cluster.Down.Clear();
        cluster.Down.Add("n3");
        cluster.Run(TimeSpan.FromMinutes(2));
        Assert.Single(Reminders(cluster["n4"]));
    }

    [Fact]
    public void Join_LeaderCannotBeReached_IsTold()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(AWhile);
        string leader = cluster.Leader.Name;
        cluster.Loses = (from, to, _) => (from == "n4" && to == leader) || (from == leader && to == "n4");
        cluster.Join("n4");
        cluster.Run(TimeSpan.FromSeconds(12));
        Assert.Contains(
            $"the leader at {leader}:4053 has not admitted it",
            Assert.Single(Reminders(cluster["n4"])),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Damage_NoQuorumWithoutIt_IsToldThatItWaitsForItsPlaceAndNotForABirth()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(AWhile);
        string damaged = cluster.Leader.Name;
        string gone = damaged == "n3" ? "n2" : "n3";
        cluster.Down.Add(gone);
        cluster.Damage(damaged, 999);
        cluster.Run(TimeSpan.FromSeconds(12));
        Assert.Contains(
            $"is waiting to rejoin its cluster, and has no response from {gone}@{gone}:4053",
            Assert.Single(Reminders(cluster[damaged])),
            StringComparison.Ordinal);
    }

    [Fact]
    public void Birth_MemberMissedTheWelcome_GetsTheConfigurationFromAnyOther()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(TimeSpan.FromMilliseconds(10));
        cluster.Down.Add("n3");
        cluster.Run(AWhile);
        cluster.Down.Add("n1");
        cluster.Down.Remove("n3");
        cluster.Run(AWhile);

        Assert.Equal(cluster["n2"].Replica.View.Identity.ClusterId, cluster["n3"].Replica.View.Identity.ClusterId);
        Assert.NotEqual(0ul, cluster["n3"].Replica.View.Identity.ClusterId);
    }

    [Fact]
    public void R9_MemberLostItsFolder_IsAStrangerAndStops()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(AWhile);
        cluster.Wipe("n1", 999);
        cluster.Run(AWhile);

        Assert.Contains(cluster["n1"].StopReasons, r => r.Contains("new to cluster", StringComparison.Ordinal));
        Assert.Equal(0ul, cluster["n1"].Replica.View.Identity.ClusterId);
        Assert.Empty(cluster["n2"].StopReasons);
        Assert.NotEqual(MemberId.None, cluster["n2"].Replica.View.Leader);
    }

    [Fact]
    public void Birth_ListsDiffer_NothingIsCreatedAndTheDifferenceIsTold()
    {
        var cluster = new ReplicaCluster("n1", "n2");
        NodeIdentity[] reversed = [.. cluster["n1"].Members.Reverse()];
        cluster.Add("n2", reversed);
        cluster.Run(AWhile);

        Assert.All(new[] { "n1", "n2" }, name => Assert.Equal(0ul, cluster[name].Replica.View.Identity.ClusterId));
        Assert.Contains(
            cluster["n1"].Told.OfType<NoticeEffect>(),
            n => n.IsWarning && n.Text.Contains("harmony.cluster.members", StringComparison.Ordinal));
    }

    private static string[] Reminders(ReplicaCluster.Node node) =>
        [.. node.Told.OfType<NoticeEffect>()
            .Where(n => n.IsWarning && n.Text.StartsWith("This node is waiting", StringComparison.Ordinal))
            .Select(n => n.Text)];

    [Fact]
    public void Settings_PeerHasOthers_IsToldOnceForEachDifference()
    {
        var own = new ElectionSettings(
            TimeSpan.FromMilliseconds(250), TimeSpan.FromMilliseconds(500), CheckQuorum: true, LeaseReads: false);
        NodeIdentity[] members =
            [.. new[] { "n1", "n2" }.Select(n => new NodeIdentity(n, ReplicaCluster.Address(n), [], default, 0, 0))];
        var birth = new Bootstrap(members, AWhile, new SettingsComparison(own), joins: false);
        string? Take(ElectionSettings? settings) =>
            birth.Take(new HelloResponse(members[1], null, "") { Settings = settings }, members[0], null).Warning;

        Assert.Null(Take(own));
        Assert.Null(Take(null));
        ElectionSettings other = own with { LeaseReads = true, TimeoutMinimum = TimeSpan.FromMilliseconds(100) };
        string told = Take(other)!;
        Assert.Contains("n2 has different settings", told, StringComparison.Ordinal);
        Assert.Contains(
            "harmony.raft.election-timeout-min is 250 ms here and 100 ms there, harmony.raft.lease-reads is off here "
                + "and not off there",
            told,
            StringComparison.Ordinal);
        Assert.Null(Take(other));
        Assert.NotNull(Take(own with { CheckQuorum = false }));
        Assert.Null(Take(own));
        Assert.Equal(told, Take(other));
    }

    [Fact]
    public void Birth_SingleMember_LeadsAtOnce()
    {
        var cluster = new ReplicaCluster("n1");
        cluster.Run(AWhile);
        Assert.True(cluster["n1"].Replica.View.IsLeader);
    }

    [Fact]
    public void R9_RefusalThatIsLate_SaysNothingOfTheFolderThatIsHereNow()
    {
        Guid folder = Guid.NewGuid();
        NodeIdentity blank = Node("n2", folder, 0, 0);
        NodeIdentity member = Node("n2", folder, 0xC1, 2);
        var configuration = ClusterConfiguration.Initial(
            0xC1, [Node("n1", Guid.NewGuid(), 0, 0), Node("n3", Guid.NewGuid(), 0, 0)]);
        HelloResponse refusal = Answer(configuration, blank);
        Assert.NotEqual("", refusal.Refusal);

        Assert.NotNull(NewBirth(joins: false).Take(refusal, blank, null).Stop);
        Assert.Null(NewBirth(joins: false).Take(refusal, member, configuration).Stop);
        Assert.Null(NewBirth(joins: false).Take(refusal, blank with { BirthId = Guid.NewGuid() }, null).Stop);
        Assert.NotNull(NewBirth(joins: false).Take(Answer(configuration, member), member, null).Stop);

        static HelloResponse Answer(ClusterConfiguration configuration, NodeIdentity greeter) =>
            Admission.Respond(greeter, Node("n1", Guid.NewGuid(), 0xC1, 1), configuration, true, "") with
            {
                GreetedBirthId = greeter.BirthId,
                GreetedMemberId = greeter.MemberId,
            };
    }

    [Fact]
    public void Join_OtherNodesThatJoinHaveOtherLists_IsNoRefusal()
    {
        NodeIdentity first = Node("n1", Guid.NewGuid(), 0, 0);
        NodeIdentity second = Node("n2", Guid.NewGuid(), 0, 0);
        string objection = NewBirth(joins: true).Objection(new Hello(second, ["another list"]), first);
        var answer = new HelloResponse(first, null, objection) { GreetedBirthId = second.BirthId };
        Assert.Contains("does not bootstrap one", answer.Refusal, StringComparison.Ordinal);

        Assert.Null(NewBirth(joins: true).Take(answer, second, null).Stop);
        Assert.NotNull(NewBirth(joins: false).Take(answer, second, null).Stop);

        // One that was damaged founds nothing, either.
        Assert.Null(NewBirth(joins: false).Take(answer, second with { Replaces = (0xC1, 2) }, null).Stop);
    }

    [Fact]
    public void R9_RefusalOfTheTimeBeforeItJoined_DoesNotCountAgainstTheMember()
    {
        NodeIdentity blank = Node("n1", Guid.NewGuid(), 0, 0);
        NodeIdentity second = Node("n2", Guid.NewGuid(), 0xC1, 2);
        NodeIdentity third = Node("n3", Guid.NewGuid(), 0xC1, 3);
        NodeIdentity member = blank with { ClusterId = 0xC1, MemberId = 1 };
        var configuration = ClusterConfiguration.Initial(
            0xC1, [blank, second with { ClusterId = 0 }, third with { ClusterId = 0 }]);
        Bootstrap birth = NewBirth(joins: false, "n3");

        Assert.Null(birth.Take(Refusal(second, blank), blank, null).Stop);
        birth.Joined();

        // Two refusals would be a verdict, but the first one was about a directory without a cluster.
        Assert.Null(birth.Take(Refusal(third, member), member, configuration).Stop);
        Assert.NotNull(birth.Take(Refusal(second, member), member, configuration).Stop);

        static HelloResponse Refusal(NodeIdentity from, NodeIdentity about) =>
            new(from, null, "no such member") { GreetedBirthId = about.BirthId, GreetedMemberId = about.MemberId };
    }

    private static Bootstrap NewBirth(bool joins, params string[] alsoListed) =>
        new([.. new[] { "n1", "n2" }.Concat(alsoListed).Select(name => Node(name, default, 0, 0))],
            TimeSpan.FromMilliseconds(100),
            new SettingsComparison(ElectionSettings.From(TestSettings.Raft(new MemberId(1)))), joins);

    private static NodeIdentity Node(string name, Guid birthId, ulong clusterId, ulong memberId) =>
        new(name, $"127.0.0.1:40{name[1]}", [], birthId, clusterId, memberId);
}
