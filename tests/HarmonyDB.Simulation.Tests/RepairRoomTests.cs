using HarmonyDB.Raft;
using Xunit;
using Xunit.Abstractions;

namespace HarmonyDB.Simulation.Tests;

/// <summary>Repairs on a full volume.</summary>
public sealed class RepairRoomTests(ITestOutputHelper output)
{
    [Fact]
    public void WholeLogAndNoFreeByte_ALoneNodeServes_AndRebuildsOnceItHasSpace() => Run(1, long.MaxValue, world =>
    {
        SimulatedNode node = world.Leader;
        RottingDisk disk = Strike(world, node, Rot.History);
        node.Disk.Fill(0);
        world.Production.Timeline.Load.Begin(LoadSettings.OperationsPerSecond);
        ScrubUntil(world, node, () => node.View.IsDiskFull);
        world.Run(seconds: 5);

        Assert.Equal((0, true), (world.Simulation.RepairCount, node.CanRead));
        Assert.Contains("Add space", node.View.Damage, StringComparison.Ordinal);
        node.Disk.Empty();
        ScrubUntil(world, node, () => disk.IsIntact);
    });

    [Fact]
    public void WholeLogAndNoFreeByte_AMemberHealsInPlace() => Run(3, long.MaxValue, world =>
    {
        SimulatedNode node = world.Followers[0];
        RottingDisk disk = Strike(world, node, Rot.History);
        node.Disk.Fill(0);

        ScrubUntil(world, node, () => disk.IsIntact && node.CanRead);
        Assert.InRange(world.Simulation.RepairCount, 1, 2);
    });

    [Theory]
    [InlineData(Rot.CurrentKeys)]
    [InlineData(Rot.MetaPagesAtStart)]
    internal void LogOfAStalledMemberFillsItsVolume_ItGivesWayUnderAPermit(Rot rot) => Run(3, 0, world =>
    {
        SimulatedNode node = world.Followers[0];
        RottingDisk disk = StallUntilFull(world, node, rot);
        LogIndex stalledAt = node.View.Applied;

        world.Await("a shorter log", () => node.Files?.Log.FirstIndex > stalledAt.Next.Value);
        Assert.Equal(3, node.View.Configuration?.Members.Count);
        ScrubUntil(world, node, () => disk.IsIntact && node.CanRead);
    });

    // LogDropTests cuts the power at every disk operation. Here the cluster continues after a cut before the first
    // segment is deleted, between two, and after the store.
    [Theory]
    [InlineData(3)]
    [InlineData(30)]
    [InlineData(56)]
    [Trait("Speed", "Slow")]
    public void MemberDiesWhileItDeletesItsLog_AndThenTheLeader_NothingIsLost(int cutAt) => Run(3, 0, world =>
    {
        (SimulatedNode node, SimulatedNode leader) = (world.Followers[0], world.Leader);
        RottingDisk disk = StallUntilFull(world, node, Rot.CurrentKeys);
        LogIndex stalledAt = node.View.Applied;
        long crashes = world.Simulation.CrashCount;

        node.OperationsUntilCutInRepair = cutAt;
        world.Await("the power cut", () => world.Simulation.CrashCount > crashes);
        world.Kill(leader);
        world.Run(seconds: 5);
        leader.Start();

        world.Await("a shorter log", () => node.Files?.Log.FirstIndex > stalledAt.Next.Value);
        Assert.Equal(3, node.View.Configuration?.Members.Count);
        ScrubUntil(world, node, () => disk.IsIntact && node.CanRead);
    });

    // The others send neither a copy nor a permit until the member's log has filled its volume.
    private static RottingDisk StallUntilFull(Orchestrator world, SimulatedNode node, Rot rot)
    {
        world.Production.Nodes.ForEach(other => other.IsOlderRelease = other != node);
        RottingDisk disk = Strike(world, node, rot);
        node.Disk.Fill(1 << 20);
        world.Production.Timeline.Load.Begin(LoadSettings.OperationsPerSecond);
        world.Await("a full log", () => node.IsUp && node.View.IsDiskFull
            && node.Files!.Log.LastIndex + 300 < world.Leader.View.Commit.Value, seconds: 600);
        world.Production.Timeline.Load.Begin(LoadSettings.QuietOperationsPerSecond);
        Assert.InRange(node.Files!.Log.FirstIndex, 1ul, node.View.Applied.Next.Value);
        world.Production.Nodes.ForEach(other => other.IsOlderRelease = false);
        return disk;
    }

    private static RottingDisk Strike(Orchestrator world, SimulatedNode node, Rot rot)
    {
        var disk = new RottingDisk(world, node, new SimulatedRandom(3));
        disk.Strike(rot);
        return disk;
    }

    private static void ScrubUntil(Orchestrator world, SimulatedNode node, Func<bool> condition)
    {
        for (int step = 0; !condition(); step++)
        {
            world.Require(step < 120, "Waited a minute for the damaged member");
            node.Post(_ => node.Scrub());
            world.Run(seconds: 0.5);
        }
    }

    private void Run(int voters, long retainLogBytes, Action<Orchestrator> script)
    {
        SeedSettings settings = SeedSettings.Draw(1, voters, TimeSpan.Zero, Canary.None).WithRepairs();
        var simulation =
            new ClusterSimulation(settings with { RetainLogBytes = retainLogBytes }, new Trace(SeedRun.LastEvents));
        var world = new Orchestrator(simulation, new SimulatedRandom(1));
        try
        {
            simulation.BeginOperations();
            new RepairRound(world, new SimulatedRandom(2)).Age();
            script(world);

            Assert.Equal(Enumerable.Range(1, voters), world.Voters.Select(voter => (int)voter.Id.Value));
            world.Production.Nodes.ForEach(node => node.Disk.Empty());
            simulation.Finish();
        }
        finally
        {
            Scripts.End(world, output);
        }
    }
}
