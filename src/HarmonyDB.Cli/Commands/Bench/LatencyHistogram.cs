namespace HarmonyDB.Cli.Commands.Bench;

/// <summary>Counts durations in buckets that are 1 % wide, from a microsecond to an hour. Thread-safe.</summary>
internal sealed class LatencyHistogram
{
    private const double Growth = 1.01;

    private readonly long[] _buckets = new long[2220];

    /// <summary>The number of durations.</summary>
    public long Count => _buckets.Sum();

    /// <summary>Counts a duration.</summary>
    public void Add(TimeSpan duration)
    {
        double bucket = Math.Ceiling(Math.Log(Math.Max(1, duration.TotalMicroseconds), Growth));
        Interlocked.Increment(ref _buckets[(int)Math.Min(bucket, _buckets.Length - 1)]);
    }

    /// <summary>The time, in milliseconds, that the given share (0 to 1) of the durations did not exceed.</summary>
    public double Percentile(double share)
    {
        long remaining = (long)Math.Ceiling(Count * share);
        int bucket = Array.FindIndex(_buckets, count => (remaining -= count) <= 0);
        return Math.Pow(Growth, bucket) / 1000;
    }
}
