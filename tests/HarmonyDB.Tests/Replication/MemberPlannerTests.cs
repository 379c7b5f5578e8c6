using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>The changes that a leader plans. Member 1 leads, and members from 4 on are learners.</summary>
public sealed class MemberPlannerTests
{
    private readonly Dictionary<ulong, MemberPresence> _presence = [];
    private readonly HashSet<ulong> _lagging = [];

    // One letter for each member; a space is no zone.
    private string _zones = "";

    [Fact]
    public void AllArePresent_NothingChanges() => Assert.Empty(Plan(Cluster(5)));

    [Theory]
    [InlineData((int)MemberPresence.Departed)]
    [InlineData((int)MemberPresence.Gone)]
    public void VoterIsAway_ASpareThatHasCaughtUpTakesOver_AndWithoutOneItStaysAVoter(int presence)
    {
        _presence[3] = (MemberPresence)presence;
        _lagging.Add(4);

        Assert.Empty(Plan(Cluster(3)));
        Assert.Empty(Plan(Cluster(4)));
        ClusterConfiguration target = Assert.Single(Plan(Cluster(5))).Target;
        Assert.Equal([1ul, 2ul, 5ul], Voters(target));
        Assert.Equal(5, target.Members.Count);
    }

    [Fact]
    public void VoterIsSilentInTheAkkaCluster_ItKeepsItsVote()
    {
        _presence[3] = MemberPresence.Silent;

        Assert.Empty(Plan(Cluster(4)));
    }

    [Fact]
    public void LeaderAndAnotherVoterLeave_TheLeaderGoesLast()
    {
        _presence[1] = _presence[2] = MemberPresence.Departed;

        Assert.Equal([2ul, 1ul], Plan(Cluster(5)).Select(change => change.LosesVote.Value));
    }

    [Fact]
    public void FewerVotersAreWanted_AnAbsentOneIsDemotedFirst()
    {
        _presence[2] = MemberPresence.Silent;

        Assert.Equal([1ul, 3ul], Voters(Assert.Single(Plan(Cluster(3), wanted: 1)).Target));
    }

    [Theory]
    [InlineData("abcab", 3, "abc")]
    [InlineData("abbac", 3, "abc")]
    [InlineData("aaabbc", 3, "abc")]
    [InlineData("aaabb", 3, "aab")]
    [InlineData("aab ", 3, "aab")]
    [InlineData("aaaabbc", 5, "aabbc")]
    public void Zones_TheVotersSpread_AndThenStay(string zones, int wanted, string expected)
    {
        _zones = zones;
        ClusterConfiguration configuration = Cluster(zones.Length);
        for (int step = 0; step < 5 && Plan(configuration, wanted) is [var change, ..]; step++)
        {
            configuration = change.Target;
        }

        Assert.Empty(Plan(configuration, wanted));
        Assert.Equal(expected, string.Concat(Voters(configuration).Select(id => zones[(int)id - 1]).Order()));
        Assert.Contains(1ul, Voters(configuration));
    }

    [Fact]
    public void Zones_VoterLeaves_ASpareOfItsZoneTakesOver()
    {
        _zones = "abca c";
        _presence[3] = MemberPresence.Departed;

        Assert.Equal([1ul, 2ul, 6ul], Voters(Assert.Single(Plan(Cluster(6))).Target));
    }

    [Fact]
    public void ClusterIsFull_ADepartedLearnerMakesRoomForANewcomer()
    {
        ClusterConfiguration full = Cluster(MemberChanges.MembersMaximum);
        Assert.Empty(Plan(full, newcomer: Node(99)));

        _presence[7] = MemberPresence.Departed;

        Assert.Empty(Plan(full));
        Assert.True(Assert.Single(Plan(full, newcomer: Node(99))).Target.WasRemoved(new MemberId(7)));
    }

    [Fact]
    public void NodesComeAndGoAtRandom_TheNumberOfVotersStays()
    {
        for (int seed = 0; seed < 50; seed++)
        {
            var random = new Random(seed);
            ClusterConfiguration configuration = Cluster(3);
            for (int step = 0; step < 100; step++)
            {
                foreach (ClusterMember member in configuration.Members)
                {
                    _presence[member.Id.Value] = (MemberPresence)Math.Max(0, random.Next(-6, 4));
                }

                PlannedChange[] plan = Plan(configuration, newcomer: random.Next(2) == 0 ? Node(100 + step) : null);
                configuration = plan.Length == 0 ? configuration : plan[random.Next(plan.Length)].Target;
                Assert.True(Voters(configuration).Length == 3, $"seed {seed}");
                Assert.InRange(configuration.Members.Count, 3, MemberChanges.MembersMaximum);
            }
        }
    }

    private static NodeIdentity Node(int number) =>
        new($"n{number}", $"n{number}:1", [], new Guid(number, 0, 0, new byte[8]), 0, 0);

    private static ulong[] Voters(ClusterConfiguration configuration) =>
        [.. configuration.Members.Where(member => !member.IsLearner).Select(member => member.Id.Value)];

    private static ClusterConfiguration Cluster(int members) => Enumerable.Range(4, members - 3).Aggregate(
        ClusterConfiguration.Initial(7, [.. Enumerable.Range(1, members).Select(Node)]),
        (configuration, learner) => configuration.WithoutVote(new MemberId((ulong)learner)));

    private PlannedChange[] Plan(ClusterConfiguration current, int wanted = 3, NodeIdentity? newcomer = null)
    {
        PlannedMember[] members =
        [
            .. from member in current.Members
               let presence = _presence.GetValueOrDefault(member.Id.Value)
               select new PlannedMember(member, presence)
               {
                   IsSpare = member.IsLearner && presence == MemberPresence.Present
                       && !_lagging.Contains(member.Id.Value),
                   Zone = _zones.ElementAtOrDefault((int)member.Id.Value - 1) is > ' ' and var zone ? $"{zone}" : null,
               },
        ];
        NodeIdentity[] newcomers = newcomer is null ? [] : [newcomer];
        return [.. MemberPlanner.Plan(current, new MemberId(1), members, newcomers, (wanted, wanted))];
    }
}
