using System.Globalization;

namespace HarmonyDB.Server.Metrics;

/// <summary>A Prometheus histogram of seconds. Thread-safe; recording neither locks nor allocates.</summary>
internal sealed class DurationHistogram
{
    // etcd's buckets for disk operations, and two below them.
    private static readonly double[] EtcdBounds =
    [
        0.00025, 0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024, 2.048, 4.096,
        8.192,
    ];

    private readonly double[] _bounds;
    private readonly long[] _counts;
    private long _ticks;

    /// <param name="ownBounds">An instrument's buckets. etcd's stay beside them, since queries may name those.</param>
    public DurationHistogram(IEnumerable<double>? ownBounds = null)
    {
        _bounds = [.. EtcdBounds.Union(ownBounds ?? []).Order()];
        _counts = new long[_bounds.Length + 1];
    }

    public void Record(double seconds)
    {
        int bucket = 0;
        while (bucket < _bounds.Length && seconds > _bounds[bucket])
        {
            bucket++;
        }

        Interlocked.Increment(ref _counts[bucket]);
        Interlocked.Add(ref _ticks, (long)Math.Round(seconds * TimeSpan.TicksPerSecond));
    }

    public void Write(PrometheusText text, string name, string labels, bool isEtcdName = true)
    {
        long count = 0;
        for (int i = 0; i < _counts.Length; i++)
        {
            count += Volatile.Read(ref _counts[i]);
            if (isEtcdName && i < _bounds.Length && !EtcdBounds.Contains(_bounds[i]))
            {
                continue;
            }

            string bound = i < _bounds.Length ? _bounds[i].ToString(CultureInfo.InvariantCulture) : "+Inf";
            text.Sample($"{name}_bucket", PrometheusText.WithLabel(labels, "le", bound), count);
        }

        text.Sample($"{name}_sum", labels, (double)Volatile.Read(ref _ticks) / TimeSpan.TicksPerSecond);
        text.Sample($"{name}_count", labels, count);
    }
}
