using System.Globalization;

namespace HarmonyDB.Server.Metrics;

/// <summary>A Prometheus histogram of seconds. Thread-safe; recording neither locks nor allocates.</summary>
internal sealed class DurationHistogram
{
    // etcd's buckets for disk operations, and two below them.
    private static readonly double[] Bounds =
    [
        0.00025, 0.0005, 0.001, 0.002, 0.004, 0.008, 0.016, 0.032, 0.064, 0.128, 0.256, 0.512, 1.024, 2.048, 4.096,
        8.192,
    ];

    private readonly long[] _counts = new long[Bounds.Length + 1];
    private long _ticks;

    public void Record(double seconds)
    {
        int bucket = 0;
        while (bucket < Bounds.Length && seconds > Bounds[bucket])
        {
            bucket++;
        }

        Interlocked.Increment(ref _counts[bucket]);
        Interlocked.Add(ref _ticks, (long)Math.Round(seconds * TimeSpan.TicksPerSecond));
    }

    public void Write(PrometheusText text, string name, string labels)
    {
        long count = 0;
        for (int i = 0; i < _counts.Length; i++)
        {
            count += Volatile.Read(ref _counts[i]);
            string bound = i < Bounds.Length ? Bounds[i].ToString(CultureInfo.InvariantCulture) : "+Inf";
            text.Sample($"{name}_bucket", PrometheusText.WithLabel(labels, "le", bound), count);
        }

        text.Sample($"{name}_sum", labels, (double)Volatile.Read(ref _ticks) / TimeSpan.TicksPerSecond);
        text.Sample($"{name}_count", labels, count);
    }
}
