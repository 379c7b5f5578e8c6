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

    private readonly WeightedSemaphore _small = new(MaxBytes);
    private readonly WeightedSemaphore _large = new(MaxBytes);

    /// <summary>Waits for a permit; null if too little of the timeout would be left for the write.</summary>
    public ValueTask<IDisposable?> EnterAsync(int bytes, TimeSpan timeout, CancellationToken cancellationToken) =>
        (bytes < WriteAdmission.LargeBytes ? _small : _large).TryAcquireAsync(
            Math.Max(bytes, MaxBytes / MaxWrites), WriteAdmission.MaxWait(timeout, bytes), cancellationToken);
}
