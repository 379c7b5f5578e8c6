using HarmonyDB.Messages;
using HarmonyDB.Raft.Messages;
using Xunit;
using Xunit.Abstractions;
using static HarmonyDB.Simulation.RepairRound;
using static HarmonyDB.Simulation.Rot;

namespace HarmonyDB.Simulation.Tests;

/// <summary>Damage beside a second fault. The round and the simulator's checks throw if a rule is broken.</summary>
public sealed class RepairTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(0, Beside.Nothing, History)]
    [InlineData(0, Beside.Nothing, SpaceMapAtStart)]
    [InlineData(0, Beside.Nothing, LogAtStart)]
    [InlineData(0, Beside.Nothing, WrongRead, WrongRead, WrongRead)]
    [InlineData(0, Beside.Nothing, Log, Metadata, Identity)]
    [InlineData(1, Beside.Nothing, MetaPagesAtStart, None)]
    [InlineData(1, Beside.Nothing, None, MissingFiles)]
    [InlineData(1, Beside.Nothing, CurrentKeys, History)]
    [InlineData(2, Beside.Nothing, LatentHistory, History, None)]
    [InlineData(0, Beside.Nothing, History, History, History)]
    [InlineData(1, Beside.MemberDown, None, History, None)]
    [InlineData(2, Beside.MemberDown, History, History, None)]
    [InlineData(2, Beside.FullDisk, None, History, None)]
    [InlineData(1, Beside.FullDisk | Beside.MemberDown, None, History, None)]
    [InlineData(1, Beside.FullDisk, None, History)]
    [InlineData(2, Beside.FullDisk, None, History, History)]
    [InlineData(1, Beside.OlderRelease, History, None, None)]
    [InlineData(1, Beside.OlderRelease, None, MissingFiles, Identity)]
    [InlineData(3, Beside.Crash | Beside.NewMember, History, CurrentKeys, MetaPagesAtStart, LogAtStart, None)]
    internal void MembersKeepTheirIds(int minRepairs, Beside beside, params Rot[] rots) =>
        Run(SettingsFor(rots.Length), minRepairs, beside, rots);

    [Fact]
    public void LogThatNoCompactionReaches_IsCleanedByTheScrub() =>
        Run(SettingsFor(3) with { RetainLogBytes = 1 << 30 }, 0, Beside.Nothing, [Log, Log, None]);

    [Fact]
    public void LateReportOfASoundStore_GivesNoPermitToDeleteOne() =>
        Run(SettingsFor(3), 2, Beside.FullDisk, [None, History, History], RepeatSoundReports);

    // Each report of damage by one follower is followed by its last report from before the damage.
    private static void RepeatSoundReports(Orchestrator world)
    {
        SimulatedNetwork network = world.Simulation.Network;
        SimulatedNode follower = world.Followers[^1];
        PeerFrame? sound = null;
        bool isResending = false;
        network.Delivers = (from, to, message) =>
        {
            if (isResending || from != follower || message is not PeerFrame { Message: HeartbeatResponse } frame)
            {
                return true;
            }

            sound = frame.Store == StoreHealth.Sound ? frame : sound;
            isResending = true;
            network.Send(from.Number, to.Number, frame);
            network.Send(from.Number, to.Number, sound!);
            isResending = false;
            return false;
        };
        world.Run(seconds: 1);
    }

    private static SeedSettings SettingsFor(int nodes) =>
        SeedSettings.Draw(1, nodes, TimeSpan.Zero, Canary.None).WithRepairs();

    private void Run(
        SeedSettings settings, int minRepairs, Beside beside, Rot[] rots, Action<Orchestrator>? prepare = null)
    {
        var simulation = new ClusterSimulation(settings, new Trace(SeedRun.LastEvents));
        var world = new Orchestrator(simulation, new SimulatedRandom(1));
        try
        {
            simulation.BeginOperations();
            var round = new RepairRound(world, new SimulatedRandom(2));
            round.Age();
            prepare?.Invoke(world);
            round.Run(rots, beside);

            Assert.Equal(Enumerable.Range(1, rots.Length), world.Voters.Select(voter => (int)voter.Id.Value));
            Assert.InRange(simulation.RepairCount, minRepairs, 2 * rots.Count(rot => rot >= History));
            simulation.Finish();
        }
        finally
        {
            Scripts.End(world, output);
        }
    }
}
