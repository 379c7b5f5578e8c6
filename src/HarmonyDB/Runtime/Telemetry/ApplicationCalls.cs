using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using HarmonyDB.Client;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Measures the calls on keys and events that an application makes on its own member. A listener's callback costs more
/// than a local read, so calls are summed here, and at most one in a millisecond is timed. Thread-safe.
/// </summary>
internal sealed class ApplicationCalls
{
    private static readonly string[] Kinds = ["read", "write"];
    private static readonly ConcurrentDictionary<string, ApplicationCalls> ByDatabase = new(StringComparer.Ordinal);
    private static readonly Meter Meter = new(NodeMetrics.MeterName);

    private static readonly Instrument Calls = Meter.CreateObservableCounter(
        "harmonydb.application.calls",
        () => ByDatabase.Values.SelectMany(calls => calls.Totals()),
        "{call}",
        "Calls of the application that embeds this member, by kind.");

    private static readonly Histogram<double> Duration =
        Meter.CreateDuration("harmonydb.application.call.duration", "Time of a sample of the application's calls.");

    private readonly StripedCounts _counts = new();
    private readonly KeyValuePair<string, object?>[] _tags;
    private long _lastTimed;

    private ApplicationCalls(string database) => _tags = [.. NodeMetrics.For(database).Tags];

    /// <summary>The calls on a database; null is the unnamed one.</summary>
    public static ApplicationCalls For(string? database) => ByDatabase.GetOrAdd(database ?? "", name => new(name));

    public void Count(bool isWrite)
    {
        if (Calls.Enabled)
        {
            _counts.Increment(isWrite ? 1 : 0);
        }
    }

    /// <summary>The timestamp at which a call begins; 0 if it is not timed.</summary>
    public long Begin()
    {
        if (!Duration.Enabled || (Environment.TickCount64 is var now && now == _lastTimed))
        {
            return 0;
        }

        _lastTimed = now;
        return Stopwatch.GetTimestamp();
    }

    /// <summary>Counts a call, and records its time when it has ended.</summary>
    public void Track(long started, Task call, bool isWrite)
    {
        Count(isWrite);
        if (started != 0)
        {
            Time(started, call);
        }
    }

    private void Time(long started, Task call) => call.ContinueWith(
        _ => Duration.Record(Stopwatch.GetElapsedTime(started).TotalSeconds, _tags),
        CancellationToken.None,
        TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);

    private IEnumerable<Measurement<long>> Totals() => Kinds.Select((kind, offset) => new Measurement<long>(
        _counts.Sum(offset), _tags.Append(new("kind", kind))));
}
