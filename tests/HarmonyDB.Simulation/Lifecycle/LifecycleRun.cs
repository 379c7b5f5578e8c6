using System.Collections.Concurrent;

namespace HarmonyDB.Simulation;

/// <summary>Runs seeds of the <see cref="RandomOperator"/>.</summary>
internal static class LifecycleRun
{
    /// <summary>Prints the first failure with its trace, and the seeds of all.</summary>
    /// <returns>The exit code.</returns>
    public static int Run(RunOptions options, TextWriter output)
    {
        var failures = new ConcurrentDictionary<ulong, string>();
        Parallel.For(0, options.Seeds, new ParallelOptions { MaxDegreeOfParallelism = options.Jobs }, i =>
        {
            ulong seed = options.From + (ulong)i;
            try
            {
                IReadOnlyList<string> trace = RandomOperator.Run(seed);
                if (options.Traces && i == options.Seeds - 1)
                {
                    output.WriteLine(string.Join('\n', trace));
                }
            }
            catch (Exception failure)
            {
                failures[seed] = failure is SimulationFailedException ? failure.Message : failure.ToString();
            }
        });

        foreach ((ulong seed, string text) in failures.OrderBy(failure => failure.Key))
        {
            output.WriteLine($"FAILED: --lifecycle --seeds 1 --from {seed}: "
                + (seed == failures.Keys.Min() ? text : text.Split('\n')[0]));
        }

        output.WriteLine($"{options.Seeds - failures.Count} of {options.Seeds} lifecycle seeds passed.");
        return failures.IsEmpty ? 0 : 1;
    }
}
