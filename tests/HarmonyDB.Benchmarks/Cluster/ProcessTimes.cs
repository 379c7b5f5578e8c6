using System.Globalization;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>What the system says of processes, and signals to them.</summary>
internal static class ProcessTimes
{
    private const double TicksPerSecond = 100;
    private const int UserTime = 11;
    private const int SystemTime = 12;

    /// <summary>Processor time a process has used, user and system (proc(5), fields 14 and 15 of stat).</summary>
    public static TimeSpan Used(int processId) => TimeOf(File.ReadAllText($"/proc/{processId}/stat"));

    /// <summary>The same for each of its threads whose name has a prefix.</summary>
    public static List<(int Thread, TimeSpan Used)> OfThreads(int processId, string prefix)
    {
        List<(int, TimeSpan)> threads = [];
        foreach (string thread in Directory.GetDirectories($"/proc/{processId}/task"))
        {
            try
            {
                string text = File.ReadAllText($"{thread}/stat");
                if (text.Contains($"({prefix}", StringComparison.Ordinal))
                {
                    threads.Add((int.Parse(Path.GetFileName(thread), provider: null), TimeOf(text)));
                }
            }
            catch (IOException)
            {
                // The thread has ended since it was listed.
            }
        }

        return threads;
    }

    /// <summary>Private memory of a process: what is its own and no file's (RssAnon).</summary>
    public static long PrivateBytes(int processId)
    {
        var line = File.ReadLines($"/proc/{processId}/status")
            .First(l => l.StartsWith("RssAnon:", StringComparison.Ordinal));
        return long.Parse(
            line.Split((char[])[' ', '\t'], StringSplitOptions.RemoveEmptyEntries)[1],
            CultureInfo.InvariantCulture) << 10;
    }

    /// <summary>Sends a signal to processes this program has started.</summary>
    /// <exception cref="InvalidOperationException">It could not be sent.</exception>
    public static void Signal(string signal, IEnumerable<int> processIds)
    {
        string[] arguments = [$"-{signal}", .. processIds.Select(id => id.ToString(CultureInfo.InvariantCulture))];
        if (!SystemCommand.TryRun("kill", arguments, out var output))
        {
            throw new InvalidOperationException($"kill {string.Join(' ', arguments)} failed: {output}");
        }
    }

    private static TimeSpan TimeOf(string text)
    {
        var fields = text[(text.LastIndexOf(')') + 2)..].Split(' ');
        var ticks = long.Parse(fields[UserTime], CultureInfo.InvariantCulture)
            + long.Parse(fields[SystemTime], CultureInfo.InvariantCulture);
        return TimeSpan.FromSeconds(ticks / TicksPerSecond);
    }
}
