using HarmonyDB.Client;

namespace HarmonyDB.Benchmarks.Summary;

/// <summary>What a figure was measured on.</summary>
internal static class Machine
{
    public static string Release { get; } = typeof(IHarmonyDb).Assembly.GetName().Version!.ToString(3);

    public static string Description { get; } =
        $"{Environment.ProcessorCount} CPUs ({CpuModel()}), "
        + $"{GC.GetGCMemoryInfo().TotalAvailableMemoryBytes >> 30} GiB of memory";

    /// <summary>Clock ticks of all CPUs since the boot, and those that the hypervisor gave to other machines.</summary>
    public static (long All, long Stolen) CpuTicks()
    {
        string[] fields = File.ReadLines("/proc/stat").First().Split(' ', StringSplitOptions.RemoveEmptyEntries);
        long[] ticks = Array.ConvertAll(fields[1..9], long.Parse);
        return (ticks.Sum(), ticks[^1]);
    }

    private static string CpuModel() => File.ReadLines("/proc/cpuinfo")
        .Select(line => line.Replace("(R)", "", StringComparison.Ordinal).Split(':', StringSplitOptions.TrimEntries))
        .FirstOrDefault(field => field is ["model name", _])?[1] ?? "unknown model";
}
