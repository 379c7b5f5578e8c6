using Xunit;
using Xunit.Abstractions;

namespace HarmonyDB.Simulation.Tests;

/// <summary>
/// The situations that threaten the three rules, on the smallest cluster that shows each. The procedures and the
/// simulator's checks throw if a rule is broken.
/// </summary>
public sealed class RulesTests(ITestOutputHelper output)
{
    private readonly SimulatedRandom _random = new(1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void VolumesOfDifferentMoments_TheNewestServesNothing(bool isListed) => Run(isListed, world =>
    {
        Guid[] before = BirthIds(world);

        new VolumeMishaps(world, _random).RevertAll(isNewestLate: true);

        Assert.Equal(2, BirthIds(world).Intersect(before).Count());
    }, compacts: false);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void RevertedFollower_RejoinsUnderANewId(bool isListed) => Run(isListed, world =>
    {
        new VolumeMishaps(world, _random).RevertFollower();

        world.AwaitVoters();
        Assert.Contains(world.Voters, voter => voter.Id.Value == 4);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FollowerWithoutRoomForASnapshot_EvictsItsStoreAndRejoins(bool isListed) => Run(isListed, world =>
    {
        new Outages(world, _random).FullFollower();

        world.AwaitVoters();
        Assert.Contains(world.Voters, voter => voter.Id.Value == 4);
    });

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void FollowerWithoutRoomIsPartOfTheQuorum_KeepsItsFiles(bool isListed) =>
        KeepsAllFiles(isListed, world => new Outages(world, _random).FullFollowerInQuorum());

    [Fact]
    public void StagingCloneReturns_OnlyTheCloneStops() =>
        KeepsAllFiles(isListed: false, world => new VolumeMishaps(world, _random).StagingReturns());

    [Fact]
    public void StrayVolumeAtAFullRestart_OnlyTheStrayStops() =>
        KeepsAllFiles(isListed: false, world => new VolumeMishaps(world, _random).StrayAtFullRestart());

    [Fact]
    public void StrayVolumeCampaignsBeforeProductionStarts_OnlyTheStrayStops() => Run(isListed: false, world =>
    {
        SimulatedNode[] production = world.Running;
        SimulatedNode[] staging = world.Bootstrap(3, world.Simulation.NewProfile(world.NewSite()));
        world.Kill([.. staging, .. production]);
        world.Run(seconds: 3);
        SimulatedNode stray = world.Start(staging[0].Unmount());
        world.Await("its campaign", () => stray.Raft!.Role == Raft.Role.Candidate);

        Array.ForEach(production, node => node.Start());

        world.Await("the stray to stop", () => !stray.IsUp);
        Assert.Contains("Two databases", stray.StopReason, StringComparison.Ordinal);
        stray.Unmount();
    }, preVote: false);

    [Fact]
    public void EmptyNodesBootstrapJustBeforeProductionStarts_TheEmptyDatabaseNeverServes() => Run(false, world =>
    {
        SimulatedNode[] production = world.Running;
        world.Kill(production);
        world.Run(seconds: 3);
        SimulatedNode[] empty = [world.Start(), world.Start(), world.Start()];
        world.Await("their bootstrap", () => empty.Count(node => node.Raft is not null) >= 2);
        SimulatedNode[] founders = [.. empty.Where(node => node.Raft is not null)];
        world.Kill(empty);
        production[0].Start();
        world.Run(seconds: 3);

        Array.ForEach(founders, node => node.Start());
        world.Run(seconds: 10);
        Array.ForEach(production[1..], node => node.Start());

        world.Await("the founders to stop", () => founders.All(node => !node.IsUp));
        Assert.All(founders, node => Assert.Contains("the second is empty", node.StopReason, StringComparison.Ordinal));
        Array.ForEach(empty, node => node.Unmount());
    });

    [Fact]
    public void FollowerCrashesWhileANewcomerCopies_TheOthersLive()
    {
        bool hasNewcomerDecided = false;
        Run(isListed: false, world =>
        {
            new Outages(world, _random).CrashWhileNewcomerCopies();

            Assert.Equal(1, world.Simulation.CrashCount);
            hasNewcomerDecided |= world.Running.Any(node => node.Akka!.Resolver.HasDecidedWithoutConfiguration);
        }, seeds: 20);

        Assert.True(hasNewcomerDecided, "The leader decided first in every seed, so the newcomer was not tested.");
    }

    [Fact]
    public void LinkBetweenFollowersBreaks_OnlyOneOfThemIsDowned() => Run(isListed: false, world =>
    {
        world.AwaitReads(world.Start(at: world.Simulation.Nodes[0]));

        new Outages(world, _random).BrokenLink();

        Assert.Equal(1, world.Simulation.CrashCount);
    });

    [Fact]
    public void VoterRestartsAndAZoneFails_TheOtherZonesLive() => Run(isListed: false, world =>
    {
        world.AwaitReads(world.Start(), world.Start());

        new Outages(world, _random).ZoneOutage();

        world.AwaitHealth();
        world.AwaitVoters();
        Assert.Distinct(world.Followers.Append(world.Leader).Select(node => node.Profile.Zone));
    });

    private static Guid[] BirthIds(Orchestrator world) => [.. world.Running.Select(node => node.Folder.BirthId)];

    private void KeepsAllFiles(bool isListed, Action<Orchestrator> script) => Run(isListed, world =>
    {
        Guid[] before = BirthIds(world);
        script(world);
        Assert.Equal(before, BirthIds(world));
    });

    private void Run(
        bool isListed, Action<Orchestrator> script, bool compacts = true, bool preVote = true, ulong seeds = 3)
    {
        for (ulong seed = 1; seed <= seeds; seed++)
        {
            Orchestrator world = Scripts.Begin(seed, isListed ? 3 : 0, compacts, preVote);
            try
            {
                if (!isListed)
                {
                    // The lowest address stays free for a later node, which then leads Akka.Cluster.
                    world.Simulation.FreeNode();
                    world.Bootstrap(3);
                }

                world.AwaitVoters();
                script(world);
                world.AwaitWrite();
                world.Simulation.Finish();
            }
            finally
            {
                Scripts.End(world, output);
            }
        }
    }
}
