namespace HarmonyDB.Telemetry;

/// <summary>Up to eight counters, which each processor increments in its own cache lines. Thread-safe.</summary>
internal sealed class StripedCounts
{
    private const int Stripes = 32;
    private const int StripeLength = 16;

    private readonly long[] _counts = new long[Stripes * StripeLength];

    public void Increment(int counter) =>
        Interlocked.Increment(ref _counts[((Thread.GetCurrentProcessorId() & (Stripes - 1)) * StripeLength) + counter]);

    public long Sum(int counter)
    {
        long sum = 0;
        for (int at = counter; at < _counts.Length; at += StripeLength)
        {
            sum += Volatile.Read(ref _counts[at]);
        }

        return sum;
    }
}
