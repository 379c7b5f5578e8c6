using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Simulation.Tests;

/// <summary>Deployments whose members come from Akka.Cluster: the situations that the random operator avoids.</summary>
public sealed class LifecycleTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(40);

    private readonly Deployment _world = new(seed: 1) { ReplaceAfter = TimeSpan.FromSeconds(20) };

    [Fact]
    public void RandomOperator_SameSeed_SameTrace() => Assert.Equal(RandomOperator.Run(7), RandomOperator.Run(7));

    [Fact]
    public void EmptyNodesStartWithTheOnlyDirectoryLeft_NoneBootstraps_EvenAfterItHasStopped()
    {
        Pod[] old = _world.Bootstrap(3);
        _world.Stop(old);
        _world.Cluster.MinMembers = 4;
        Pod[] empty = [_world.Start(), _world.Start(), _world.Start()];
        _world.Run(TimeSpan.FromSeconds(5));
        Pod survivor = _world.Start(old[0].Volume);
        _world.Run(AWhile);

        Assert.All(empty, pod => Assert.Equal(HealthLevel.Unhealthy, pod.Health.Level));
        AssertHealth(survivor, HealthLevel.Degraded, "2 of 3 voters are missing");
        Assert.Contains(
            survivor.Notices, notice => notice.Text.Contains("DataDirectoryRecovery", StringComparison.Ordinal));

        _world.Stop(survivor);
        _world.Run(AWhile);
        Assert.All(empty, pod => AssertHealth(pod, HealthLevel.Unhealthy, "A database has existed"));

        _world.Start(Volume.Restore(survivor.Volume, _world.NewBirthId(), _world.NextId()));
        _world.RunUntil("the empty nodes to join", () => empty.All(pod => pod.CanRead));
    }

    [Fact]
    public void AnUpNodeDoesNotRespond_NoneBootstraps()
    {
        Pod silent = _world.Start();
        _world.Delivers = (from, _) => from != silent;
        _world.Cluster.MinMembers = 4;
        Pod[] others = [_world.Start(), _world.Start(), _world.Start()];

        _world.Run(AWhile);

        Assert.All(others, pod => AssertHealth(pod, HealthLevel.Unhealthy, $"until {silent.Address} responded"));
        _world.Delivers = (_, _) => true;
        _world.CheckServes();
    }

    [Fact]
    public void AllNodesJoin_NoneBootstraps_AndTheyAreReadyOnlyUntilAllHaveStarted()
    {
        var settings = new PodSettings { Joins = true };
        Pod first = _world.Start(settings: settings);
        _world.RunUntil("readiness", () => first.IsReady, seconds: 10);
        _world.Start(settings: settings);
        _world.Start(settings: settings);

        _world.Run(AWhile);

        Assert.All(_world.Pods, pod => AssertHealth(pod, HealthLevel.Unhealthy, "join = on"));
    }

    [Fact]
    public void OrderedRestart_TheFirstVolumeIsLost_DoesNotDeadlock()
    {
        Pod[] old = _world.Bootstrap(3);
        _world.Stop(old);

        foreach (Volume? volume in new[] { null, old[1].Volume, old[2].Volume })
        {
            _world.Start(volume);
            _world.RunUntil("readiness", () => _world.Pods.All(pod => pod.IsReady));
        }

        _world.CheckServes();
    }

    [Fact]
    public void NodeCannotJoinAkkaCluster_IsUnhealthyAtFirst_AndThenLetsTheNextPodStart()
    {
        Pod pod = _world.Start(settings: new PodSettings { JoinsAkkaCluster = false });

        _world.Run(TimeSpan.FromSeconds(25));
        Assert.False(pod.IsReady);
        _world.Run(TimeSpan.FromSeconds(10));
        Assert.True(pod.IsReady);
    }

    [Fact]
    public void LaggingNode_IsUnhealthy()
    {
        Pod[] pods = _world.Bootstrap(3);
        Pod follower = pods.First(pod => !pod.View.IsLeader);
        _world.Stop(follower);
        _world.Delivers = (_, send) => send is not { Message: PeerFrame { Message: Raft.Messages.AppendEntries } }
            || send.Address != follower.Address;

        Pod back = _world.Start(follower.Volume, follower.Address);
        _world.Run(AWhile);

        AssertHealth(back, HealthLevel.Unhealthy, "catching up");
    }

    [Fact]
    public void OlderDatabaseArrivesLater_ItStops_AndProductionIsDegradedForAWhile()
    {
        Volume older = SingleVoterVolume();
        Pod[] production = _world.Bootstrap(3);

        Pod stray = _world.Start(older);
        _world.RunUntil("the stray to stop", () => !stray.IsRunning);
        _world.Run(TimeSpan.FromSeconds(1));

        Assert.Contains($"To keep {older.Identity.ClusterId:x16}", stray.StopReason, StringComparison.Ordinal);
        Assert.Contains("minutes old, 1.0 MiB", stray.StopReason, StringComparison.Ordinal);
        Assert.All(production, pod => AssertHealth(pod, HealthLevel.Degraded, "Two databases"));
        Assert.All(production, pod => Assert.Single(pod.Notices, notice => notice.Kind == NoticeKind.Conflict));
        _world.Run(2 * AWhile);
        Assert.All(production, pod => Assert.Equal(HealthLevel.Healthy, pod.Health.Level));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DatabasesArriveTogether_TheOlderWins_AndARestoredOneOutranksItsSource(bool isRestored)
    {
        Volume source = SingleVoterVolume();
        Volume other = isRestored ? Volume.Restore(source, _world.NewBirthId(), _world.NextId()) : SingleVoterVolume();
        _world.Cluster.MinMembers = 2;

        Pod first = _world.Start(source);
        Pod second = _world.Start(other);
        _world.Run(AWhile);

        (Pod winner, Pod loser) = isRestored ? (second, first) : (first, second);
        Assert.Contains(isRestored ? "restored later" : "the older one", loser.StopReason, StringComparison.Ordinal);
        Assert.True(winner.IsRunning);
    }

    [Fact]
    public void TwoDifferentBackupsAreRestored_TheLaterOneWins_AndTheOtherIsNotSetAside()
    {
        Pod source = _world.Bootstrap(1, new PodSettings { ExpectedVoters = 1 })[0];
        var early = Volume.Restore(source.Volume, _world.NewBirthId(), _world.NextId());
        _world.Run(AWhile);
        _world.Stop(source);
        _world.Cluster.MinMembers = 2;

        Pod loser = _world.Start(early);
        _world.Start(Volume.Restore(source.Volume, _world.NewBirthId(), _world.NextId()));
        _world.Run(AWhile);

        Assert.Contains("Two databases", loser.StopReason, StringComparison.Ordinal);
        Assert.False(early.IsRemoved);
    }

    [Fact]
    public void SeedRestartsInAnAkkaClusterOfItsOwn_AllAreDegraded_AndItIsNeverReplaced()
    {
        Pod[] pods = _world.Bootstrap(4);
        Pod seed = pods.First(pod => pod.View is { IsLeader: false } view && view.Identity.MemberId <= 3);
        seed.Kill();

        Pod alone = _world.Start(seed.Volume, seed.Address, new PodSettings { Cluster = new AkkaClusterModel() });
        _world.Run(2 * AWhile);

        Assert.All(_world.Pods, pod => AssertHealth(pod, HealthLevel.Degraded, "different Akka.Clusters"));
        Assert.True(alone.CanRead);
        Assert.Contains(seed.Address, Voters());
    }

    [Fact]
    public void SeedRestartsAloneWithAnEmptyDisk_ItBootstrapsNothing()
    {
        var one = new PodSettings { ExpectedVoters = 1 };
        Pod[] pods = _world.Bootstrap(2, one);
        Pod seed = pods.First(pod => !pod.View.IsLeader);
        seed.Kill();

        Pod alone = _world.Start(null, seed.Address, one with { Cluster = new AkkaClusterModel() });
        _world.Run(TimeSpan.FromSeconds(15));

        Assert.True(alone.View.Identity.IsBlank);
    }

    [Fact]
    public void ExpectedVotersAreLowered_TheVotersFollowOnceAllNodesAgree_AndOneOfThreeIsDegraded()
    {
        Pod[] pods = _world.Bootstrap(3);
        foreach (Pod pod in pods)
        {
            Assert.Equal(3, Voters().Length);
            _world.Stop(pod);
            _world.Start(pod.Volume, pod.Address, new PodSettings { ExpectedVoters = 1 });
            _world.Run(TimeSpan.FromSeconds(10));
        }

        Assert.Single(Voters());
        Assert.All(_world.Pods, pod => AssertHealth(pod, HealthLevel.Degraded, "one voter among 3 nodes"));

        _world.Stop(_world.Leader!);
        _world.CheckServes();
    }

    [Fact]
    public void VoterLeavesWithoutASpare_ItStaysAVoter()
    {
        Pod[] pods = _world.Bootstrap(3);

        _world.Stop(pods[0]);
        _world.Run(2 * AWhile);

        Assert.Contains(pods[0].Address, Voters());
    }

    [Fact]
    public void R9_EmptyDiskAtAMembersAddress_VotesWithinSeconds_UnderANewId()
    {
        var world = new Deployment(seed: 2);
        Pod lost = world.Bootstrap(3)[0];
        lost.Kill();

        Pod back = world.Start(null, lost.Address);

        world.RunUntil("its vote", () => world.Leader?.View.Configuration!.Members
            is [{ IsLearner: false }, { IsLearner: false }, { IsLearner: false, Id.Value: 4 }], seconds: 15);
        Assert.Equal(4ul, back.View.Identity.MemberId);
    }

    [Fact]
    public void R5_RunningMemberIsRemoved_ItStops_AndRejoinsWhenItIsStartedAgain()
    {
        Pod removed = _world.Bootstrap(3).First(pod => !pod.View.IsLeader);

        _world.Leader!.Change(new RemoveMember(new MemberId(removed.View.Identity.MemberId)));
        _world.RunUntil("it to stop", () => !removed.IsRunning);
        Pod back = _world.Start(removed.Volume);

        _world.RunUntil("its vote", () => Voters().Contains(back.Address));
    }

    // Akka.Remote keeps the messages for an address while it connects, and delivers them to the next process there.
    [Fact]
    public void R5_RemovedDirectoryGetsHeartbeatsFromBeforeItsRemoval_ItRejoins()
    {
        Pod away = _world.Bootstrap(3).First(pod => !pod.View.IsLeader);
        Pod leader = _world.Leader!;
        var buffered = new List<IPeerMessage>();
        _world.Stop(away);
        _world.Delivers = (from, send) =>
        {
            buffered.AddRange(from == leader && send.Address == away.Address ? [send.Message] : []);
            return true;
        };
        _world.Run(TimeSpan.FromSeconds(1));
        leader.Change(new RemoveMember(new MemberId(away.View.Identity.MemberId)));
        _world.Run(TimeSpan.FromSeconds(1));

        Pod back = _world.Start(away.Volume, away.Address);
        buffered.ToList().ForEach(message => back.Receive(message, leader.Address));

        _world.RunUntil("its vote", () => Voters().Contains(back.Address));
        Assert.NotEqual(away.View.Identity.MemberId, back.View.Identity.MemberId);
    }

    [Fact]
    public void W4_CorruptMemberFindsOnlyEmptyNodes_NoneBootstraps_AndItStopsAfterItsTimeout()
    {
        Pod[] old = _world.Bootstrap(3);
        _world.Stop(old);
        old[0].Volume.IsRemoved = true;
        _world.Cluster.MinMembers = 4;

        Pod corrupt = _world.Start(old[0].Volume);
        Pod[] empty = [_world.Start(), _world.Start(), _world.Start()];
        _world.Run(TimeSpan.FromSeconds(290));

        Assert.True(corrupt.IsRunning);
        _world.Run(TimeSpan.FromSeconds(20));
        Assert.Contains("has an empty directory", corrupt.StopReason, StringComparison.Ordinal);
        Assert.All(empty, pod => Assert.True(pod.View.Identity.IsBlank));
    }

    private static void AssertHealth(Pod pod, HealthLevel level, string text)
    {
        Assert.Contains(text, pod.Health.Text, StringComparison.Ordinal);
        Assert.Equal(level, pod.Health.Level);
    }

    private string[] Voters() =>
        [.. _world.Leader!.View.Configuration!.Members.Where(m => !m.IsLearner).Select(m => m.RaftAddress)];

    private Volume SingleVoterVolume()
    {
        Pod pod = _world.Bootstrap(1, new PodSettings { ExpectedVoters = 1 })[0];
        _world.Stop(pod);
        _world.Acknowledged.Clear();
        return pod.Volume;
    }
}
