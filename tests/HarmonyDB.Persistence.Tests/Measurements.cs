using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The sums of one plugin's counters and the counts of its histogram, by instrument and tag values.</summary>
internal sealed class Measurements : IDisposable
{
    private const string Prefix = "harmonydb.persistence.";

    private readonly MeterListener _listener = new();
    private readonly ConcurrentDictionary<string, long> _sums = new();
    private readonly string _plugin;

    public Measurements(string plugin)
    {
        _plugin = plugin;
        _listener.InstrumentPublished = (instrument, listener) =>
        {
            if (instrument.Meter.Name == "HarmonyDB" && instrument.Name.StartsWith(Prefix, StringComparison.Ordinal))
            {
                listener.EnableMeasurementEvents(instrument);
            }
        };
        _listener.SetMeasurementEventCallback<long>(
            (instrument, value, tags, _) => Add(instrument, value, tags.ToArray()));
        _listener.SetMeasurementEventCallback<double>((instrument, _, tags, _) => Add(instrument, 1, tags.ToArray()));
        _listener.Start();
    }

    public long this[string key] => _sums.GetValueOrDefault(key);

    public void Dispose() => _listener.Dispose();

    private void Add(Instrument instrument, long value, KeyValuePair<string, object?>[] tags)
    {
        if (_plugin.Equals(tags[0].Value))
        {
            string key =
                string.Join(' ', [instrument.Name[Prefix.Length..], .. tags[1..].Select(tag => $"{tag.Value}")]);
            _sums.AddOrUpdate(key, value, (_, sum) => sum + value);
        }
    }
}
