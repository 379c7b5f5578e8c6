using System.Diagnostics;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>Loads in the background, whose calls begin at random moments without waiting for earlier ones.</summary>
internal sealed class PacedCalls
{
    // Beyond these, calls are left out. The backlog of a cold start would otherwise stay.
    private const int MaxInFlight = 50;
    private const int MaxLateMilliseconds = 100;

    private readonly List<Task<double>> _loads = [];
    private volatile bool _isStopping;

    /// <summary>Starts a load, and returns how many run.</summary>
    public int Add(Func<Task> call, int perSecond)
    {
        _loads.Add(Task.Factory.StartNew(
            () => Run(call, perSecond), default, TaskCreationOptions.LongRunning, TaskScheduler.Default));
        return _loads.Count;
    }

    /// <summary>Ends the loads, and returns their completed calls per second. It fails if a call did.</summary>
    public async Task<double> StopAsync()
    {
        _isStopping = true;
        double[] rates = await Task.WhenAll(_loads);
        _loads.Clear();
        _isStopping = false;
        return rates.Sum();
    }

    private double Run(Func<Task> call, int perSecond)
    {
        (var clock, var random) = (Stopwatch.StartNew(), new Random(perSecond));
        List<Task> calls = [];
        long completed = 0;
        for (double due = 0; !_isStopping; due -= Math.Log(1 - random.NextDouble()) * 1000 / perSecond)
        {
            Thread.Sleep((int)Math.Max(0, Math.Ceiling(due - clock.Elapsed.TotalMilliseconds)));
            completed += calls.RemoveAll(each => each.IsCompletedSuccessfully);
            due = Math.Max(due, clock.Elapsed.TotalMilliseconds - MaxLateMilliseconds);
            if (calls.Count < MaxInFlight)
            {
                calls.Add(call());
            }
        }

        Task.WaitAll(calls);
        return (completed + calls.Count) / clock.Elapsed.TotalSeconds;
    }
}
