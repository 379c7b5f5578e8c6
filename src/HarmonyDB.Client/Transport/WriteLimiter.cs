using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Server.Client;

/// <summary>
/// Bounds a client's writes in flight. The others wait here, where a timeout means that nothing was written. In a
/// connection's buffers their outcome would be unknown, and they would delay all other calls.
/// </summary>
/// <remarks>Thread-safe. Small writes pass large ones.</remarks>
internal sealed class WriteLimiter
{
    /// <summary>The most bytes in flight, for each of the two kinds.</summary>
    public const int MaxBytes = 4 << 20;

    /// <summary>The most writes in flight. It is below the load at which a node stops reading connections.</summary>
    public const int MaxWrites = 1024;

    // A write that has waited is sent only with the time for this many round trips, or with half of its timeout.
    private const int RoundTripsLeft = 6;

    private readonly WeightedSemaphore _small = new(MaxBytes);
    private readonly WeightedSemaphore _large = new(MaxBytes);
    private long _roundTripTicks;

    /// <summary>Waits for a permit; null if too little of the timeout would be left for the write.</summary>
    public async ValueTask<IDisposable?> EnterAsync(int bytes, TimeSpan timeout, CancellationToken cancellationToken)
    {
        WeightedSemaphore lane = bytes < WriteAdmission.LargeBytes ? _small : _large;
        int weight = Math.Max(bytes, MaxBytes / MaxWrites);
        if (lane.TryAcquire(weight) is { } atOnce)
        {
            return new Flight(this, atOnce);
        }

        long started = Stopwatch.GetTimestamp();
        IDisposable? permit = await lane
            .TryAcquireAsync(weight, WriteAdmission.MaxWait(timeout, bytes), cancellationToken).ConfigureAwait(false);
        long needed = Math.Min(timeout.Ticks / 2, RoundTripsLeft * Volatile.Read(ref _roundTripTicks));
        if (permit is not null && (timeout - Stopwatch.GetElapsedTime(started)).Ticks >= needed)
        {
            return new Flight(this, permit);
        }

        permit?.Dispose();
        return null;
    }

    private sealed class Flight(WriteLimiter owner, IDisposable permit) : IDisposable
    {
        private readonly long _started = Stopwatch.GetTimestamp();

        public void Dispose()
        {
            Volatile.Write(ref owner._roundTripTicks, Stopwatch.GetElapsedTime(_started).Ticks);
            permit.Dispose();
        }
    }
}
