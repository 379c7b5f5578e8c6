using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Bursts;

/// <summary>Times a small write beside other work.</summary>
internal sealed class Bystander(Func<Task> write)
{
    private const int NormalInARow = 10;
    private const double NormalMilliseconds = 25;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan MaxRecovery = TimeSpan.FromSeconds(30);

    /// <summary>Starts one every 20 ms until the work has ended.</summary>
    public async Task<(double P99, int Failed)> BesideAsync(Task work)
    {
        List<Task<(double Milliseconds, bool IsDone)>> writes = [];
        for (var clock = Stopwatch.StartNew(); !work.IsCompleted; await Task.Delay(1))
        {
            // A write that starts late counts from when it was due.
            while (clock.Elapsed - (writes.Count * Interval) is { Ticks: >= 0 } late)
            {
                writes.Add(TimeAsync(late));
            }
        }

        await work;
        (double Milliseconds, bool IsDone)[] all = await Task.WhenAll(writes);
        return (Quantile.Of(all.Select(one => one.Milliseconds), 0.99), all.Count(one => !one.IsDone));
    }

    /// <summary>The seconds until the first of ten quick writes in a row.</summary>
    public async Task<double> RecoveryAsync()
    {
        var clock = Stopwatch.StartNew();
        TimeSpan normalFrom = default;
        for (int normal = 0; normal < NormalInARow && normalFrom < MaxRecovery; await Task.Delay(Interval))
        {
            (normal, normalFrom) = await TimeAsync(default) is { Milliseconds: <= NormalMilliseconds, IsDone: true }
                ? (normal + 1, normalFrom)
                : (0, clock.Elapsed);
        }

        return normalFrom.TotalSeconds;
    }

    private async Task<(double Milliseconds, bool IsDone)> TimeAsync(TimeSpan late)
    {
        long started = Stopwatch.GetTimestamp();
        Task call = write();
        await call.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return ((late + Stopwatch.GetElapsedTime(started)).TotalMilliseconds, call.IsCompletedSuccessfully);
    }
}
