using System.Diagnostics;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Faults.Day;

// Only lower bounds, which a busy machine cannot break.
[Trait("Speed", "Slow")]
public sealed class DelayTests
{
    private static readonly TimeSpan Delay = TimeSpan.FromMilliseconds(300);

    [SkippableFact]
    public void SetRoundTrip_RefusedConnection_TakesARoundTrip()
    {
        using NetworkNamespaces network = CreateOrSkip(() => NetworkNamespaces.Create(2));
        using DelayedLinks links = CreateOrSkip(() => new DelayedLinks(network, TimeSpan.Zero));
        links.SetRoundTrip(Delay);

        var time = Stopwatch.StartNew();
        string connect = $"exec 3<>/dev/tcp/{network.PeerAddress(1)}/9";
        SystemCommand.TryRun("timeout", ["30", .. network.Wrapper(0), "bash", "-c", connect], out string output);

        Assert.True(time.Elapsed >= Delay, $"{time.Elapsed}");
        Assert.Contains("refused", output, StringComparison.OrdinalIgnoreCase);
    }

    [SkippableFact]
    public void SetFlushTime_BothCallsOfChildren_AreDelayed()
    {
        using DelayedFlushes flushes = CreateOrSkip(() => new DelayedFlushes(2, TimeSpan.Zero));
        using var folder = new TemporaryFolder();
        flushes.SetFlushTime(1, Delay);

        var time = Stopwatch.StartNew();
        SystemCommand.Run(
            "env", [.. flushes.Wrapper(1), "sh", "-ec", "sync \"$0\"; sync --data \"$0\"", folder.Write("file", "x")]);

        Assert.True(time.Elapsed >= 2 * Delay, $"{time.Elapsed}");
    }

    private static T CreateOrSkip<T>(Func<T> create)
    {
        try
        {
            return OperatingSystem.IsLinux() ? create() : throw new SkipException("Needs Linux.");
        }
        catch (InvalidOperationException obstacle)
        {
            throw new SkipException(obstacle.Message);
        }
    }
}
