using HarmonyDB.Raft.Messages;
using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

/// <summary>Who may claim a read, who may witness it, and which testimony confirms it.</summary>
public sealed class WitnessedReadTests
{
    private static readonly MemberId One = new(1);
    private static readonly MemberId Two = new(2);

    // Each digit is a member, and member 1 leads.
    [Theory]
    [InlineData("123", "", "", "23")]
    [InlineData("12", "", "3", "2")]
    [InlineData("123", "", "4", "23")]
    [InlineData("124", "123", "", "2")]
    [InlineData("145", "123", "", null)]
    [InlineData("1234", "", "", null)]
    [InlineData("12345", "", "", null)]
    [InlineData("234", "", "", null)]
    public void Claim_NamesTheMembersThatAreAQuorumWithTheLeader(
        string voters, string outgoing, string learners, string? witnesses)
    {
        var configuration = new Configuration(Members(voters), Members(outgoing), Members(learners));

        var claim = LeaderClaim.Of(configuration, One, new Term(2));

        Assert.Equal(witnesses is null ? null : Members(witnesses), claim?.Witnesses);
    }

    [Theory]
    [InlineData("1", "", "", true)]
    [InlineData("1", "", "23", true)]
    [InlineData("12", "", "", false)]
    [InlineData("12", "1", "", false)]
    [InlineData("1", "12", "", false)]
    [InlineData("2", "1", "", false)]
    [InlineData("2", "", "1", false)]
    public void Member_IsAQuorumAlone_AsTheOnlyVoterOfBothHalves(
        string voters, string outgoing, string learners, bool isAlone) =>
        Assert.Equal(isAlone, Quorum.IsAlone(new(Members(voters), Members(outgoing), Members(learners)), One));

    [Theory]
    [InlineData(2, 5, 1, true)]
    [InlineData(3, 5, 1, true)]
    [InlineData(1, 5, 1, false)]
    [InlineData(4, 5, 1, false)]
    [InlineData(2, 4, 1, false)]
    [InlineData(2, 6, 1, false)]
    [InlineData(2, 5, 3, false)]
    public void Testimony_ConfirmsOnlyFromAWitness_WithTheSameTermAndLeader(
        ulong witness, ulong term, ulong leader, bool confirms)
    {
        var claim = LeaderClaim.Of(new Configuration(Members("123"), [], Members("4")), One, new Term(5))!;

        Assert.Equal(confirms, claim.IsConfirmedBy(new(new MemberId(witness), new Term(term), new MemberId(leader))));
    }

    [Fact]
    public void Leader_ClaimsReads_OnlyOnceItHasCommittedInItsTerm()
    {
        var cluster = new TestCluster(3);
        cluster[1].AdvanceToDeadline();
        cluster.Settle(lost: message => message is AppendEntriesResponse);
        Assert.Equal((Role.Leader, false), (cluster[1].Node.Role, cluster[1].Node.MayClaimReads));

        Assert.True(cluster.Run(TimeSpan.FromSeconds(5), () => cluster[1].Node.HasQuorum));

        Assert.Equal([true, false, false], cluster.Nodes.Values.Select(member => member.Node.MayClaimReads));
    }

    [Fact]
    public void Witnesses_AreTheVotersThatFollowALeader()
    {
        var cluster = new TestCluster(new Configuration(Members("123"), [], Members("4")));
        Assert.Equal([false, false, false, false], Witnesses());

        cluster.Elect(1);
        Assert.Equal(One, cluster[4].Node.Leader);
        Assert.Equal([false, true, true, false], Witnesses());

        cluster[3].AdvanceToDeadline();
        Assert.Equal([false, true, false, false], Witnesses());

        IEnumerable<bool> Witnesses() => cluster.Nodes.Values.Select(member => member.Node.IsWitness);
    }

    [Fact]
    public void FollowerThatHasLostEntries_IsNoWitness()
    {
        var disk = TestCluster.DiskWith(2, 2, 2);
        var restore = disk.Restore(Configuration.ForVoters(Members("123"))) with { MayBeOldCopy = true };
        var node = new RaftNode(TestCluster.Options(Two), restore, new SeededRandomSource(1), TimeSpan.Zero);
        node.Step(new Heartbeat(One, Two, new Term(2), new LogIndex(2), 1) { CommitTerm = new Term(2) });
        Assert.True(node.IsWitness);

        node.Step(new Heartbeat(One, Two, new Term(2), new LogIndex(9), 2) { CommitTerm = new Term(2) });

        Assert.Equal((true, false), (node.HasLostEntries, node.IsWitness));
    }

    [Fact]
    public void DeposedLeader_StillClaims_ButNoWitnessConfirms()
    {
        var cluster = new TestCluster(3);
        var old = cluster.Elect(1).Node;
        var claim = LeaderClaim.Of(old.Configuration, One, old.Term)!;
        Assert.Equal(2, Testimonies().Count(claim.IsConfirmedBy));

        cluster.Isolate(1);
        cluster.Elect(3);

        Assert.True(old.MayClaimReads);
        Assert.False(claim.IsConfirmedBy(Assert.Single(Testimonies())));

        IEnumerable<Testimony> Testimonies() => cluster.Nodes.Values
            .Where(member => member.Node.IsWitness)
            .Select(member => new Testimony(member.Id, member.Node.Term, member.Node.Leader));
    }

    private static MemberId[] Members(string digits) => [.. digits.Select(digit => new MemberId((ulong)(digit - '0')))];
}
