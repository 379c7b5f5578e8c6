using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.Housekeeping;

/// <summary>Which sessions are old, in virtual time: a second a step, ten entries each.</summary>
public sealed class SessionExpiryTests
{
    private const int TimeoutSeconds = 100;

    [Fact]
    public void Due_SessionUnusedForTheTimeout_EndsThenAndNotBefore()
    {
        // Used last at second 50.
        var found = Run(seconds: 400, (Id: 1, LastUsed: 500));
        (int second, ulong unusedSince) = found[0];
        Assert.InRange(second, 50 + TimeoutSeconds, 50 + TimeoutSeconds + 10);
        Assert.True(unusedSince >= 500);
    }

    [Fact]
    public void Due_NeverNamesAnEntryYoungerThanTheTimeout() =>
        Assert.All(
            Run(seconds: 400, (Id: 1, LastUsed: 0)),
            d => Assert.True(d.UnusedSince <= (ulong)(10 * (d.Second - TimeoutSeconds)), $"{d}"));

    [Fact]
    public void Due_AllSessionsAreUsed_NothingIsProposed() =>
        Assert.Empty(Run(seconds: 400, (Id: 1, LastUsed: ulong.MaxValue)));

    [Fact]
    public void Due_MoreThanOneCommandEnds_IsDueAgainAtOnce()
    {
        (ulong, ulong)[] many =
            [.. Enumerable.Range(1, KeyspaceLayout.SessionsExpiredPerCommand + 1).Select(i => ((ulong)i, 0UL))];
        var found = Run(seconds: TimeoutSeconds + 3, many);
        Assert.Equal([TimeoutSeconds, TimeoutSeconds + 1, TimeoutSeconds + 2], found.Select(f => f.Second));
    }

    private static List<(int Second, ulong UnusedSince)> Run(int seconds, params (ulong Id, ulong LastUsed)[] sessions)
    {
        var expiry = new SessionExpiry(TimeSpan.FromSeconds(TimeoutSeconds));
        var found = new List<(int, ulong)>();
        for (int second = 0; second < seconds; second++)
        {
            TimeSpan now = TimeSpan.FromSeconds(second);
            expiry.Observe(now, (ulong)(10 * second));
            if (expiry.Due(now, () => [.. sessions.Select(s => (s.Id, new SessionRecord(s.LastUsed, 0, 0, 0)))])
                is { } unusedSince)
            {
                found.Add((second, unusedSince));
            }
        }

        return found;
    }
}
