using HarmonyDB.Benchmarks.Cluster;

namespace HarmonyDB.Benchmarks;

/// <summary>The CPU time of the threads on which processes optimize their code, beside all their CPU time.</summary>
/// <remarks>The runtime's own figure is several times as high, since it includes waiting for a CPU.</remarks>
internal readonly record struct JitTime(double CompilingSeconds, double CpuSeconds)
{
    /// <summary>The line to which a host responds with the id of its process.</summary>
    public const string Command = "process-id";

    private const string CompilerThread = ".NET Tiered";

    // The thread ends after four idle seconds, so the last sample has all its time.
    private static readonly TimeSpan SampleInterval = TimeSpan.FromSeconds(3);

    public double Percent => CpuSeconds > 0 ? 100 * CompilingSeconds / CpuSeconds : 0;

    public static JitTime operator +(JitTime left, JitTime right) =>
        new(left.CompilingSeconds + right.CompilingSeconds, left.CpuSeconds + right.CpuSeconds);

    /// <summary>What the hosts spend while a load runs.</summary>
    public static async Task<JitTime> DuringAsync(LoadHost[] hosts, Func<Task> load)
    {
        int[] processes = await Task.WhenAll(hosts.Select(async host => (int)(await host(Command))[0]));
        Dictionary<int, TimeSpan> compilers = [];
        JitTime before = Sample(processes, compilers);
        Task running = load();
        while (await Task.WhenAny(running, Task.Delay(SampleInterval)) != running)
        {
            Sample(processes, compilers);
        }

        await running;
        JitTime after = Sample(processes, compilers);
        return new(after.CompilingSeconds - before.CompilingSeconds, after.CpuSeconds - before.CpuSeconds);
    }

    private static JitTime Sample(int[] processes, Dictionary<int, TimeSpan> compilers)
    {
        foreach ((int thread, TimeSpan used) in processes.SelectMany(id => ProcessTimes.OfThreads(id, CompilerThread)))
        {
            compilers[thread] = used;
        }

        return new(
            compilers.Values.Sum(used => used.TotalSeconds), processes.Sum(id => ProcessTimes.Used(id).TotalSeconds));
    }
}
