using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>What a leader makes of who is there: one safe change at a time.</summary>
public sealed class MemberPlannerTests
{
    private const string Leader = "a:1";
    private static readonly string[] Founders = [Leader, "b:1", "c:1"];
    private readonly MemberPlanner _planner = new(expected: 3, membersMaximum: 6);
    private readonly Dictionary<ulong, ulong> _match = [];

    [Fact]
    public void Next_AllAreThere_Nothing() => Assert.Null(Next(Cluster(), Founders));

    [Fact]
    public void Next_NodeCame_ItLearns_AndVotesOnlyIfAVoterIsMissing()
    {
        Assert.Equal(new AddMember("d:1", IsLearner: true), Next(Cluster(), [.. Founders, "d:1"]));
        Assert.Equal(new AddMember("d:1", IsLearner: false), Next(Cluster().Without(new MemberId(3)), [Leader, "b:1", "d:1"]));
    }

    [Fact]
    public void Next_VoterIsGoneWithoutReplacement_ItStays() => Assert.Null(Next(Cluster(), [Leader, "b:1"], "c:1"));

    [Fact]
    public void Next_VoterIsMissedNotForLong_ItStays() => Assert.Null(Next(WithSpare(isBound: true), [Leader, "b:1", "d:1"]));

    [Fact]
    public void Next_VoterIsGoneAndASpareIsThere_TheSpareTakesItsPlaceInOneChange()
    {
        ClusterConfiguration configuration = WithSpare(isBound: true);
        string[] there = [Leader, "b:1", "d:1"];

        Assert.Equal(new ReplaceMember(new MemberId(3), new MemberId(4)), Next(configuration, there, "c:1"));
        configuration = configuration.WithVoter(new MemberId(4));
        Assert.Equal(new RemoveMember(new MemberId(3)), Next(configuration, there, "c:1"));
        Assert.Null(Next(configuration.Without(new MemberId(3)), there, "c:1"));
    }

    [Fact]
    public void Next_SpareHasNoFolderYet_NobodyIsPromoted() => Assert.Null(Next(WithSpare(isBound: false), [Leader, "b:1", "d:1"], "c:1"));

    [Fact]
    public void Next_HostOfARemovedMemberLivesOn_TheSpareIsPromotedAllTheSame()
    {
        ClusterConfiguration configuration = WithSpare(isBound: true).Without(new MemberId(3));
        string[] there = [.. Founders, "d:1"];
        Assert.Equal(new PromoteMember(new MemberId(4)), Next(configuration, there));

        // It was asked to be a member again before there was a spare, and has no folder to be one with.
        configuration = Cluster().Without(new MemberId(3)).WithLearner("c:1", wantsVote: true);
        Assert.Equal(new AddMember("d:1", IsLearner: true), Next(configuration, there));
        configuration = Bound(configuration.WithLearner("d:1", wantsVote: false));
        Assert.Equal(new PromoteMember(new MemberId(5)), Next(configuration, there));
        Assert.Equal(new RemoveMember(new MemberId(4)), Next(configuration, [Leader, "b:1", "d:1"], "c:1"));
    }

    [Fact]
    public void Next_OneOfTwoSparesCannotCatchUp_TheOtherTakesTheVotersPlace()
    {
        (_match[4], _match[5]) = (10, 900);
        ClusterConfiguration configuration = Bound(WithSpare(isBound: true).WithLearner("e:1", wantsVote: false));
        Assert.Equal(new ReplaceMember(new MemberId(3), new MemberId(5)), Next(configuration, [Leader, "b:1", "d:1", "e:1"], "c:1"));
    }

    [Fact]
    public void Next_SpareCannotCatchUpWhereAVoterIsMissing_WhicheverHasMostIsToVote()
    {
        (_match[2], _match[4]) = (9000, 10);
        ClusterConfiguration configuration = WithSpare(isBound: true).Without(new MemberId(3));
        Assert.Equal(new AddMember("e:1", IsLearner: true), Next(configuration, [Leader, "b:1", "d:1", "e:1"]));
        Assert.Equal(new PromoteMember(new MemberId(4)), Next(configuration, [Leader, "b:1", "d:1"]));
        _match[5] = 8990;
        Assert.Equal(new PromoteMember(new MemberId(5)), Next(Bound(configuration.WithLearner("e:1", wantsVote: false)), [Leader, "b:1", "d:1", "e:1"]));
        _match[4] = 8990;
        Assert.Equal(new PromoteMember(new MemberId(4)), Next(configuration, [Leader, "b:1", "d:1", "e:1"]));
    }

    [Fact]
    public void Next_AddressInOtherLetters_IsNoStranger() => Assert.Null(Next(WithSpare(isBound: true), [.. Founders, "D:1"]));

    [Fact]
    public void Next_SpareIsGone_ItLeaves() => Assert.Equal(new RemoveMember(new MemberId(4)), Next(WithSpare(isBound: true), Founders, "d:1"));

    [Fact]
    public void Next_LeaderItselfIsNotSeen_ItStays() => Assert.Null(Next(WithSpare(isBound: true), ["b:1", "c:1", "d:1"], Leader));

    [Fact]
    public void Next_AsManyMembersAsThereCanBe_NobodyIsAdded()
    {
        ClusterConfiguration full = Cluster().WithLearner("d:1", wantsVote: false).WithLearner("e:1", wantsVote: false).WithLearner("f:1", wantsVote: false);

        Assert.Null(Next(full, [.. Founders, "d:1", "e:1", "f:1", "g:1"]));
    }

    [Fact]
    public void Next_AnyNodesComeAndGo_VotersAreNeverFewerThanExpected()
    {
        for (int seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            ClusterConfiguration configuration = Cluster();
            for (int step = 0; step < 100; step++)
            {
                string[] all = [Leader, "b:1", "c:1", "d:1", "e:1", "f:1", "g:1"];
                string[] there = [.. all.Where(a => a == Leader || random.Next(4) > 0)];
                configuration = Apply(configuration, _planner.Next(configuration, Leader, there, m => Presence(there, random.Next(2) == 0, m), _ => 0));
                int voters = configuration.Members.Count(m => !m.IsLearner);
                Assert.True(voters == 3 && configuration.Members.Count <= 6 && configuration.Find(new MemberId(1)) is not null, $"seed {seed}: {voters} voters");
            }
        }
    }

    private static ClusterConfiguration Apply(ClusterConfiguration configuration, MemberChange? change) => change switch
    {
        AddMember add => Bound(configuration.WithLearner(add.RaftAddress, wantsVote: !add.IsLearner)),
        PromoteMember promote => configuration.WithVoter(promote.Member),
        RemoveMember remove => configuration.Without(remove.Member),
        ReplaceMember replace => configuration.WithVoter(replace.Successor).Without(replace.Member),
        _ => configuration,
    };

    private static ClusterConfiguration Cluster() => ClusterConfiguration.Initial(7, [.. Founders.Select(Identity)]);

    private static ClusterConfiguration WithSpare(bool isBound)
    {
        ClusterConfiguration configuration = Cluster().WithLearner("d:1", wantsVote: false);
        return isBound ? Bound(configuration) : configuration;
    }

    private static ClusterConfiguration Bound(ClusterConfiguration configuration) =>
        configuration.WithBinding(configuration.Members[^1].Id, Identity(configuration.Members[^1].RaftAddress));

    private static NodeIdentity Identity(string address) => new(address, address, [], Guid.NewGuid(), 0, 0);

    private MemberChange? Next(ClusterConfiguration configuration, string[] there, params string[] gone) =>
        _planner.Next(configuration, Leader, there, m => Presence(there, gone.Contains(m.RaftAddress), m), m => _match.GetValueOrDefault(m.Id.Value));

    private static MemberPresence Presence(string[] there, bool isGone, ClusterMember member) =>
        there.Contains(member.RaftAddress) ? MemberPresence.There : isGone ? MemberPresence.Gone : MemberPresence.Missed;
}
