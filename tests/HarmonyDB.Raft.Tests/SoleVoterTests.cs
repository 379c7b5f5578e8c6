using HarmonyDB.Raft.Messages;
using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

public sealed class SoleVoterTests
{
    [Fact]
    public void TryCampaignAlone_OnlyVoter_LeadsOnceItsVoteIsDurable()
    {
        var member = new TestCluster(1, options => options with { CheckQuorum = true, LeaseReads = true })[1];
        member.HoldDisk = true;

        Assert.True(member.Node.TryCampaignAlone());
        member.Pump();
        Assert.Equal(Role.Candidate, member.Node.Role);
        member.Flush();

        Assert.False(member.Node.TryCampaignAlone());
        Assert.Equal((Role.Leader, new Term(1)), (member.Node.Role, member.Node.Term));
    }

    [Theory]
    [InlineData("1 2")]
    [InlineData("2|1")]
    public void TryCampaignAlone_AnotherMemberVotes_DoesNothing(string members) =>
        Assert.False(new TestCluster(TextConfigurationCodec.Parse(members))[1].Node.TryCampaignAlone());

    [Fact]
    public void TryCampaignAlone_LeaderRemovesItself_WaitsUntilThatIsCommitted()
    {
        var cluster = new TestCluster(2);
        var leader = cluster.Elect(1);
        var remaining = cluster[2].Node;

        leader.Node.ProposeConfiguration(TextConfigurationCodec.Encode("2"));
        leader.Pump();
        cluster.Settle(message => remaining.IsOnlyVoter && message is AppendEntriesResponse);

        Assert.Equal((true, Role.Leader), (remaining.IsOnlyVoter, leader.Node.Role));
        Assert.False(remaining.TryCampaignAlone());
    }
}
