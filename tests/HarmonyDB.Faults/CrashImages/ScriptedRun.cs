using System.Diagnostics;

namespace HarmonyDB.Faults.CrashImages;

/// <summary>
/// Scripted work on a log, a store and a node's directory, done again and again with another of its calls to the disk
/// failing each time. What throws is a failed case, printed with the options that repeat it alone. Scripts run side by
/// side.
/// </summary>
internal abstract class ScriptedRun(CrashOptions options)
{
    private const int FailuresMaximum = 10;

    private static readonly int Subjects = Enum.GetValues<CrashSubject>().Length;

    private int _cases;
    private int _calls;
    private int _failures;

    protected CrashOptions Options => options;

    protected int Cases => _cases;

    protected int Calls => _calls;

    protected int Failures => _failures;

    /// <summary>
    /// Runs <see cref="CrashOptions.Count"/> scripts for each of log, store and directory, or the one that
    /// <see cref="CrashOptions.History"/> names, and reports.
    /// </summary>
    /// <param name="stopping">Ends it.</param>
    /// <returns>0 when nothing went wrong, and something was proved.</returns>
    public int Run(CancellationToken stopping)
    {
        var started = Stopwatch.GetTimestamp();
        if (options.History is { } only)
        {
            Script(only);
        }
        else
        {
            Parallel.For(
                0, options.Count * Subjects,
                new ParallelOptions { MaxDegreeOfParallelism = options.Jobs, CancellationToken = stopping }, Script);
        }

        return Report(Stopwatch.GetElapsedTime(started)) && _failures == 0 ? 0 : 1;
    }

    /// <summary>Runs a script with nothing failing.</summary>
    /// <returns>How many of its calls can fail; they are numbered from 1.</returns>
    protected abstract int CountCalls(CrashSubject subject, int script);

    /// <summary>Runs the cases of a script in which one call fails, each through <see cref="Case"/>.</summary>
    protected abstract void TryCall(CrashSubject subject, int script, int call);

    /// <summary>Prints the figures.</summary>
    /// <returns>Whether enough happened to prove something.</returns>
    protected abstract bool Report(TimeSpan elapsed);

    /// <summary>Runs one case.</summary>
    /// <param name="script">Number of the script.</param>
    /// <param name="call">Number of the call that fails.</param>
    /// <param name="what">The rest of the options that repeat it, and what fails how.</param>
    /// <param name="attempt">Runs it, and throws if something is not as promised.</param>
    protected void Case(int script, int call, string what, Action attempt)
    {
        Interlocked.Increment(ref _cases);
        try
        {
            attempt();
        }
        catch (Exception exception)
        {
            Interlocked.Increment(ref _failures);
            var problem = exception is CrashCheckException ? exception.Message : exception.ToString();
            Console.WriteLine($"FAILED: --seed {options.Seed} --history {script} --prefix {call} {what}: {problem}");
        }
    }

    private void Script(int number)
    {
        var subject = (CrashSubject)(number % Subjects);
        var calls = CountCalls(subject, number);
        for (var call = 1; call <= calls && Volatile.Read(ref _failures) < FailuresMaximum; call++)
        {
            if (options.Prefix is null || options.Prefix == call)
            {
                Interlocked.Increment(ref _calls);
                TryCall(subject, number, call);
            }
        }

        Console.WriteLine($"script {number} ({subject}): {calls} calls, {_failures} failed");
    }
}
