namespace HarmonyDB.Simulation.Tests;

/// <summary>Simulations without random faults, in which a test is the operator.</summary>
internal static class Scripts
{
    /// <summary>Creates one with small logs.</summary>
    /// <param name="seed">The seed.</param>
    /// <param name="listed">How many listed members start; 0 for an Akka.Cluster that has no nodes yet.</param>
    /// <param name="compacts">Whether the logs keep only what the stores need.</param>
    /// <param name="preVote">Whether a member asks before it campaigns.</param>
    public static Orchestrator Begin(ulong seed, int listed = 0, bool compacts = true, bool preVote = true)
    {
        const long Second = TimeSpan.TicksPerSecond;
        var drawn = SeedSettings.Draw(seed, 3, TimeSpan.Zero, Canary.None);
        SeedSettings settings = drawn with
        {
            Nodes = listed,
            Spares = 0,
            Akka = listed > 0 ? null : new AkkaSettings(3, TimeSpan.FromSeconds(20), true, 3 * Second, 7 * Second),
            Raft = drawn.Raft with { PreVote = preVote, CheckQuorum = true },
            Load = drawn.Load with { ValueBytesMaximum = 600 },
            CheckpointTicks = Second,
            LogSegmentBytes = 72 << 10,
            RetainLogBytes = compacts ? 0 : long.MaxValue,
            RetainLogForFollowersBytes = 0,
            HasAutoRetention = false,
            SnapshotOverheadBytes = long.MaxValue,
        };
        var simulation = new ClusterSimulation(settings, new Trace(SeedRun.LastEvents));
        simulation.BeginOperations();
        return new Orchestrator(simulation, new SimulatedRandom(~seed));
    }

    /// <summary>Writes the trace, which is shown if the test has failed, and frees the disks.</summary>
    public static void End(Orchestrator world, Xunit.Abstractions.ITestOutputHelper output)
    {
        using var trace = new StringWriter();
        world.Simulation.Trace.WriteTo(trace);
        output.WriteLine(trace.ToString());
        world.Simulation.Dispose();
    }
}
