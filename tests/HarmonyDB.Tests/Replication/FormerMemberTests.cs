using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;
using static HarmonyDB.Tests.Replication.ReplicaCluster;

namespace HarmonyDB.Tests.Replication;

/// <summary>
/// Members whose configuration differs from the others': a removed member learns of its removal, and messages reach the
/// intended member.
/// </summary>
public sealed class FormerMemberTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(3);

    [Fact]
    public void R5_RemovedWhileItWasAway_LearnsItAndStopsAndDeposesNobody()
    {
        ReplicaCluster cluster = Born();
        string away = Follower(cluster);
        ulong id = cluster[away].Replica.View.Identity.MemberId;
        cluster.Down.Add(away);
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new RemoveMember(new MemberId(id))).Outcome);
        Term term = cluster.Leader.Replica.View.Term;

        cluster.Down.Remove(away);
        cluster.Run(AWhile);

        Assert.Single(cluster[away].StopReasons);
        Assert.True(cluster[away].IsRemoved);
        Assert.Equal(term, cluster.Leader.Replica.View.Term);
        Assert.DoesNotContain(cluster.Leader.Replica.View.Configuration!.Members, m => m.Id.Value == id);
    }

    [Fact]
    public void R5_LearnerRemovedWhileItWasAway_LearnsItAndStops()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        cluster.Join("n4");
        cluster.Run(AWhile);
        cluster.Down.Add("n4");
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new RemoveMember(new MemberId(4))).Outcome);
        cluster.Run(AWhile);
        Assert.Empty(cluster["n4"].StopReasons);

        cluster.Down.Remove("n4");
        cluster.Run(AWhile);
        Assert.True(cluster["n4"].IsRemoved);
        Assert.Single(cluster["n4"].StopReasons);
    }

    [Fact]
    public void R5_LearnerRemovedWhileItWasAway_AVoterIsGone_LearnsItAllTheSame()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        cluster.Join("n4");
        cluster.Run(AWhile);
        cluster.Down.Add("n4");
        cluster.Down.Add(Follower(cluster));
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new RemoveMember(new MemberId(4))).Outcome);
        cluster.Run(AWhile);

        cluster.Down.Remove("n4");
        cluster.Run(AWhile);
        Assert.True(cluster["n4"].IsRemoved);
    }

    [Fact]
    public void R6_OwnLostChangeGaveTheLeadersIdToAnother_AnswersTheLeaderWhereItIs()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node old = cluster.Leader;
        cluster.Loses = (from, to, _) => from == old.Name || to == old.Name;
        old.Replica.ProposeChange(1, new AddMember("n5:4053", IsLearner: true));
        cluster.Run(AWhile);
        Assert.Equal(new MemberId(4), cluster.Change(new AddMember("n4:4053", IsLearner: false)).Member);
        cluster.Join("n4");
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.Done, cluster.Transfer(new MemberId(4)).Outcome);

        cluster.Loses = (_, _, _) => false;
        cluster.Run(AWhile);
        Assert.Equal("n4", cluster.Leader.Name);
        Assert.Equal(cluster.Leader.Replica.View.Commit, old.Replica.View.Commit);
    }

    [Fact]
    public void R6_MemberMovesToAnAddressThatIsNotCommitted_IsAnsweredWhereItSpeaksFromNow()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node old = cluster.Leader;
        var moved = new MemberId(cluster[Follower(cluster)].Replica.View.Identity.MemberId);
        cluster.Loses = (from, to, _) => from == old.Name || to == old.Name;
        old.Replica.ProposeChange(1, new UpdateMember(moved, "new:4053"));
        cluster.Run(AWhile);
        AssertAnswers(old.Replica, moved, "old:4053", "old:4053");
        AssertAnswers(old.Replica, moved, "new:4053", "new:4053");
    }

    [Fact]
    public void R6_LeaderMovedWhileAnotherWasAway_IsAnsweredWhereItSpeaksFromNow_AndACopyOfItsFolderGetsNoVote()
    {
        ReplicaCluster cluster = Born();
        var moved = new MemberId(cluster.Leader.Replica.View.Identity.MemberId);
        string known = $"{cluster.Leader.Name}:4053";
        Replica away = cluster[Follower(cluster)].Replica;
        AssertAnswers(away, moved, "copy:4053", known);
        cluster.Loses = (_, _, _) => true;
        cluster.Run(AWhile);
        Assert.True(away.Node!.ConfigurationIndex <= away.View.Commit);
        AssertAnswers(away, moved, "copy:4053", known);

        ReplicaView view = away.View;
        var heartbeat = new AppendEntries(
            moved, new MemberId(view.Identity.MemberId), view.Term, default, default, [], default);
        away.Receive(new PeerFrame(view.Identity.ClusterId, heartbeat), "new:4053");
        Assert.Contains(
            away.TakeEffects(),
            e => e is SendEffect { Message: PeerFrame { Message: AppendEntriesResponse }, Address: "new:4053" });
    }

    [Fact]
    public void R5_VoterRemovedWhileItWasCutOff_ItsGreetingComesFirst_RemembersIt()
    {
        ReplicaCluster cluster = Born();
        string away = Follower(cluster);
        ulong id = cluster[away].Replica.View.Identity.MemberId;
        cluster.Loses = (from, to, _) => from == away || to == away;
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new RemoveMember(new MemberId(id))).Outcome);
        cluster.Run(AWhile);

        cluster.Loses = (from, _, message) => from == away && message is PeerFrame { Message: RequestPreVote };
        cluster.Run(AWhile);
        Assert.True(cluster[away].IsRemoved);
        Assert.Single(cluster[away].StopReasons);
    }

    [Fact]
    public void R5_VoteRequestOfARemovedMember_IsAnsweredWithItsRemovalAndChangesNothing()
    {
        ReplicaCluster cluster = Born();
        string away = Follower(cluster);
        var id = new MemberId(cluster[away].Replica.View.Identity.MemberId);
        cluster.Down.Add(away);
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new RemoveMember(id)).Outcome);
        ReplicaCluster.Node leader = cluster.Leader;
        Term term = leader.Replica.View.Term;
        var asked = new RequestPreVote(
            id, leader.Replica.View.Leader, term, new Term(term.Value + 1), new LogIndex(999), term);
        var told = new List<RaftMessage>();
        cluster.Loses = (_, to, message) =>
        {
            if (to == away && message is PeerFrame frame)
            {
                told.Add(frame.Message);
            }

            return false;
        };

        leader.Replica.Receive(
            new PeerFrame(leader.Replica.View.Identity.ClusterId, asked), ReplicaCluster.Address(away));
        cluster.Execute(leader);

        Assert.Contains(told, m => m is MemberRemoved removed && removed.To == id);
        Assert.Equal((term, true), (leader.Replica.View.Term, leader.Replica.View.IsLeader));
    }

    [Fact]
    public void R6_CandidateIsNotInTheVotersConfigurationYet_GetsItsVote()
    {
        ReplicaCluster cluster = Born();
        cluster.Write(3);
        string behind = Follower(cluster);
        cluster.Down.Add(behind);
        cluster.Change(new AddMember("n4:4053", IsLearner: false));
        cluster.Join("n4");
        cluster.Run(AWhile);
        Assert.False(cluster["n4"].Replica.View.Configuration!.Find(new MemberId(4))!.IsLearner);

        // The old leader is gone, and with it one of the two that knew the newcomer: it leads only with the vote of one
        // that never heard of it.
        ReplicaCluster.Node voter = cluster[behind];
        Assert.Null(voter.Replica.View.Configuration!.Find(new MemberId(4)));
        string gone = cluster.Leader.Name;
        cluster.Down.Remove(behind);
        cluster.Down.Add(gone);
        string other = new[] { "n1", "n2", "n3" }.Single(n => n != gone && n != behind);
        cluster.Loses = (from, to, message) =>
            from == other && message is PeerFrame { Message: RequestVote or RequestPreVote or AppendEntries };
        cluster.Run(TimeSpan.FromSeconds(10));
        Assert.Equal("n4", cluster.Leader.Name);
        Assert.NotNull(voter.Replica.View.Configuration!.Find(new MemberId(4)));
    }

    [Fact]
    public void R5_RemovalIsInTheOwnLogOnly_IsFoundThereAfterARestart()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node leader = cluster.Leader;
        ClusterConfiguration without = leader.Replica.View.Configuration!.Without(new MemberId(1));
        NodeIdentity self = cluster["n1"].Replica.View.Identity;
        var restore = new ReplicaRestore(
            self, without, new LogIndex(7), new HardState(new Term(5), MemberId.None, new LogIndex(7)), new LogIndex(1),
            new LogIndex(7), [(new LogIndex(1), new Term(5))], new LogIndex(7));
        var options = new ReplicaOptions(
            cluster["n1"].Members, TimeSpan.FromMilliseconds(100), TestSettings.Raft);
        var replica = new HarmonyDB.Replication.Replica(options, restore, new SeededRandomSource(3), TimeSpan.Zero);

        replica.Tick(TimeSpan.FromMilliseconds(1));
        SaveIdentityEffect saved = Assert.Single(replica.TakeEffects().OfType<SaveIdentityEffect>());
        Assert.True(saved.IsRemoved);
        replica.IdentitySaved(saved.Identity);
        Assert.Contains(
            "was removed", Assert.Single(replica.TakeEffects().OfType<StopEffect>()).Reason, StringComparison.Ordinal);
        replica.Tick(TimeSpan.FromSeconds(30));
        Assert.DoesNotContain(replica.TakeEffects(), e => e is SaveIdentityEffect or SendEffect { Message: PeerFrame });
    }

    private static void AssertAnswers(Replica replica, MemberId asking, string from, string address)
    {
        ReplicaView view = replica.View;
        var question = new RequestPreVote(
            asking, new MemberId(view.Identity.MemberId), view.Term, new Term(view.Term.Value + 1), default, default);
        replica.Receive(new PeerFrame(view.Identity.ClusterId, question), from);
        Assert.Contains(replica.TakeEffects(), e =>
            e is SendEffect { Message: PeerFrame { Message: RequestPreVoteResponse } } send && send.Address == address);
    }
}
