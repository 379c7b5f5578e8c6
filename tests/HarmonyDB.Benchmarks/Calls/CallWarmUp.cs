using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>Repeats each call of a deployment until its JIT compilers are quiet, once for all sizes.</summary>
internal sealed class CallWarmUp(LoadHost[] hosts, TimeSpan limit)
{
    private const double QuietPercent = 3;

    // The first call also compiles the code that all calls share.
    private const int FirstCallFactor = 4;

    // Longer than the compiler waits while new code is still being called.
    private static readonly TimeSpan QuietTime = TimeSpan.FromMilliseconds(500);

    private readonly HashSet<string> _warm = [];

    /// <summary>Does nothing for a name that it has seen.</summary>
    public async Task RunAsync(string name, Func<Task> load)
    {
        if (!_warm.Add(name) || limit == TimeSpan.Zero)
        {
            return;
        }

        TimeSpan allowed = _warm.Count == 1 ? limit * FirstCallFactor : limit;
        var clock = Stopwatch.StartNew();
        double percent;
        do
        {
            percent = (await JitTime.DuringAsync(hosts, RepeatAsync)).Percent;
        }
        while (percent >= QuietPercent && clock.Elapsed < allowed);

        if (percent >= QuietPercent)
        {
            Console.WriteLine($"{name}: the JIT's share is still {percent:F0} %. Raise --warm-up.");
        }

        async Task RepeatAsync()
        {
            for (TimeSpan end = clock.Elapsed + QuietTime; clock.Elapsed < end;)
            {
                await load();
            }
        }
    }
}
