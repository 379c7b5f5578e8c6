using HarmonyDB.Archive;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.Archive.ArchiveScenario;

namespace HarmonyDB.Tests.Archive;

[Trait("Speed", "Slow")]
public sealed class ArchiveClockTests : IDisposable
{
    private readonly ArchiveScenario _scenario = new();

    [Theory]
    [InlineData(7200, "ahead of")]
    [InlineData(-300, "behind")]
    public async Task WrongClock_IsReported_AndOnlyTheTimesThatItLedAreRefused(int seconds, string direction)
    {
        await using TestCluster cluster = await _scenario.StartAsync(new() { Members = 1 });
        TestNode node = cluster["n1"];
        DateTimeOffset before = (await WriteUntilPointAsync(node)).Time;
        await WriteUntilPointAsync(node);

        SetClock(node, TimeSpan.FromSeconds(seconds));
        await DegradedAsync(node, direction);
        (ulong index, DateTimeOffset during) = await WriteUntilPointAsync(node);
        await WriteUntilPointAsync(node);
        Assert.False((await _scenario.Archive.StatusAsync()).IsHealthy);
        SetClock(node, TimeSpan.Zero);
        DateTimeOffset after = (await WriteUntilPointAsync(node)).Time;
        await WriteUntilPointAsync(node);
        await HealthyAsync(cluster);

        Assert.Equal(1, await _scenario.CountAsync(new() { Time = before }));
        ArchiveException refusal = await Refused(_scenario.CountAsync(new() { Time = during }));
        Assert.Matches(@"nearest points with a time: index \d+ at .* and index \d+ at", refusal.Message);
        Assert.Equal(3, await _scenario.CountAsync(new() { Index = index }));
        Assert.Equal(5, await _scenario.CountAsync(new() { Time = after }));
        var log = new ArchiveLog(await ArchiveContent.ReadAsync(_scenario.Archive.Objects, default), during, during);
        Assert.Contains("s4", await log.ReadAsync(null, default).Select(write => write.Stream).ToListAsync());
    }

    // Release 0.4.0 trusts its clock in the same way.
    [Theory]
    [InlineData(7200)]
    [InlineData(-300)]
    public async Task TrustedClock_ThatWentBack_LeavesTheTimesBetweenInDoubt(int seconds)
    {
        await using TestCluster cluster =
            await _scenario.StartAsync(new() { Members = 1, Hocon = "harmony.archive.max-clock-skew = off" });
        TestNode node = cluster["n1"];
        SetClock(node, TimeSpan.FromSeconds(seconds));
        DateTimeOffset during = (await WriteUntilPointAsync(node)).Time;
        await WriteUntilPointAsync(node);
        SetClock(node, TimeSpan.Zero);
        DateTimeOffset after = (await WriteUntilPointAsync(node)).Time;
        await WriteUntilPointAsync(node);

        foreach (DateTimeOffset time in seconds > 0 ? [during, after] : new[] { during })
        {
            ArchiveException refusal = await Refused(_scenario.CountAsync(new() { Time = time }));
            Assert.Contains("cannot tell which state", refusal.Message, StringComparison.Ordinal);
        }
    }

    // A step of less than TimeSearch.MaxPointInterval shows only when the clock goes back.
    [Theory]
    [InlineData(7200, "jumped ahead")]
    [InlineData(60, "went back")]
    public async Task TrustedClock_ThatWasAhead_IsNamedInTheRefusal(int seconds, string cause)
    {
        await using TestCluster cluster =
            await _scenario.StartAsync(new() { Members = 1, Hocon = "harmony.archive.max-clock-skew = off" });
        TestNode node = cluster["n1"];
        await WriteUntilPointAsync(node);
        SetClock(node, TimeSpan.FromSeconds(seconds));
        await WriteUntilPointAsync(node);
        SetClock(node, TimeSpan.Zero);
        DateTimeOffset after = (await WriteUntilPointAsync(node)).Time;

        ArchiveException refusal = await Refused(_scenario.CountAsync(new() { Time = after }));

        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
    }

    public void Dispose() => _scenario.Dispose();

    private async Task<(ulong Index, DateTimeOffset Time)> WriteUntilPointAsync(TestNode node)
    {
        ulong index = await _scenario.WriteAndUploadAsync(node);
        return (index, await _scenario.AwaitPointAsync(index));
    }
}
