using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using HarmonyDB.Hosting;

namespace HarmonyDB.Collections.Tests;

/// <summary>Collects the measurements and the attempts' spans of one job or queue.</summary>
internal sealed class WorkTelemetry : IDisposable
{
    // Tells the test's gauges from those of its hosts, which sample at their own times.
    private const string Sampled = "sampled";

    private readonly MeterListener _meters = new() { InstrumentPublished = (i, l) => l.EnableMeasurementEvents(i) };
    private readonly ConcurrentQueue<string> _recorded = [];
    private readonly ConcurrentQueue<string> _gauges = [];
    private readonly ActivityListener _traces;
    private readonly string _name;

    public WorkTelemetry(string name)
    {
        _name = name;
        _meters.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Add(instrument, value, tags));
        _meters.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Add(instrument, value, tags));
        _meters.Start();
        _traces = new ActivityListener
        {
            ShouldListenTo = source => source.Name == "HarmonyDB",
            Sample = (ref span) => span.Name.EndsWith(name, StringComparison.Ordinal)
                ? ActivitySamplingResult.AllDataAndRecorded
                : ActivitySamplingResult.None,
            ActivityStopped = Spans.Enqueue,
        };
        ActivitySource.AddActivityListener(_traces);
    }

    public ConcurrentQueue<Activity> Spans { get; } = [];

    /// <summary>The rest of each instrument's name, the outcome and the value, sorted.</summary>
    public List<string> Recorded(string prefix) => Under(prefix, _recorded);

    public async Task<List<string>> GaugesAsync(HarmonyCollections collections, string prefix)
    {
        using var gauges = new WorkGauges(collections, Sampled);
        await gauges.SampleAsync(default);
        _meters.RecordObservableInstruments();
        return Under(prefix, _gauges);
    }

    public void Dispose()
    {
        _meters.Dispose();
        _traces.Dispose();
    }

    private static List<string> Under(string prefix, IEnumerable<string> lines) =>
    [
        .. lines.Where(line => line.StartsWith(prefix, StringComparison.Ordinal))
            .Select(line => line[prefix.Length..]).Order(StringComparer.Ordinal),
    ];

    private void Add(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        if (tags is [{ Value: Sampled }, var sampled] && _name.Equals(sampled.Value))
        {
            _gauges.Enqueue($"{instrument.Name} {value}");
        }
        else if (tags is [{ Value: Sampled }, var queue, { Key: "reason" } reason] && _name.Equals(queue.Value))
        {
            _gauges.Enqueue($"{instrument.Name} {reason.Value} {value}");
        }
        else if (tags is [.., var name, { Key: "outcome" } outcome] && _name.Equals(name.Value))
        {
            _recorded.Enqueue($"{instrument.Name} {outcome.Value} {value}");
        }
    }
}
