using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>Repeats each call of a deployment until its JIT compilers are quiet, once for all sizes.</summary>
internal sealed class CallWarmUp(LoadHost[] hosts, TimeSpan limit)
{
    private const double QuietPercent = 3;

    // The compiler waits while new code is still being called, so one quiet period proves nothing.
    private const int QuietPeriods = 2;

    private static readonly TimeSpan Period = TimeSpan.FromMilliseconds(400);

    // After a start that wait is longer, so the first call's early periods do not count.
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(5);

    private readonly HashSet<string> _warm = [];

    /// <summary>Does nothing for a name that it has seen.</summary>
    public async Task RunAsync(string name, Func<Task> load)
    {
        if (!_warm.Add(name) || limit == TimeSpan.Zero)
        {
            return;
        }

        TimeSpan countsFrom = _warm.Count == 1 ? StartTime : TimeSpan.Zero;
        var clock = Stopwatch.StartNew();
        double percent;
        int quiet = 0;
        do
        {
            percent = (await JitTime.DuringAsync(hosts, RepeatAsync)).Percent;
            quiet = percent < QuietPercent && clock.Elapsed > countsFrom ? quiet + 1 : 0;
        }
        while (quiet < QuietPeriods && clock.Elapsed < limit);

        if (percent >= QuietPercent)
        {
            Console.WriteLine($"{name}: the JIT's share is still {percent:F0} %. Raise --warm-up.");
        }

        async Task RepeatAsync()
        {
            for (TimeSpan end = clock.Elapsed + Period; clock.Elapsed < end;)
            {
                await load();
            }
        }
    }
}
