using HarmonyDB.Messages;
using HarmonyDB.Raft;
using Xunit;

namespace HarmonyDB.Simulation.Tests;

/// <summary>The atlas of faults: which node the cluster can do without.</summary>
public sealed class QuorumsTests
{
    [Fact]
    public void CanLose_ConfigurationThatNoDiskHoldsYet_CountsAtOnce()
    {
        for (ulong seed = 1; seed <= 4; seed++)
        {
            using ClusterSimulation simulation = Begin(seed, out SimulatedNode leader);
            SimulatedNode[] others = [.. simulation.NodesInUse.Where(n => n != leader)];
            Assert.All(others, n => Assert.True(simulation.Quorums.CanLose(n)));

            leader.Speed.StallTicks = TimeSpan.TicksPerHour;
            ClusterConfigurationMessage target = leader.Replica!.View.Configuration!.ToMessage().Clone();
            target.Members.Single(m => m.RaftAddress == leader.Address).IsLearner = true;
            ProposeResult result = default;
            leader.Tell(
                replica => result = replica.Node!.ProposeConfiguration(ClusterConfiguration.From(target).ToPayload()));

            Assert.Equal(ProposeStatus.Accepted, result.Status);
            Assert.True(
                leader.Files!.Log.LastIndex < leader.Raft!.ConfigurationIndex.Value,
                $"seed {seed}: the leader has written it");
            Assert.All(
                others,
                n => Assert.False(simulation.Quorums.CanLose(n), $"seed {seed}: n{n.Number + 1} is one of two voters"));

            leader.Crash(Storage.Files.CrashKind.PowerLost);
            Assert.All(others, n =>
                Assert.False(
                    simulation.Quorums.CanLose(n), $"seed {seed}: the entry may be on its way to n{n.Number + 1}"));
        }
    }

    private static ClusterSimulation Begin(ulong seed, out SimulatedNode leader)
    {
        SeedSettings drawn = SeedSettings.Draw(seed, 3, TimeSpan.FromSeconds(30), Canary.None);
        var simulation = new ClusterSimulation(drawn with { Faults = new HashSet<FaultKind>() }, new Trace(0));
        Assert.True(simulation.RunUntil(
            5 * TimeSpan.TicksPerSecond, () => simulation.IsBootstrapped && simulation.Nodes.Any(Leads)));
        leader = simulation.Nodes.Single(Leads);
        return simulation;
    }

    private static bool Leads(SimulatedNode node) =>
        node.Raft is { Role: Role.Leader } raft && raft.Log.Matches(raft.Commit, raft.Term);
}
