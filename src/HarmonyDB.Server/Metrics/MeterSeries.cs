using System.Diagnostics.Metrics;

namespace HarmonyDB.Server.Metrics;

/// <summary>The measurements of one instrument with one set of tags. Thread-safe.</summary>
internal sealed class MeterSeries
{
    private readonly DurationHistogram? _histogram;
    private readonly KeyValuePair<string, object?>[] _tags;
    private double _value;

    public MeterSeries(Instrument instrument, string labels, ReadOnlySpan<KeyValuePair<string, object?>> tags)
    {
        Instrument = instrument;
        Labels = labels;
        _tags = [.. instrument.Meter.Tags ?? [], .. tags];
        _histogram = instrument is Histogram<double> times ? new(times.Advice?.HistogramBucketBoundaries) : null;
        Type = _histogram is not null ? PrometheusText.Histogram
            : instrument is Counter<long> or Counter<double> or ObservableCounter<long> or ObservableCounter<double>
                ? PrometheusText.Counter
            : PrometheusText.Gauge;
        string unit = instrument.Unit switch { "s" => "_seconds", "By" => "_bytes", _ => "" };
        Name = instrument.Name.Replace('.', '_') + unit + (Type == PrometheusText.Counter ? "_total" : "");
    }

    public Instrument Instrument { get; }

    /// <summary>The name in Prometheus: underscores for dots, with the unit and <c>_total</c> appended.</summary>
    public string Name { get; }

    public string Type { get; }

    public string Labels { get; }

    /// <summary>Writes series, grouped by their names.</summary>
    public static void WriteFamilies(PrometheusText text, IEnumerable<MeterSeries> all)
    {
        foreach (IGrouping<string, MeterSeries> family in all.GroupBy(series => series.Name))
        {
            text.Family(family.Key, family.First().Type, family.First().Instrument.Description);
            foreach (MeterSeries series in family.DistinctBy(series => series.Labels))
            {
                series.Write(text, family.Key, series.Labels);
            }
        }
    }

    /// <summary>The value of a tag; null if the series has none of that name.</summary>
    public string? Tag(string name) => Array.Find(_tags, tag => tag.Key == name).Value?.ToString();

    public void Record(double value)
    {
        if (_histogram is not null)
        {
            _histogram.Record(value);
        }
        else if (Instrument.IsObservable)
        {
            Volatile.Write(ref _value, value);
        }
        else
        {
            Add(value);
        }
    }

    public void Write(PrometheusText text, string name, string labels)
    {
        if (_histogram is not null)
        {
            _histogram.Write(text, name, labels, isEtcdName: name != Name);
            return;
        }

        text.Sample(name, labels, Volatile.Read(ref _value));
    }

    private void Add(double value)
    {
        double before;
        do
        {
            before = Volatile.Read(ref _value);
        }
        while (!Interlocked.CompareExchange(ref _value, before + value, before).Equals(before));
    }
}
