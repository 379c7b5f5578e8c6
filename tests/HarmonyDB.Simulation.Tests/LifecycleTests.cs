using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;
using Xunit.Abstractions;

namespace HarmonyDB.Simulation.Tests;

/// <summary>Deployments whose members come from Akka.Cluster: the situations that the random operator avoids.</summary>
public sealed class LifecycleTests(ITestOutputHelper output) : IDisposable
{
    private const int AWhile = 40;

    private readonly Orchestrator _world = Scripts.Begin(seed: 1);

    private NodeProfile Profile => _world.Simulation.NewProfile(_world.Production) with { Zone = "" };

    private SimulatedNetwork Network => _world.Simulation.Network;

    private AkkaClusterModel Cluster => _world.Production.Cluster;

    public void Dispose() => Scripts.End(_world, output);

    [Fact]
    public void EmptyNodesStartWithTheOnlyDirectoryLeft_NoneBootstraps_EvenAfterItHasStopped()
    {
        SimulatedNode[] old = _world.Bootstrap(3);
        _world.Stop(old);
        Cluster.MinMembers = 4;
        SimulatedNode[] empty = [_world.Start(), _world.Start(), _world.Start()];
        _world.Run(seconds: 5);
        SimulatedNode survivor = _world.Start(old[0].Unmount());
        _world.Run(AWhile);

        Assert.All(empty, pod => Assert.Equal(HealthLevel.Unhealthy, pod.Health.Level));
        AssertHealth(survivor, HealthLevel.Degraded, "2 of 3 voters are missing");
        Assert.Contains(
            survivor.Notices, notice => notice.Text.Contains("DataDirectoryRecovery", StringComparison.Ordinal));

        VolumeImage restored = _world.Restore(survivor);
        _world.Stop(survivor);
        _world.Run(AWhile);
        Assert.All(empty, pod => AssertHealth(pod, HealthLevel.Unhealthy, "A database has existed"));

        _world.Production.EndTimeline();
        _world.Start(restored);
        _world.Await("the empty nodes to join", () => empty.All(pod => pod.CanRead));
    }

    [Fact]
    public void AnUpNodeDoesNotRespond_NoneBootstraps()
    {
        SimulatedNode silent = _world.Start();
        Network.Delivers = (from, _, _) => from != silent;
        Cluster.MinMembers = 4;
        SimulatedNode[] others = [_world.Start(), _world.Start(), _world.Start()];

        _world.Run(AWhile);

        Assert.All(others, pod => AssertHealth(pod, HealthLevel.Unhealthy, $"until {silent.Address} responded"));
        Network.Delivers = null;
        _world.AwaitWrite();
    }

    [Fact]
    public void AllNodesJoin_NoneBootstraps_AndTheyAreReadyOnlyUntilAllHaveStarted()
    {
        NodeProfile settings = Profile with { Joins = true };
        SimulatedNode first = _world.Start(profile: settings);
        _world.Await("readiness", () => first.IsReady, seconds: 10);
        _world.Start(profile: settings);
        _world.Start(profile: settings);

        _world.Run(AWhile);

        Assert.All(_world.Running, pod => AssertHealth(pod, HealthLevel.Unhealthy, "join = on"));
    }

    [Fact]
    public void OrderedRestart_TheFirstVolumeIsLost_DoesNotDeadlock()
    {
        SimulatedNode[] old = _world.Bootstrap(3);
        _world.Stop(old);

        foreach (VolumeImage? volume in new[] { null, old[1].Unmount(), old[2].Unmount() })
        {
            _world.Start(volume);
            _world.Await("readiness", () => _world.Running.All(pod => pod.IsReady));
        }

        _world.AwaitWrite();
    }

    [Fact]
    public void NodeCannotJoinAkkaCluster_IsUnhealthyAtFirst_AndThenLetsTheNextPodStart()
    {
        SimulatedNode pod = _world.Start(profile: Profile with { Cluster = null });

        _world.Run(seconds: 25);
        Assert.False(pod.IsReady);
        _world.Run(seconds: 10);
        Assert.True(pod.IsReady);
    }

    [Fact]
    public void SlowRead_DegradesCurrentNodes_AndMakesOnlyOneThatFellBehindUnhealthy()
    {
        SimulatedNode[] pods = _world.Bootstrap(3);
        _world.Run(seconds: 10);
        Assert.All(pods, pod => Assert.Equal(HealthLevel.Degraded, pod.View.Readiness.IfNotReadable.Level));

        SimulatedNode behind = pods.First(pod => !pod.View.IsLeader);
        Network.Delivers = (_, to, message) =>
            to != behind || message is not (SnapshotChunk or PeerFrame { Message: Raft.Messages.AppendEntries });
        _world.Run(AWhile);
        Assert.Equal([behind], pods.Where(pod => pod.View.Readiness.IfNotReadable.Level == HealthLevel.Unhealthy));

        Network.Delivers = (_, _, _) => true;
        _world.Run(AWhile);
        Assert.Equal(HealthLevel.Degraded, behind.View.Readiness.IfNotReadable.Level);
    }

    [Fact]
    public void LaggingNode_IsUnhealthy()
    {
        SimulatedNode[] pods = _world.Bootstrap(3);
        SimulatedNode follower = pods.First(pod => !pod.View.IsLeader);
        _world.Stop(follower);
        Network.Delivers = (_, to, message) =>
            to != follower || message is not (SnapshotChunk or PeerFrame { Message: Raft.Messages.AppendEntries });

        SimulatedNode back = _world.Start(follower.Unmount(), follower);
        _world.Run(AWhile);

        AssertHealth(back, HealthLevel.Unhealthy, "catching up");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void OlderDatabaseArrivesLater_ItStops_AndProductionIsDegradedForAWhile()
    {
        VolumeImage older = SingleVoterVolume();
        SimulatedNode[] production = _world.Bootstrap(3);

        SimulatedNode stray = _world.Start(older);
        _world.Await("the stray to stop", () => !stray.IsUp);
        _world.Run(seconds: 1);

        Assert.Contains($"To keep {older.Identity!.ClusterId:x16}", stray.StopReason, StringComparison.Ordinal);
        Assert.Contains("minutes old, 1.0 MiB", stray.StopReason, StringComparison.Ordinal);
        Assert.All(production, pod => AssertHealth(pod, HealthLevel.Degraded, "Two databases"));
        Assert.All(production, pod => Assert.Single(pod.Notices, notice => notice.Kind == NoticeKind.Conflict));
        _world.Run(2 * AWhile);
        Assert.All(production, pod => Assert.Equal(HealthLevel.Healthy, pod.Health.Level));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void DatabasesWithAMajorityEach_NeitherServes_UntilTheClusterIdIsPinned(bool isRestored)
    {
        SimulatedNode node = _world.Bootstrap(1, Profile with { ExpectedVoters = 1 })[0];
        VolumeImage restored = _world.Restore(node);
        VolumeImage source = End(node);
        VolumeImage other = isRestored ? restored : SingleVoterVolume();
        Cluster.MinMembers = 2;

        SimulatedNode first = _world.Start(source);
        SimulatedNode second = _world.Start(other);
        _world.Run(AWhile);

        Assert.All([first, second], AssertWaitsForAChoice);

        _world.Kill(first, second);
        Cluster.MinMembers = 1;
        NodeProfile pinned = Profile with { PinnedClusterId = other.Identity!.ClusterId };
        _world.Start(first.Unmount(), first, pinned);
        _world.AwaitReads(_world.Start(second.Unmount(), second, pinned));
        Assert.Contains("harmony.cluster.id", first.StopReason, StringComparison.Ordinal);
    }

    [Fact]
    public void TwoDifferentBackupsAreRestored_NeitherServes_UntilOneIsStopped()
    {
        SimulatedNode source = _world.Bootstrap(1, Profile with { ExpectedVoters = 1 })[0];
        VolumeImage early = _world.Restore(source);
        _world.Run(AWhile);
        VolumeImage late = _world.Restore(source);
        End(source);
        Cluster.MinMembers = 2;

        SimulatedNode loser = _world.Start(early);
        SimulatedNode winner = _world.Start(late);
        _world.Run(AWhile);

        Assert.All([loser, winner], AssertWaitsForAChoice);
        _world.Stop(loser);
        _world.AwaitReads(winner);
        Assert.False(loser.Snapshot().Identity!.IsRemoved);
    }

    [Fact]
    public void ServingMemberMeetsAStrayBeforeItsVotersHaveJoined_OnlyTheStrayStops()
    {
        VolumeImage other = SingleVoterVolume();
        _world.Bootstrap(3);
        SimulatedNode first = _world.Followers[0];
        NodeProfile next = Profile with { Cluster = new(_world.Simulation) { OnlySeed = first.Address } };
        _world.Kill(first);
        SimulatedNode alone = _world.Start(first.Unmount(), first, next);
        _world.Await("reads", () => alone.CanRead);
        Assert.False(alone.IsReady);

        SimulatedNode stray = _world.Start(other, profile: next);
        _world.Run(seconds: 6);
        SimulatedNode second = _world.Followers.Single(node => node != first);
        _world.Kill(second);
        _world.Start(second.Unmount(), second, next);

        _world.Await("the stray to stop", () => !stray.IsUp);
        Assert.True(first.IsUp);
    }

    [Fact]
    public void ServingMemberJoinsAStray_StaysUntilAnotherVoterHasJoined_OnlyTheStrayStops()
    {
        VolumeImage other = SingleVoterVolume();
        _world.Bootstrap(3);
        (SimulatedNode first, SimulatedNode second) = (_world.Followers[0], _world.Followers[1]);
        NodeProfile next = Profile with { Cluster = new(_world.Simulation) };
        SimulatedNode stray = _world.Start(other, profile: next);
        _world.Await("the stray to join", () => next.Cluster!.JoinCount == 1);

        _world.Kill(first);
        _world.Start(first.Unmount(), first, next);
        _world.Run(seconds: 8);
        _world.Kill(second);
        _world.Start(second.Unmount(), second, next);

        _world.Await("the stray to stop", () => !stray.IsUp);
        Assert.True(first.IsUp && second.IsUp);
    }

    [Fact]
    public void MemberDownsItselfBesideAStray_AndReturnsWithAnotherVoter_OnlyTheStrayStops()
    {
        VolumeImage other = SingleVoterVolume();
        _world.Bootstrap(3);
        (SimulatedNode first, SimulatedNode second) = (_world.Followers[0], _world.Followers[1]);
        NodeProfile next = Profile with { Cluster = new(_world.Simulation) };
        _world.Kill(first);
        _world.Start(first.Unmount(), first, next);
        SimulatedNode stray = _world.Start(other, profile: next);
        _world.Await("the member to down itself", () => first.StopReason == "It was downed.");

        _world.Kill(second);
        _world.Start(second.Unmount(), second, next);
        _world.Run(seconds: 6);
        _world.Start(first.Unmount(), first, next);

        _world.Await("the stray to stop", () => !stray.IsUp);
        Assert.True(first.IsUp && second.IsUp);
    }

    [Fact]
    public void RefusedClone_StartsInPlaceOfItsOriginal_IsStillRefused()
    {
        SimulatedNode original = _world.Bootstrap(3)[0];
        SimulatedNode clone = _world.Start(original.Snapshot());
        _world.Await("the clone to stop", () => !clone.IsUp);
        _world.Stop(original);

        SimulatedNode again = _world.Start(clone.Unmount(), original);

        Assert.False(again.IsUp);
        Assert.Contains("is a copy", again.StopReason, StringComparison.Ordinal);
    }

    [Fact]
    public void ZoneNeedlesslyHasAMajority_IsDegraded_UntilAVoteHasMoved()
    {
        SimulatedNode[] voters = [.. "abb".Select(zone => _world.Start(profile: Profile with { Zone = $"{zone}" }))];
        _world.AwaitHealth();
        SimulatedNode spare = _world.Start(profile: Profile with { Zone = "c" });
        Network.Delivers = (_, to, message) =>
            to != spare || message is not (SnapshotChunk or PeerFrame { Message: Raft.Messages.AppendEntries });
        _world.Run(AWhile);

        Assert.All(voters, voter => AssertHealth(voter, HealthLevel.Degraded, "zone"));
        Network.Delivers = null;
        _world.AwaitHealth();
        Assert.Contains(spare.Address, Voters());
    }

    [Fact]
    public void SeedRestartsInAnAkkaClusterOfItsOwn_ItIsNotReady_AndItIsNeverReplaced()
    {
        SimulatedNode[] pods = _world.Bootstrap(4);
        SimulatedNode seed = pods.First(pod => pod.View is { IsLeader: false } view && view.Identity.MemberId <= 3);
        NodeProfile own = Profile with { Cluster = new(_world.Simulation) { OnlySeed = seed.Address } };
        _world.Kill(seed);

        SimulatedNode alone = _world.Start(seed.Unmount(), seed, own);
        _world.Run(2 * AWhile);

        Assert.All(_world.Running, pod =>
            AssertHealth(pod, pod == alone ? HealthLevel.Unhealthy : HealthLevel.Degraded, "different Akka.Clusters"));
        Assert.True(alone.CanRead);
        Assert.Contains(seed.Address, Voters());
    }

    [Fact]
    public void SeedRestartsAloneWithAnEmptyDisk_ItBootstrapsNothing()
    {
        NodeProfile one = Profile with { ExpectedVoters = 1 };
        SimulatedNode[] pods = _world.Bootstrap(2, one);
        SimulatedNode seed = pods.First(pod => !pod.View.IsLeader);
        _world.Kill(seed);

        SimulatedNode alone = _world.Start(null, seed, one with { Cluster = new(_world.Simulation) });
        _world.Run(seconds: 15);

        Assert.True(alone.View.Identity.IsBlank);
    }

    [Fact]
    public void ExpectedVotersAreLowered_TheVotersFollowOnceAllNodesAgree_AndOneOfThreeIsDegraded()
    {
        SimulatedNode[] pods = _world.Bootstrap(3);
        foreach (SimulatedNode pod in pods)
        {
            Assert.Equal(3, Voters().Length);
            _world.Stop(pod);
            _world.Start(pod.Unmount(), pod, Profile with { ExpectedVoters = 1 });
            _world.Run(seconds: 10);
        }

        Assert.Single(Voters());
        Assert.All(_world.Running, pod => AssertHealth(pod, HealthLevel.Degraded, "one voter among 3 nodes"));

        _world.Stop(_world.Leader);
        _world.AwaitWrite();
    }

    [Fact]
    public void VoterLeavesWithoutASpare_ItStaysAVoter()
    {
        SimulatedNode[] pods = _world.Bootstrap(3);

        _world.Stop(pods[0]);
        _world.Run(2 * AWhile);

        Assert.Contains(pods[0].Address, Voters());
    }

    [Fact]
    public void R9_EmptyDiskAtAMembersAddress_VotesWithinSeconds_UnderANewId()
    {
        NodeProfile patient = Profile with { ReplaceAfter = TimeSpan.FromMinutes(10) };
        SimulatedNode lost = _world.Bootstrap(3, patient)[0];
        _world.Kill(lost);

        SimulatedNode back = _world.Start(null, lost, patient);

        _world.Await("its vote", () => _world.Leader.View.Configuration!.Members
            is [{ IsLearner: false }, { IsLearner: false }, { IsLearner: false, Id.Value: 4 }], seconds: 15);
        Assert.Equal(4ul, back.View.Identity.MemberId);
    }

    [Fact]
    public void R5_RunningMemberIsRemoved_ItStops_AndRejoinsWhenItIsStartedAgain()
    {
        SimulatedNode removed = _world.Bootstrap(3).First(pod => !pod.View.IsLeader);

        Remove(removed);
        _world.Await("it to stop", () => !removed.IsUp);
        SimulatedNode back = _world.Start(removed.Unmount());

        _world.Await("its vote", () => Voters().Contains(back.Address));
    }

    // Akka.Remote keeps the messages for an address while it connects, and delivers them to the next process there.
    [Fact]
    public void R5_RemovedDirectoryGetsHeartbeatsFromBeforeItsRemoval_ItRejoins()
    {
        SimulatedNode away = _world.Bootstrap(3).First(pod => !pod.View.IsLeader);
        SimulatedNode leader = _world.Leader;
        var buffered = new List<IPeerMessage>();
        _world.Stop(away);
        Network.Delivers = (from, to, message) =>
        {
            buffered.AddRange(from == leader && to == away ? [message] : []);
            return true;
        };
        _world.Run(seconds: 1);
        Remove(away);
        _world.Run(seconds: 1);

        SimulatedNode back = _world.Start(away.Unmount(), away);
        buffered.ToList().ForEach(message => back.Tell(replica => replica.Receive(message, leader.Address)));

        _world.Await("its vote", () => Voters().Contains(back.Address));
        Assert.Equal(4ul, back.View.Identity.MemberId);
    }

    [Fact]
    public void W4_CorruptMemberFindsOnlyEmptyNodes_NoneBootstraps_AndItStopsAfterItsTimeout()
    {
        SimulatedNode[] old = _world.Bootstrap(3);
        _world.Stop(old);
        VolumeImage lost = old[0].Unmount();
        IdentityFile.Write(lost.Disk, SimulatedSettings.DataDirectory, lost.Identity! with { IsRemoved = true });
        Cluster.MinMembers = 4;

        SimulatedNode corrupt = _world.Start(lost);
        SimulatedNode[] empty = [_world.Start(), _world.Start(), _world.Start()];
        _world.Run(seconds: 290);

        Assert.True(corrupt.IsUp);
        _world.Run(seconds: 20);
        Assert.Contains("has an empty directory", corrupt.StopReason, StringComparison.Ordinal);
        Assert.All(empty, pod => Assert.True(pod.View.Identity.IsBlank));
    }

    [Fact]
    public void W4_CorruptMemberMovesWhileItWaits_AndItsClockJumps_ItMayStop()
    {
        SimulatedNode[] old = _world.Bootstrap(3);
        _world.Stop(old);
        VolumeImage lost = old[0].Unmount();
        IdentityFile.Write(lost.Disk, SimulatedSettings.DataDirectory, lost.Identity! with { IsRemoved = true });
        SimulatedNode corrupt = _world.Start(lost);
        _world.Run(seconds: 1);
        _world.Kill(corrupt);

        SimulatedNode moved = _world.Start(corrupt.Unmount(), old[1]);
        _world.Run(seconds: 1);
        moved.Clock.Jump(_world.Simulation.Now, TimeSpan.TicksPerHour);
        moved.ClockChanged();

        _world.Await("it to stop", () => !moved.IsUp);
        Assert.Contains("quorum-timeout", moved.StopReason, StringComparison.Ordinal);
    }

    private static void AssertWaitsForAChoice(SimulatedNode node)
    {
        Assert.Null(node.ReadAt);
        Assert.Contains("Neither serves", node.Health.Text, StringComparison.Ordinal);
    }

    private static void AssertHealth(SimulatedNode pod, HealthLevel level, string text)
    {
        Assert.Contains(text, pod.Health.Text, StringComparison.Ordinal);
        Assert.Equal(level, pod.Health.Level);
    }

    private string[] Voters() => [.. _world.Voters.Select(voter => voter.RaftAddress)];

    private void Remove(SimulatedNode node)
    {
        node.Folder.RemovalAsked = true;
        _world.Simulation.Operators.Change(_world.Leader, new RemoveMember(new MemberId(node.Folder.MemberId)));
    }

    private VolumeImage SingleVoterVolume() => End(_world.Bootstrap(1, Profile with { ExpectedVoters = 1 })[0]);

    private VolumeImage End(SimulatedNode only)
    {
        _world.Stop(only);
        _world.Production.EndTimeline();
        return only.Unmount();
    }
}
