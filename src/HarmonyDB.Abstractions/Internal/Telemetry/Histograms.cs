using System.Diagnostics.Metrics;

namespace HarmonyDB.Client;

/// <summary>Bucket advice. OpenTelemetry's default buckets are for milliseconds, and the first ends at 5.</summary>
internal static class Histograms
{
    /// <summary>For durations in seconds, from a fast fsync to a long wait in a queue.</summary>
    public static InstrumentAdvice<double> Seconds { get; } = new()
    {
        HistogramBucketBoundaries =
            [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 60, 600],
    };

    /// <summary>Creates a histogram of durations in seconds.</summary>
    public static Histogram<double> CreateDuration(this Meter meter, string name, string description) =>
        meter.CreateHistogram(name, "s", description, tags: null, Seconds);

    /// <summary>Creates one for the application's own work, which can take a day.</summary>
    public static Histogram<double> CreateLongDuration(this Meter meter, string name, string description) =>
        meter.CreateHistogram(name, "s", description, tags: null, new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries = [.. Seconds.HistogramBucketBoundaries!, 1800, 3600, 7200, 21_600, 86_400],
        });
}
