using Xunit;

namespace HarmonyDB.Simulation.Tests;

/// <summary>The simulator itself: it repeats itself, finds what it must, and does what it claims to do.</summary>
public sealed class SimulationTests
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(5);

    [Fact]
    [Trait("Speed", "Slow")]
    public void M4_HundredSeedsRunTwice_HaveEqualTraces()
    {
        for (ulong seed = 1; seed <= 100; seed++)
        {
            SeedSettings settings = SeedSettings.Draw(seed, Size(seed), TimeSpan.FromSeconds(2), Canary.None);
            var first = new Trace(0);
            var second = new Trace(20);
            SeedRun.Run(settings, first);
            SeedRun.Run(settings, second);
            Assert.True(first.Count > 200, $"seed {seed}: only {first.Count} events");
            Assert.True(
                first.Count == second.Count && first.Hash == second.Hash,
                $"seed {seed} of {settings.Nodes} nodes does not repeat itself");
        }
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void M4_SeedsInAkkaClusterRunTwice_HaveEqualTraces()
    {
        for (ulong seed = 1; seed <= 4; seed++)
        {
            var settings = SeedSettings.DrawForAkka(seed, 3, 3 * Duration, Canary.None);
            (SeedResult? first, string? failure) = SeedRun.Run(settings);
            Assert.True(first is not null, $"seed {seed}: {failure}");
            Assert.Equal(3, first.Procedures.Count);
            Assert.Equal(first.TraceHash, SeedRun.Run(settings, new Trace(20)).Result?.TraceHash);
        }
    }

    [Theory]
    [Trait("Speed", "Slow")]
    [InlineData(380, 4, true)] // Most voters restart into another Akka.Cluster, and the last one hears them in Raft.
    [InlineData(692, 1, false)] // The only voter that can win has a stalled flush when the faults end.
    [InlineData(1558, 5, false)] // One member is left among four nodes that it refuses.
    public void Seed_WithARareSituation_FindsNothing(ulong seed, int nodes, bool isInAkkaCluster)
    {
        var duration = TimeSpan.FromSeconds(30);
        SeedSettings settings = isInAkkaCluster
            ? SeedSettings.DrawForAkka(seed, nodes, duration, Canary.None)
            : SeedSettings.Draw(seed, nodes, duration, Canary.None);

        (SeedResult? result, string? failure) = SeedRun.Run(settings);

        Assert.True(result is not null, failure);
    }

    [Fact]
    public void Seeds_OfEverySize_FindNothing()
    {
        var faults = new FaultCounters();
        long acknowledged = 0;
        long elections = 0;
        for (ulong seed = 1000; seed < 1080; seed++)
        {
            SeedSettings settings = SeedSettings.Draw(seed, Size(seed), Duration, Canary.None);
            (SeedResult? result, string? failure) = SeedRun.Run(settings);
            Assert.True(result is not null, $"seed {seed}, {settings.Nodes} nodes: {failure}");
            Assert.True(
                result.Operations >= 200 * Duration.TotalSeconds, $"seed {seed}: only {result.Operations} operations");
            acknowledged += result.Acknowledged;
            elections += result.Elections;
            faults.Add(result.Faults);
        }

        Assert.InRange(acknowledged, 10_000, long.MaxValue);
        Assert.InRange(elections, 60, long.MaxValue);

        // So few seconds may miss one of the rarest; the floors of the program, which runs for longer, let none off.
        FaultKind[] missed = [.. Enum.GetValues<FaultKind>().Where(kind => faults[kind] == 0)];
        Assert.True(missed.Length <= 2, $"never struck: {string.Join(", ", missed)}");
    }

    [Fact]
    public void EventStreams_SurviveCrashesAndRaftSnapshots()
    {
        SeedResult[] results = [.. Enumerable.Range(1, 200)
            .Select(seed => SeedSettings.Draw((ulong)seed, 3, 3 * Duration, Canary.None) with { HasStreams = true })
            .Where(settings => settings.Faults.Contains(FaultKind.Snapshot))
            .Take(6)
            .Select(settings => SeedRun.Run(settings) is var (result, failure) && result is not null
                ? result
                : throw new SimulationFailedException($"seed {settings.Seed}: {failure}"))];

        Assert.InRange(results.Sum(result => result.StreamResults), 1000, int.MaxValue);
        Assert.InRange(results.Sum(result => result.Crashes), 1, long.MaxValue);
        Assert.InRange(results.Sum(result => result.Faults[FaultKind.Snapshot]), 1, long.MaxValue);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void LogsAreKeptWhole_SnapshotsAreSentByChoice()
    {
        long installed = 0;
        foreach (SeedSettings settings in Enumerable.Range(1, 400)
            .Select(seed => SeedSettings.Draw((ulong)seed, 3, Duration, Canary.None))
            .Where(drawn => drawn.SnapshotOverheadBytes < 0 && !drawn.Faults.Contains(FaultKind.FullDisk))
            .Where(drawn => drawn.Raft.MaximumTailBytes <= 64 << 10)
            .Take(6))
        {
            (SeedResult? result, string? failure) =
                SeedRun.Run(settings with { RetainLogBytes = long.MaxValue, HasAutoRetention = false });
            Assert.True(result is not null, $"seed {settings.Seed}: {failure}");
            installed += result.Faults[FaultKind.Snapshot];
        }

        Assert.InRange(installed, 2, long.MaxValue);
    }

    [Theory]
    [MemberData(nameof(Canaries))]
    public void M2_DeliberateDefect_IsFound(string canary)
    {
        bool found = false;
        for (ulong seed = 1; seed <= 20 && !found; seed++)
        {
            SeedSettings settings = SeedSettings.Draw(seed, 3, Duration, Enum.Parse<Canary>(canary));
            found = SeedRun.Run(settings).Failure is not null;
        }

        Assert.True(found, $"{canary} was not found in 20 seeds");
    }

    [Fact]
    public void Failure_RunAgain_FailsTheSameWay()
    {
        SeedSettings settings = SeedSettings.Draw(3, 3, Duration, Canary.LostWrite);
        string? failure = SeedRun.Run(settings).Failure;
        Assert.NotNull(failure);
        var output = new StringWriter();
        SeedRun.Explain(settings, SeedRun.LastEvents, output);
        Assert.Contains(failure, output.ToString(), StringComparison.Ordinal);
    }

    public static TheoryData<string> Canaries() => [.. Enum.GetNames<Canary>().Where(c => c != nameof(Canary.None))];

    private static int Size(ulong seed) => (int)(seed % 4 * 2) + 1;
}
