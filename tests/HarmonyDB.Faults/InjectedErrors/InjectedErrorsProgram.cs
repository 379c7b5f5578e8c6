using System.Globalization;
using HarmonyDB.Faults.FlushOrder;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.InjectedErrors;

/// <summary>
/// <c>injected-errors</c>: the disk of a node of one fails at some system call, by strace's hand, while clients write.
/// Nothing may be acknowledged that was not flushed; a node that cannot flush must stop and say why; started again
/// without errors it must have all that it acknowledged.
/// </summary>
internal static class InjectedErrorsProgram
{
    // Around 200 is past the start and some group commits; what fails at the start must be survived, too.
    private const int IndexMaximum = 200;

    private static readonly (string Call, string Error)[] Errors =
    [
        ("fdatasync", "EIO"), ("pwrite64", "EIO"), ("fsync", "EIO"), ("pwrite64", "ENOSPC"), ("fallocate", "ENOSPC"),
        ("fdatasync", "ENOSPC"), ("pwrite64", "EDQUOT"), ("pwrite64", "EROFS"), ("fdatasync", "EDQUOT"),
        ("pwrite64", "EINTR"),

        // A checkpoint writes its pages so, and takes their errors away from the flush. A bad medium is not EIO.
        ("sync_file_range", "ENODATA"),
    ];

    public static async Task<int> RunAsync(int rounds, int seed, CancellationToken cancellationToken)
    {
        Console.WriteLine($"injected-errors: {rounds} times each of {Errors.Length} errors, seed {seed}");
        if (!Tracer.IsThere)
        {
            return Skip.Because("injected-errors needs strace, and there is none on the PATH");
        }

        var random = new Random(seed);
        InjectedError[] errors =
            [.. Enumerable.Repeat(Errors, rounds).SelectMany(all => all).Select(e => Choose(e.Call, e.Error, random))];
        var outcomes = new ErrorOutcome[errors.Length];
        var options = new ParallelOptions { MaxDegreeOfParallelism = 2, CancellationToken = cancellationToken };
        await Parallel.ForAsync(0, errors.Length, options, async (i, token) =>
        {
            var outcome = outcomes[i] = await ErrorRun.RunAsync(errors[i], token);
            Console.WriteLine(string.Create(
                CultureInfo.InvariantCulture,
                $"  {errors[i],-26} hit {outcome.Injected}, {outcome.Acknowledged,5} acknowledged, "
                + $"{(outcome.Stopped ? "stopped" : "went on"),-8} {outcome.Problem ?? "as promised"}"));
        });

        return Verdict([.. outcomes]);
    }

    private static InjectedError Choose(string call, string error, Random random)
    {
        // Only the log's writes and flushes are frequent. The other calls happen a few times in each thread.
        var highest = call is "sync_file_range" ? 1 : call is "fsync" or "fallocate" ? 4 : IndexMaximum;
        return new InjectedError(call, error, (int)Math.Pow(highest + 1, random.NextDouble()));
    }

    private static int Verdict(List<ErrorOutcome> outcomes)
    {
        var problems = outcomes.Count(o => o.Problem is not null);
        var hit = outcomes.Count(o => o.Injected > 0);
        var figures = new Figures();
        figures.Add("injected-errors-runs", outcomes.Count, "runs");
        figures.Add("injected-errors-injected", outcomes.Sum(o => o.Injected), "errors");
        figures.Add("injected-errors-runs-hit", hit, "runs");
        figures.Add("injected-errors-stops", outcomes.Count(o => o.Stopped), "stops");
        figures.Add("acknowledged-writes", outcomes.Sum(o => o.Acknowledged), "writes");
        figures.Add("acknowledged-without-flush", outcomes.Sum(o => o.TooEarly), "writes");
        figures.Add("lost-writes", outcomes.Sum(o => o.Lost), "writes");
        figures.Add("injected-errors-problems", problems, "runs");
        figures.Print(Console.Out);
        if (hit < (outcomes.Count + 1) / 2 || outcomes.All(o => o.Acknowledged == 0))
        {
            Console.WriteLine("FAILED: it proved nothing: too few errors hit, or nothing was acknowledged");
            return 1;
        }

        Console.WriteLine(problems == 0
            ? "ok: nothing was acknowledged that was not flushed, and nothing acknowledged was lost"
            : "FAILED");
        return problems == 0 ? 0 : 1;
    }
}
