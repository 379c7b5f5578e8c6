using System.Globalization;
using HarmonyDB.Faults.FlushOrder;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.ScriptErrors;

/// <summary>
/// <c>script-errors</c>: the system calls that a scripted run of log and store makes on the real disk fail one after
/// the other, by strace's hand: every index of every call, up to a bound. The run ends as usual or with an error of the
/// disk, and what is there afterwards opens, is sound, and has all that was said to be durable.
/// </summary>
internal static class ScriptErrorsProgram
{
    /// <param name="indexesMaximum">Most calls of each kind to fail.</param>
    /// <param name="jobs">How many runs at once.</param>
    /// <param name="cancellationToken">Ends it, as a failure.</param>
    /// <returns>The exit code.</returns>
    public static int Run(int indexesMaximum, int jobs, CancellationToken cancellationToken)
    {
        Console.WriteLine(
            $"script-errors: {ScriptError.All.Count} errors, each at up to {indexesMaximum} calls, {jobs} at once");
        if (!Tracer.IsThere)
        {
            return Skip.Because("script-errors needs strace, and there is none on the PATH");
        }

        var folder = Directory.CreateTempSubdirectory("harmony-script-").FullName;
        try
        {
            var (runs, refusals, problems) = (0, 0, 0);
            foreach (var error in ScriptError.All)
            {
                // Each job takes the next index until one has found that there are no more calls.
                var (next, hits, refused, isOver) = (0, 0, 0, false);
                Parallel.For(0, jobs, new ParallelOptions { MaxDegreeOfParallelism = jobs }, job =>
                {
                    while (!Volatile.Read(ref isOver) && !cancellationToken.IsCancellationRequested
                        && Interlocked.Increment(ref next) is var index && index <= indexesMaximum)
                    {
                        var outcome = ScriptErrorRun.Run(error, index, Path.Combine(folder, $"data{job}"));
                        if (!outcome.WasHit)
                        {
                            Volatile.Write(ref isOver, true);
                            return;
                        }

                        Interlocked.Increment(ref hits);
                        Interlocked.Add(ref refused, outcome.Refused ? 1 : 0);
                        if (outcome.Problem is not null)
                        {
                            Interlocked.Increment(ref problems);
                            Console.WriteLine(string.Create(
                                CultureInfo.InvariantCulture, $"  {error} at call {index}: {outcome.Problem}"));
                        }
                    }
                });

                runs += hits;
                refusals += refused;
                Console.WriteLine(string.Create(
                    CultureInfo.InvariantCulture,
                    $"  {error,-16} {hits,4} calls{(isOver ? "" : ", and there may be more")}; "
                        + $"{refused} ended the run"));
            }

            return Verdict(runs, refusals, problems, cancellationToken.IsCancellationRequested);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static int Verdict(int runs, int refusals, int problems, bool wasStopped)
    {
        var figures = new Figures();
        figures.Add("script-errors-calls", runs, "calls");
        figures.Add("script-errors-refusals", refusals, "runs");
        figures.Add("script-errors-problems", problems, "runs");
        figures.Print(Console.Out);
        if (wasStopped || runs < ScriptError.All.Count || refusals == 0)
        {
            Console.WriteLine("FAILED: it proved nothing: an error hit no call, or none had consequences");
            return 1;
        }

        Console.WriteLine(
            problems == 0 ? "ok: nothing that was durable is missing, and all that is left is sound" : "FAILED");
        return problems == 0 ? 0 : 1;
    }
}
