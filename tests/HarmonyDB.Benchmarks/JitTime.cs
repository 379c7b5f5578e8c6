using System.Runtime;

namespace HarmonyDB.Benchmarks;

/// <summary>The time that processes have spent in the JIT compiler, beside all their CPU time.</summary>
/// <remarks>The runtime also counts the time in which the compiler waits for a CPU.</remarks>
internal readonly record struct JitTime(double CompilingSeconds, double CpuSeconds)
{
    /// <summary>The line to which a process responds with <see cref="OfThisProcess"/>.</summary>
    public const string Command = "compiling";

    /// <summary>An upper bound of the compiler's share.</summary>
    public double Percent => CpuSeconds > 0 ? Math.Min(100, 100 * CompilingSeconds / CpuSeconds) : 0;

    public static double[] OfThisProcess() =>
        [JitInfo.GetCompilationTime().TotalSeconds, Environment.CpuUsage.TotalTime.TotalSeconds];

    public static JitTime operator +(JitTime left, JitTime right) =>
        new(left.CompilingSeconds + right.CompilingSeconds, left.CpuSeconds + right.CpuSeconds);

    /// <summary>What the hosts spend while a load runs.</summary>
    public static async Task<JitTime> DuringAsync(LoadHost[] hosts, Func<Task> load)
    {
        JitTime before = await ReadAsync(hosts);
        await load();
        JitTime after = await ReadAsync(hosts);
        return new(after.CompilingSeconds - before.CompilingSeconds, after.CpuSeconds - before.CpuSeconds);
    }

    private static async Task<JitTime> ReadAsync(LoadHost[] hosts)
    {
        double[][] all = await Task.WhenAll(hosts.Select(host => host(Command)));
        return new(all.Sum(seconds => seconds[0]), all.Sum(seconds => seconds[1]));
    }
}
