using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using Xunit;
using static HarmonyDB.Tests.Requests.AdmissionSimulation;

namespace HarmonyDB.Tests.Requests;

/// <summary>
/// The rules of the manual's page on overload, on seeded links, disks and loads. Rule 1 concerns the callers, and is
/// tested with the collections, the snapshot store and the client. HARMONY_SEEDS sets the number of seeds.
/// </summary>
public sealed class AdmissionRulesTests
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Fact]
    public void Rule2_OrderHolds_AndARefusalWroteNothing() => ForEachSeed((node, random) =>
    {
        BatchOutcome[] faults = [BatchOutcome.Overloaded, BatchOutcome.NotTaken, BatchOutcome.Unknown];
        node.Decide = _ => random.Next(20) == 0 ? faults[random.Next(faults.Length)] : BatchOutcome.Applied;
        for (int burst = 0; burst < 8; burst++)
        {
            node.Submit(random.Next(100), () => AnyWrite(node, random) with { Timeout = Between(random, 100, 9000) });
            node.Run(Between(random, 1, 2000));
        }

        node.RunUntilIdle();

        Assert.All(node.Calls.Where(call => call.Failure is not { MayHaveHappened: true }), call =>
            Assert.Equal(call.Failure is null ? 1 : 0, node.Applied.Count(call.Equals)));
        Call[] ordered = [.. node.Applied.Where(call => call.Write is { UsesSession: true, Ticket: null })];
        Assert.Equal(node.Calls.Intersect(ordered), ordered);
    });

    [Fact]
    public void Rule2_WriteWhoseLeaderFailsBeforeItResponds_IsNoRefusal() => ForEachSeed((node, _) =>
    {
        Call call = node.Submit(node.Put(1) with { IsFromNetwork = true, UsesSession = false });
        node.RunWhile(() => !node.Applied.Contains(call));
        node.ReplaceLeader();
        node.RunUntilIdle();

        Assert.True(call.Failure?.MayHaveHappened);
    });

    [Fact]
    public void Rule3_WritesThatTheLeaderReturns_HoldNoPermitInTheirBackoff() => ForEachSeed((node, random) =>
    {
        TimeSpan replayed = node.Now + Between(random, 100, 600);
        node.Decide = _ => node.Now < replayed ? BatchOutcome.Overloaded : BatchOutcome.Applied;
        Call[] calls = node.Submit(12, () => node.Put(Large) with { Timeout = TimeSpan.FromSeconds(30) });
        node.RunUntilIdle();

        Assert.Equal(calls, node.Applied.TakeLast(calls.Length));
    });

    [Fact]
    [Trait("Speed", "Slow")]
    public void Rule4_DeletesAndUpkeep_DoNotWaitBehindRefusedWrites() => ForEachSeed((node, random) =>
    {
        node.Decide = batch => batch.Any(CommandSpace.AddsData) ? BatchOutcome.DiskFull : BatchOutcome.Applied;
        Call[] refused = node.Submit(
            2000, () => node.Put(30_000) with { Timeout = Hour, Ticket = new(Lane.Events, Hour) });
        Call delete = node.Submit(Write(new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8("k") } }));
        Call alarm = node.Submit(Write(new() { Alarm = new() }));
        node.RunWhile(() => delete.Took is null || alarm.Took is null);

        Assert.Equal((null, null), (delete.Failure, alarm.Failure));
        Assert.Null(refused[^1].Took);
    });

    [Fact]
    public void Rule5_WhatWaitsFitsTheBudget_AndTheRestIsRefusedAtOnce() => ForEachSeed((node, random) =>
    {
        var process = new MemoryBudget(random.Next(2 << 20, 4 << 20));
        long readers = random.Next(1 << 20);
        MemoryBudget slowReaders = process.Part();
        slowReaders.Add(readers);
        node.Memory = process.Part();
        for (int burst = 0; burst < 5; burst++)
        {
            node.Submit(300, () => AnyWrite(node, random));
            long waiting = node.Calls.Where(call => call.Took is null).Sum(call => (long)call.Write.Bytes);
            Assert.InRange(readers + waiting, 0, process.MaxBytes / 16 * 17);
            node.Run(Between(random, 1, 300));
        }

        node.RunUntilIdle();

        Assert.Contains(node.Calls, call => call is { Failure: TooManyRequestsException, Took.Ticks: 0 });
        Assert.Equal(slowReaders.Bytes, process.Bytes);
    });

    [Fact]
    public void Rule5_APartBeyondItsSize_LeavesTheRestToOthers()
    {
        var process = new MemoryBudget(4 << 20);
        MemoryBudget watchers = process.Part(1 << 20);
        watchers.Add(3 << 20);
        watchers.Add(3 << 20);

        Assert.Null(process.Check(3 << 20));
        Assert.NotNull(process.Check((3 << 20) + 1));
        watchers.Add(-6 << 20);
        Assert.Equal(0, process.Bytes);
    }

    [Fact]
    public void Rule6_ABurstThatFitsItsTimeout_Finishes() => ForEachSeed((node, random) =>
    {
        int bytes = (int)Between(random, 5000, Large).TotalMilliseconds;
        int total = random.Next(1 << 20, 7 << 20);

        // Sent all at once it would take one round trip beside its transfer. The window may take two to find its size.
        TimeSpan needed = TimeSpan.FromSeconds(total / node.BytesPerSecond) + (3 * LoadedRoundTrip(node));
        TimeSpan timeout = (needed * 1.25) + TimeSpan.FromMilliseconds(100);
        Call[] calls = node.Submit(total / bytes, () => node.Put(bytes) with { Timeout = timeout });
        node.RunUntilIdle();

        Assert.True(
            calls.All(call => call.Failure is null),
            $"{calls.Length} writes of {bytes} bytes in {timeout}, at {node.BytesPerSecond:F0} B/s, round trip "
            + $"{node.RoundTrip}, flush {node.Flush}: refused after {calls[^1].Took}, idle at {node.Now}");
    });

    [Fact]
    [Trait("Speed", "Slow")]
    public void Rule7_AFloodedLane_HoldsUpNoOther() => ForEachSeed((node, random) =>
    {
        var flooded = (Lane)random.Next((int)Lane.Upkeep);
        Call[] flood = node.Submit(4000, () => InLane(flooded));
        node.Run(Between(random, 1, 300));
        Call[] others =
            [.. Enum.GetValues<Lane>().Where(lane => lane != flooded).Select(lane => node.Submit(InLane(lane)))];
        node.RunWhile(() => others.Any(call => call.Took is null));

        TimeSpan window = TimeSpan.FromSeconds(2e6 / node.BytesPerSecond) + TimeSpan.FromMilliseconds(150);
        Assert.All(others, call => Assert.InRange(call.Took!.Value, default, window + (6 * LoadedRoundTrip(node))));
        Assert.Null(flood[^1].Took);

        SubmitCommand InLane(Lane lane) => node.Put(30_000) with { Timeout = Hour, Ticket = new(lane, default) };
    });

    private static void ForEachSeed(Action<AdmissionSimulation, Random> check)
    {
        int seeds = int.TryParse(Environment.GetEnvironmentVariable("HARMONY_SEEDS"), out int count) ? count : 25;
        Assert.All(Enumerable.Range(1, seeds), seed =>
        {
            var random = new Random(seed);
            var node = new AdmissionSimulation
            {
                BytesPerSecond = 1e6 * Between(random, 5, 100).TotalMilliseconds,
                RoundTrip = Between(random, 1, 200),
                Flush = Between(random, 1, 500),
            };
            node.Submit(node.Put(1));
            node.RunUntilIdle();
            check(node, random);
        });
    }

    // A write may have to wait for the flush in progress.
    private static TimeSpan LoadedRoundTrip(AdmissionSimulation node) => node.RoundTrip + (2 * node.Flush);

    // Log-uniform, in milliseconds.
    private static TimeSpan Between(Random random, double least, double most) =>
        TimeSpan.FromMilliseconds(least * Math.Pow(most / least, random.NextDouble()));

    private static SubmitCommand AnyWrite(AdmissionSimulation node, Random random)
    {
        SubmitCommand put = node.Put((int)Between(random, 10, Large).TotalMilliseconds);
        return random.Next(4) switch
        {
            0 => put with { IsFromNetwork = true, UsesSession = false },
            1 => put with { Ticket = new((Lane)random.Next(1, (int)Lane.Upkeep), Between(random, 1, 30_000)) },
            _ => put,
        };
    }
}
