using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace HarmonyDB.Server.Metrics;

/// <summary>Aggregates the instruments of the meter <c>HarmonyDB</c> in this process. Thread-safe.</summary>
internal sealed class MeterCollector
{
    private const string MeterName = "HarmonyDB";

    private static readonly Lazy<MeterCollector> Process = new(() => new MeterCollector());

    private readonly ConcurrentDictionary<(Instrument Instrument, string Labels), MeterSeries> _series = new();
    private readonly MeterListener _listener = new();
    private readonly Lock _gate = new();

    private MeterCollector()
    {
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == MeterName)
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.MeasurementsCompleted = (instrument, _) => Forget(key => key == instrument);
        _listener.SetMeasurementEventCallback<int>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.SetMeasurementEventCallback<long>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.SetMeasurementEventCallback<double>((instrument, value, tags, _) => Record(instrument, value, tags));
        _listener.Start();
    }

    /// <summary>The process's collector. It listens from the first call on.</summary>
    public static MeterCollector Start() => Process.Value;

    /// <summary>Reads the observable instruments, and returns all series ordered by name and labels.</summary>
    public IReadOnlyList<MeterSeries> Collect()
    {
        lock (_gate)
        {
            // A gauge that reports nothing now must not keep its last value.
            Forget(instrument => instrument.IsObservable);
            _listener.RecordObservableInstruments();
            return
            [
                .. _series.Values
                    .OrderBy(series => series.Name, StringComparer.Ordinal)
                    .ThenBy(series => series.Labels, StringComparer.Ordinal),
            ];
        }
    }

    private void Record(Instrument instrument, double value, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        string labels = instrument.Meter.Tags?
            .Aggregate("", (all, tag) => PrometheusText.WithLabel(all, tag.Key, tag.Value)) ?? "";
        foreach ((string name, object? tag) in tags)
        {
            labels = PrometheusText.WithLabel(labels, name, tag);
        }

        if (!_series.TryGetValue((instrument, labels), out MeterSeries? series))
        {
            series = _series.GetOrAdd((instrument, labels), new MeterSeries(instrument, labels, tags));
        }

        series.Record(value);
    }

    private void Forget(Func<Instrument, bool> isMeant)
    {
        foreach (var key in _series.Keys.Where(key => isMeant(key.Instrument)))
        {
            _series.TryRemove(key, out _);
        }
    }
}
