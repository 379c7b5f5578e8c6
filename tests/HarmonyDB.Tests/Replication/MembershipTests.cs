using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;
using static HarmonyDB.Tests.Replication.ReplicaCluster;

namespace HarmonyDB.Tests.Replication;

/// <summary>Members that come, go, lead and catch up, decided by replicas in one thread.</summary>
public sealed class MembershipTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(3);

    [Fact]
    public void Add_NodeJoinsAtTheAddress_GetsTheLogAndItsVote()
    {
        ReplicaCluster cluster = Born();
        cluster.Write(5);
        CompleteChangeEffect added = cluster.Change(new AddMember("n4:4053", IsLearner: false));
        Assert.Equal((ChangeOutcome.Done, 4ul), (added.Outcome, added.Member.Value));

        cluster.Join("n4");
        cluster.Run(AWhile);

        ReplicaView view = cluster["n4"].Replica.View;
        Assert.Equal(
            (4ul, cluster.Leader.Replica.View.Identity.ClusterId), (view.Identity.MemberId, view.Identity.ClusterId));
        Assert.Equal(cluster.Leader.Replica.View.Applied, view.Applied);
        Assert.False(view.Configuration!.Find(new MemberId(4))!.IsLearner);
        Assert.Equal("n4", view.Configuration.Find(new MemberId(4))!.Name);
    }

    [Fact]
    public void Add_AddressInOtherLettersThanTheNodeHas_JoinsAllTheSameAndAgainWhenDamaged()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: false));
        cluster.Join("N4");
        cluster.Run(AWhile);
        Assert.Equal(4ul, cluster["N4"].Replica.View.Identity.MemberId);

        cluster.Damage("N4", 999);
        cluster.Run(AWhile);
        Assert.Equal(5ul, cluster["N4"].Replica.View.Identity.MemberId);
    }

    [Fact]
    public void R9_Add_NodeWhoseListNamesNoLeader_IsToldOfItAndGreetsItItself()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: false));
        string leader = cluster.Leader.Name;
        int passedOn = 0;
        cluster.Loses = (from, _, message) =>
        {
            passedOn += message is Hello { Sender.Name: "n4" } && from != "n4" ? 1 : 0;
            return false;
        };

        cluster.Join("n4", without: leader);
        cluster.Run(AWhile);

        Assert.Equal(4ul, cluster["n4"].Replica.View.Identity.MemberId);
        Assert.Equal(leader, cluster.Leader.Name);

        // A relayed Hello may arrive when another directory is there.
        Assert.Equal(0, passedOn);
    }

    [Fact]
    public void R9_BlankFolderAtTheAddressOfABoundMember_IsRefused()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        cluster.Join("n4");
        cluster.Run(AWhile);
        cluster.Wipe("n4", 999);
        cluster.Run(AWhile);

        Assert.Contains(cluster["n4"].StopReasons, r => r.Contains("new to cluster", StringComparison.Ordinal));
        Assert.Equal(0ul, cluster["n4"].Replica.View.Identity.ClusterId);
    }

    [Fact]
    public void Join_NobodyAddedTheAddress_StopsWithTheRemedy()
    {
        ReplicaCluster cluster = Born();
        cluster.Join("n4");
        cluster.Run(AWhile);
        Assert.Contains(
            cluster["n4"].StopReasons, r => r.Contains("harmony member add n4:4053", StringComparison.Ordinal));
    }

    [Fact]
    public void Join_NobodyAddedTheAddress_LeaderIsNotListed_StopsWithTheRemedyAllTheSame()
    {
        ReplicaCluster cluster = Born();
        cluster.Join("n4", without: cluster.Leader.Name);
        cluster.Run(AWhile);
        Assert.Contains(
            cluster["n4"].StopReasons, r => r.Contains("harmony member add n4:4053", StringComparison.Ordinal));
    }

    [Fact]
    public void Join_OnlyListedMemberIsBehind_IsNotRefusedAndJoinsOnceThatOneKnowsMore()
    {
        ReplicaCluster cluster = Born();
        string behind = Follower(cluster);
        cluster.Loses = (from, to, _) => (from == behind && to != "n4") || (to == behind && from != "n4");
        cluster.Change(new AddMember("n4:4053", IsLearner: false));
        cluster.Join("n4", without: [.. new[] { "n1", "n2", "n3" }.Where(n => n != behind)]);
        cluster.Run(AWhile);
        Assert.Empty(cluster["n4"].StopReasons);

        cluster.Loses = (_, _, _) => false;
        cluster.Run(AWhile);
        Assert.Empty(cluster["n4"].StopReasons);
        Assert.Equal(4ul, cluster["n4"].Replica.View.Identity.MemberId);
    }

    [Fact]
    public void Replace_LearnerWithoutAVote_ItsSuccessorHasNoneEither()
    {
        ReplicaCluster cluster = Born();
        foreach (string name in new[] { "n4", "n5" })
        {
            cluster.Change(new AddMember($"{name}:4053", IsLearner: true));
            cluster.Join(name);
            cluster.Run(AWhile);
        }

        Assert.Equal(ChangeOutcome.Done, cluster.Change(new ReplaceMember(new MemberId(4), new MemberId(5))).Outcome);
        Assert.Equal(
            [1ul, 2ul, 3ul],
            cluster.Leader.Replica.View.Configuration!.Members.Where(m => !m.IsLearner).Select(m => m.Id.Value));
        Assert.True(cluster.Leader.Replica.View.Configuration!.Find(new MemberId(5))!.IsLearner);
    }

    [Fact]
    public void Update_TheOthersCannotDecideWithoutTheMember_IsRefused()
    {
        var cluster = new ReplicaCluster("n1", "n2");
        cluster.Run(AWhile);
        MemberId other = cluster.Leader.Replica.View.Configuration!.Members
            .First(m => m.Id != cluster.Leader.Replica.View.Leader)
            .Id;
        Assert.Equal(ChangeOutcome.TooFewVoters, cluster.Change(new UpdateMember(other, "nowhere:4053")).Outcome);
        string address = cluster.Leader.Replica.View.Configuration!.Find(other)!.RaftAddress;
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new UpdateMember(other, address)).Outcome);
        cluster.Run(AWhile);
        Assert.Equal(2, cluster.Leader.Replica.View.Configuration!.Members.Count);
    }

    [Fact]
    public void Update_TheLeaderItself_IsRefusedWhileTheOthersCannotDecideWithoutIt()
    {
        ReplicaCluster cluster = Born();
        var update = new UpdateMember(cluster.Leader.Replica.View.Leader, "nowhere:4053");
        string moved = cluster.Leader.Name;
        string away = Follower(cluster);
        cluster.Down.Add(away);
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.TooFewVoters, cluster.Change(update).Outcome);

        cluster.Down.Remove(away);
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.Done, cluster.Change(update).Outcome);
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new UpdateMember(update.Member, Address(moved))).Outcome);
        cluster.Run(AWhile);
        Assert.Equal(cluster.Leader.Replica.View.Commit, cluster[moved].Replica.View.Commit);
    }

    [Fact]
    public void Update_AfterOneToNowhere_DoesNotCountWhoWasHeardAtTheAddressBefore()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node leader = cluster.Leader;
        MemberId[] others =
        [
            .. leader.Replica.View.Configuration!.Members.Select(m => m.Id)
                .Where(id => id != leader.Replica.View.Leader),
        ];
        leader.Replica.ProposeChange(98, new UpdateMember(others[0], "nowhere:4053"));
        cluster.Execute(leader);
        cluster.Run(TimeSpan.FromMilliseconds(50));
        Assert.Equal(
            ChangeOutcome.Done, leader.Told.OfType<CompleteChangeEffect>().Single(a => a.ChangeId == 98).Outcome);
        leader.Replica.ProposeChange(99, new UpdateMember(others[1], "nowhere2:4053"));
        cluster.Execute(leader);
        Assert.Equal(
            ChangeOutcome.Busy, leader.Told.OfType<CompleteChangeEffect>().Single(a => a.ChangeId == 99).Outcome);

        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.TooFewVoters, cluster.Change(new UpdateMember(others[1], "nowhere2:4053")).Outcome);
    }

    [Fact]
    public void Remove_JustAfterAnUpdate_DoesNotWaitIfTheOthersHaveAQuorum()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node leader = cluster.Leader;
        MemberId moved = leader.Replica.View.Configuration!.Members.First(m => m.Id != leader.Replica.View.Leader).Id;
        MemberChange[] changes = [new UpdateMember(moved, "nowhere:4053"), new RemoveMember(moved)];

        foreach (MemberChange change in changes)
        {
            leader.Replica.ProposeChange(99, change);
            cluster.Execute(leader);
            cluster.Run(TimeSpan.FromMilliseconds(50));
        }

        Assert.Equal(
            [ChangeOutcome.Done, ChangeOutcome.Done],
            leader.Told.OfType<CompleteChangeEffect>().Where(a => a.ChangeId == 99).Select(a => a.Outcome));
    }

    [Fact]
    public void Update_TheLeaderBeforeItIsThere_AnotherLeadsWhomAllFind()
    {
        ReplicaCluster cluster = Born();
        string moved = cluster.Leader.Name;
        Assert.Equal(
            ChangeOutcome.Done,
            cluster.Change(new UpdateMember(cluster.Leader.Replica.View.Leader, "new:4053")).Outcome);
        cluster.Run(AWhile);
        Assert.NotEqual(moved, cluster.Leader.Name);
        string other = new[] { "n1", "n2", "n3" }.Single(n => n != moved && n != cluster.Leader.Name);
        Assert.Equal(Address(cluster.Leader.Name), cluster[other].Replica.View.LeaderAddress);
    }

    [Fact]
    public void Update_TheLeaderBeforeItIsThere_ItLearnsThatAnotherLeads()
    {
        var cluster = new ReplicaCluster(options => options with { CheckQuorum = false }, "n1", "n2", "n3");
        cluster.Run(AWhile);
        ReplicaCluster.Node moved = cluster.Leader;
        Assert.Equal(
            ChangeOutcome.Done, cluster.Change(new UpdateMember(moved.Replica.View.Leader, "new:4053")).Outcome);
        cluster.Run(AWhile);
        Assert.False(moved.Replica.View.IsLeader);
    }

    [Fact]
    public void Update_TheOnlyVoter_IsDone()
    {
        var alone = new ReplicaCluster("n1");
        alone.Run(AWhile);
        alone["n1"].Replica.ProposeChange(1, new UpdateMember(new MemberId(1), "n9:4053"));
        alone.Execute(alone["n1"]);
        Assert.Equal(ChangeOutcome.Done, alone["n1"].Told.OfType<CompleteChangeEffect>().Single().Outcome);

        // It is still where it was, and says so.
        alone.Run(AWhile);
        Assert.Equal(Address("n1"), Assert.Single(alone["n1"].Replica.View.Configuration!.Members).RaftAddress);
    }

    [Fact]
    public void Update_AskedOfALeaderThatHasJustBegun_IsToBeTriedAgain()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node gone = cluster.Leader;
        var update = new UpdateMember(gone.Replica.View.Leader, "n9:4053");
        cluster.Loses = (_, _, message) => message is PeerFrame { Message: AppendEntriesResponse };
        ReplicaCluster.Node leader = LeaderAfter(cluster, gone);
        leader.Replica.ProposeChange(99, update);
        cluster.Execute(leader);
        Assert.Equal(ChangeOutcome.Busy, leader.Told.OfType<CompleteChangeEffect>().Single().Outcome);

        cluster.Loses = (_, _, _) => false;
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.Done, cluster.Change(update).Outcome);
    }

    [Fact]
    public void Replace_LearnerThatHasCaughtUp_TakesAVotersPlaceThroughAJointConfiguration()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node leader = cluster.Leader;
        MemberId goes = leader.Replica.View.Configuration!.Members.First(m => m.Id != leader.Replica.View.Leader).Id;
        var comes = new MemberId(4);
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        Assert.Equal(ChangeOutcome.NotCaughtUp, cluster.Change(new ReplaceMember(goes, comes)).Outcome);
        cluster.Join("n4");
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.NotFound, cluster.Change(new ReplaceMember(goes, new MemberId(9))).Outcome);
        Assert.Equal(
            ChangeOutcome.NotLearner, cluster.Change(new ReplaceMember(goes, leader.Replica.View.Leader)).Outcome);

        leader.Replica.ProposeChange(77, new ReplaceMember(goes, comes));
        leader.Replica.ProposeChange(78, new RemoveMember(comes));
        cluster.Execute(leader);
        cluster.Run(AWhile);

        CompleteChangeEffect[] answers = [.. leader.Told.OfType<CompleteChangeEffect>().Where(a => a.ChangeId >= 77)];
        Assert.Equal(
            [(78ul, ChangeOutcome.Busy), (77ul, ChangeOutcome.Done)], answers.Select(a => (a.ChangeId, a.Outcome)));
        ClusterConfiguration[] steps =
        [
            .. leader.Log.Where(e => e.Kind == EntryKind.Configuration)
                .Select(e => ClusterConfiguration.Parse(e.Payload.Span)),
        ];
        Assert.Equal([false, true, false], steps[^3..].Select(s => s.IsJoint));
        Assert.All(steps, step => Assert.True(step.Members.Count(m => !m.IsLearner) >= 3));
        Assert.Null(steps[^1].Find(goes));
        Assert.False(steps[^1].Find(comes)!.IsLearner);
    }

    [Fact]
    public void Replace_TheLeader_AnotherLeadsWithTheNewVoter()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        cluster.Join("n4");
        cluster.Run(AWhile);
        ReplicaCluster.Node old = cluster.Leader;

        Assert.Equal(
            ChangeOutcome.Done,
            cluster.Change(new ReplaceMember(new MemberId(old.Replica.View.Identity.MemberId), new MemberId(4)))
                .Outcome);
        Assert.True(old.IsRemoved);
        cluster.Down.Add(old.Name);
        cluster.Run(AWhile);
        Assert.Equal(3, cluster.Leader.Replica.View.Configuration!.Members.Count(m => !m.IsLearner));
    }

    [Fact]
    public void R15_LeaderRemovesItself_StopsAndTheOthersElect()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node old = cluster.Leader;
        Assert.Equal(
            ChangeOutcome.Done,
            cluster.Change(new RemoveMember(new MemberId(old.Replica.View.Identity.MemberId))).Outcome);
        Assert.Single(old.StopReasons);
        Assert.True(old.IsRemoved);
        cluster.Down.Add(old.Name);
        cluster.Run(AWhile);
        Assert.Equal(2, cluster.Leader.Replica.View.Configuration!.Members.Count);
    }

    [Fact]
    public void R10_LearnerUpdated_StaysALearnerAndCanBePromoted()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        cluster.Join("n4");
        cluster.Run(AWhile);
        var id = new MemberId(4);

        Assert.Equal(ChangeOutcome.Done, cluster.Change(new UpdateMember(id, "n4:4054")).Outcome);
        Assert.True(cluster.Leader.Replica.View.Configuration!.Find(id)!.IsLearner);
        Assert.Equal(ChangeOutcome.Done, cluster.Change(new PromoteMember(id)).Outcome);
        Assert.Equal(ChangeOutcome.NotLearner, cluster.Change(new PromoteMember(id)).Outcome);
    }

    [Fact]
    public void Promote_LearnerThatIsGone_IsRefusedAndTheRestKeepTheirQuorum()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        cluster.Join("n4");
        cluster.Run(AWhile);
        cluster.Down.Add("n4");
        cluster.Down.Add(Follower(cluster));
        cluster.Run(AWhile);

        Assert.Equal(ChangeOutcome.NotCaughtUp, cluster.Change(new PromoteMember(new MemberId(4))).Outcome);
        cluster.Run(AWhile);
        Assert.NotNull(cluster.Leader);
    }

    [Fact]
    public void Change_ThatMakesNoSense_IsRefusedAndChangesNothing()
    {
        ReplicaCluster cluster = Born();
        Assert.Equal(ChangeOutcome.NotFound, cluster.Change(new RemoveMember(new MemberId(9))).Outcome);
        Assert.Equal(ChangeOutcome.AddressTaken, cluster.Change(new AddMember("N2:4053", IsLearner: true)).Outcome);
        Assert.Equal(ChangeOutcome.AddressTaken, cluster.Change(new UpdateMember(new MemberId(1), "n2:4053")).Outcome);
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        Assert.Equal(ChangeOutcome.NotCaughtUp, cluster.Change(new PromoteMember(new MemberId(4))).Outcome);
        Assert.Equal(4, cluster.Leader.Replica.View.Configuration!.Members.Count);
    }

    [Fact]
    public void Remove_VoterThatTheRestCannotDoWithout_IsRefused()
    {
        ReplicaCluster cluster = Born();
        string away = Follower(cluster);
        cluster.Down.Add(away);
        cluster.Run(AWhile);
        ReplicaCluster.Node other =
            new[] { "n1", "n2", "n3" }.Select(n => cluster[n]).Single(n => n.Name != away && n != cluster.Leader);
        Assert.Equal(
            ChangeOutcome.TooFewVoters,
            cluster.Change(new RemoveMember(new MemberId(other.Replica.View.Identity.MemberId))).Outcome);
        Assert.Equal(
            ChangeOutcome.Done,
            cluster.Change(new RemoveMember(new MemberId(cluster[away].Replica.View.Identity.MemberId))).Outcome);
    }

    [Fact]
    public void Remove_AskedOfALeaderThatHasJustBegun_DoesNotTakeTheDeadForThere()
    {
        ReplicaCluster cluster = Born();
        ReplicaCluster.Node dead = cluster.Leader;
        ReplicaCluster.Node leader = LeaderAfter(cluster, dead);
        ReplicaCluster.Node other =
            new[] { "n1", "n2", "n3" }.Select(n => cluster[n]).Single(n => n != dead && n != leader);
        cluster.Run(TimeSpan.FromMilliseconds(50));
        var remove = new RemoveMember(new MemberId(other.Replica.View.Identity.MemberId));
        Assert.Equal(ChangeOutcome.Busy, cluster.Change(remove).Outcome);
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.TooFewVoters, cluster.Change(remove).Outcome);
    }

    [Fact]
    public void R11_Transfer_ToALearnerOrAStrangerIsRefused_ToAVoterIsDone()
    {
        ReplicaCluster cluster = Born();
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        cluster.Join("n4");
        cluster.Run(AWhile);
        Assert.Equal(ChangeOutcome.BadTransferTarget, cluster.Transfer(new MemberId(4)).Outcome);
        Assert.Equal(ChangeOutcome.BadTransferTarget, cluster.Transfer(new MemberId(77)).Outcome);

        var target = new MemberId(cluster[Follower(cluster)].Replica.View.Identity.MemberId);
        Assert.Equal(ChangeOutcome.Done, cluster.Transfer(target).Outcome);
        Assert.Equal(target, cluster.Leader.Replica.View.Leader);
        Assert.Equal(ChangeOutcome.Done, cluster.Transfer(MemberId.None).Outcome);
        Assert.NotEqual(target, cluster.Leader.Replica.View.Leader);
    }

    [Fact]
    public void Snapshot_FollowerLacksWhatTheLogNoLongerHas_GetsTheStateAndGoesOnFromThere()
    {
        ReplicaCluster cluster = Born();
        string away = Follower(cluster);
        cluster.Down.Add(away);
        cluster.Write(20);
        cluster.TruncateLogs();
        cluster.Down.Remove(away);
        cluster.Run(AWhile);

        Assert.Single(cluster[away].Snapshots.Installed);
        cluster.Write(3);
        Assert.Equal(cluster.Leader.Replica.View.Applied, cluster[away].Replica.View.Applied);
        Assert.DoesNotContain(
            cluster[away].Applied, e => e.Index.Value > 10 && e.Index.Value <= cluster[away].Snapshots.Installed[0]);
    }

    [Fact]
    public void R47_Snapshot_FollowerAwayAgainAndAgain_InstallsOneAfterTheOther()
    {
        ReplicaCluster cluster = Born();
        string away = Follower(cluster);
        for (int round = 0; round < 3; round++)
        {
            cluster.Down.Add(away);
            cluster.Write(10);
            cluster.TruncateLogs();
            cluster.Down.Remove(away);
            cluster.Run(AWhile);
        }

        Assert.Equal(3, cluster[away].Snapshots.Installed.Count);
        Assert.Equal(cluster.Leader.Replica.View.Applied, cluster[away].Replica.View.Applied);
    }

    [Fact]
    public void Snapshot_ReceiversDiskIsFullFirst_ArrivesAtALaterTry()
    {
        ReplicaCluster cluster = Born();
        string away = Follower(cluster);
        cluster.Down.Add(away);
        cluster.Write(10);
        cluster.TruncateLogs();
        cluster[away].Snapshots.Refusals = 2;
        cluster.Down.Remove(away);
        cluster.Run(TimeSpan.FromSeconds(10));
        Assert.Single(cluster[away].Snapshots.Installed);
    }

    [Fact]
    public void Snapshot_NodeThatJoinsALongRunningCluster_GetsItAndTheMembersWithIt()
    {
        ReplicaCluster cluster = Born();
        cluster.Write(20);
        cluster.Change(new AddMember("n4:4053", IsLearner: true));
        cluster.TruncateLogs();
        cluster.Join("n4");
        cluster.Run(AWhile);
        Assert.NotEmpty(cluster["n4"].Snapshots.Installed);
        Assert.Equal(4, cluster["n4"].Replica.View.Configuration!.Members.Count);
        Assert.Equal(cluster.Leader.Replica.View.Applied, cluster["n4"].Replica.View.Applied);
    }

    [Fact]
    public void Add_AnotherNewMemberWasLostBeforeItCaughtUp_GetsItsVoteAllTheSame()
    {
        ReplicaCluster cluster = Born();
        cluster.Loses = (_, to, message) => to == "n4" && message is PeerFrame { Message: AppendEntries };
        cluster.Change(new AddMember("n4:4053", IsLearner: false));
        cluster.Join("n4");
        cluster.Run(AWhile);
        Assert.True(cluster.Leader.Replica.View.Configuration!.Find(new MemberId(4))!.IsBound);

        cluster.Down.Add("n4");
        cluster.Change(new AddMember("n5:4053", IsLearner: false));
        cluster.Join("n5");
        cluster.Run(AWhile);
        Assert.False(cluster.Leader.Replica.View.Configuration!.Find(new MemberId(5))!.IsLearner);
    }

    [Fact]
    public void R1_ChangeThatIsLostAsItsLeaderIsDeposed_IsNotSaidToBeDone()
    {
        var cluster = new ReplicaCluster(options => options with { CheckQuorum = false }, "n1", "n2", "n3");
        cluster.Run(AWhile);
        ReplicaCluster.Node deposed = cluster.Leader;

        // The first it hears of its successor replaces the change in its log; no other member ever had it.
        cluster.Loses = (from, to, message) =>
            from == deposed.Name
            || (to == deposed.Name && message is not PeerFrame { Message: AppendEntries { Entries.Count: > 0 } });
        deposed.Replica.ProposeChange(99, new AddMember("n4:4053", IsLearner: true));
        cluster.Execute(deposed);
        cluster.Run(AWhile);

        Assert.NotEqual(deposed.Name, cluster.Leader.Name);
        Assert.Equal(
            ChangeOutcome.Unknown, deposed.Told.OfType<CompleteChangeEffect>().Single(a => a.ChangeId == 99).Outcome);
    }

    /// <summary>Switches the leader off, and gives the next one as soon as it leads.</summary>
    private static ReplicaCluster.Node LeaderAfter(ReplicaCluster cluster, ReplicaCluster.Node gone)
    {
        cluster.Down.Add(gone.Name);
        ReplicaCluster.Node[] rest = [.. new[] { "n1", "n2", "n3" }.Select(n => cluster[n]).Where(n => n != gone)];
        while (!rest.Any(n => n.Replica.View.IsLeader))
        {
            cluster.Run(TimeSpan.FromMilliseconds(10));
        }

        return rest.Single(n => n.Replica.View.IsLeader);
    }
}
