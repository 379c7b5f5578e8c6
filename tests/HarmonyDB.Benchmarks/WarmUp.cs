using System.Diagnostics;

namespace HarmonyDB.Benchmarks;

/// <summary>Repeats a load until the JIT compilers of its processes are quiet.</summary>
internal static class WarmUp
{
    private const double QuietPercent = 3;

    private static readonly TimeSpan HalfMinute = TimeSpan.FromSeconds(30);

    // The compiler works in bursts, and waits while new code is still being called. So it must be quiet for this long,
    // and the first such period does not count.
    private static readonly TimeSpan QuietTime = TimeSpan.FromSeconds(5);

    /// <summary>How long new processes are measured before their warm-up, given its limit.</summary>
    public static TimeSpan FirstPeriod(TimeSpan limit) => limit < HalfMinute ? limit : HalfMinute;

    /// <summary>Runs at least one round, and begins none after the limit. Prints the compilers' last share.</summary>
    /// <param name="load">Takes the round's number. It may move to the next host in each round.</param>
    public static async Task RunAsync(string name, LoadHost[] hosts, TimeSpan limit, Func<int, Task> load)
    {
        var clock = Stopwatch.StartNew();
        List<(TimeSpan Started, JitTime Used)> rounds = [];
        double percent;
        bool isQuiet;
        do
        {
            rounds.Add((clock.Elapsed, await JitTime.DuringAsync(hosts, () => load(rounds.Count))));
            int first = Math.Min(
                rounds.Count - hosts.Length, rounds.FindLastIndex(round => clock.Elapsed - round.Started >= QuietTime));
            percent = rounds.Skip(first).Aggregate(default(JitTime), (sum, round) => sum + round.Used).Percent;
            isQuiet = first >= 0 && rounds[first].Started >= QuietTime && percent < QuietPercent;
        }
        while (!isQuiet && clock.Elapsed < limit);

        Console.WriteLine($"{name}: after a warm-up of {clock.Elapsed.TotalSeconds:F0} s, the JIT's share is "
            + $"{percent:F1} %.{(isQuiet ? "" : " It is not quiet yet: raise --warm-up.")}");
    }
}
