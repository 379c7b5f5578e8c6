using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Benchmarks.Bursts;

/// <summary>Starts the call with a number, and reports its end with null or its failure.</summary>
internal delegate void StartCall(long number, Action<Exception?> ended);

/// <summary>One run of calls. It keeps nothing for a call, so that the process's memory is the database's.</summary>
internal sealed class Arrivals
{
    // One thread would get too little of a busy machine to overload it.
    private const int Threads = 4;

    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private long _started;
    private long _succeeded;
    private long _failed;
    private long _unknown;

    public long Failed => _failed;

    public long Unknown => _unknown;

    /// <summary>The rate at which calls were started, which a busy machine may keep below the wanted one.</summary>
    public double Offered { get; private set; }

    /// <summary>Successful calls a second, from the first call's start to the last one's end.</summary>
    public double Goodput => _succeeded / _clock.Elapsed.TotalSeconds;

    /// <summary>Runs callers that each wait for one call before the next, up to a time or a number of calls.</summary>
    public static async Task<Arrivals> ClosedAsync(
        StartCall start, int callers, TimeSpan duration, long calls = long.MaxValue)
    {
        var run = new Arrivals();
        await Task.WhenAll(Enumerable.Range(0, callers).Select(async _ =>
        {
            while (run._clock.Elapsed < duration && Interlocked.Increment(ref run._started) is var n && n <= calls)
            {
                var ended = new TaskCompletionSource<Exception?>(TaskCreationOptions.RunContinuationsAsynchronously);
                start(n, ended.SetResult);
                run.Count(await ended.Task);
            }
        }));
        run._clock.Stop();
        return run;
    }

    /// <summary>Starts calls at a fixed rate, whatever their replies do, and waits for all.</summary>
    public static async Task<Arrivals> OpenAsync(StartCall start, double perSecond, TimeSpan duration)
    {
        var run = new Arrivals();
        Action<Exception?> ended = run.Count;
        await Task.WhenAll(Enumerable.Range(0, Threads).Select(
            _ => Task.Factory.StartNew(Offer, default, TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        run.Offered = run._started / duration.TotalSeconds;
        while (Volatile.Read(ref run._succeeded) + Volatile.Read(ref run._failed) < run._started)
        {
            await Task.Delay(5);
        }

        run._clock.Stop();
        return run;

        void Offer()
        {
            while (run._clock.Elapsed is var elapsed && elapsed < duration)
            {
                if (run._started < elapsed.TotalSeconds * perSecond)
                {
                    start(Interlocked.Increment(ref run._started), ended);
                }
                else
                {
                    Thread.Sleep(1);
                }
            }
        }
    }

    /// <summary>Adapts a call that returns a task.</summary>
    public static StartCall Of(Func<long, Task> call) => (number, ended) => call(number).ContinueWith(
        static (task, ended) => ((Action<Exception?>)ended!)(
            task.IsCanceled ? new TaskCanceledException(task) : task.Exception?.InnerException),
        ended,
        CancellationToken.None,
        TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);

    private void Count(Exception? failure)
    {
        if (failure is HarmonyException { MayHaveHappened: true })
        {
            Interlocked.Increment(ref _unknown);
        }

        Interlocked.Increment(ref failure is null ? ref _succeeded : ref _failed);
    }
}
