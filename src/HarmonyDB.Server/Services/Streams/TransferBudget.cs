using HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>Bounds the large events and snapshots that a server holds for its callers. Thread-safe.</summary>
/// <remarks>Admits a transfer of any size while less than the limit is in use, so the largest snapshot fits.</remarks>
internal sealed class TransferBudget
{
    private const long MaxBytes = 256 << 20;

    private long _bytes;

    /// <summary>Counts a transfer until its share is disposed.</summary>
    /// <exception cref="TooManyRequestsException">The budget is used up.</exception>
    public Share Take(long bytes)
    {
        if (bytes > 0 && Interlocked.Add(ref _bytes, bytes) - bytes >= MaxBytes)
        {
            Interlocked.Add(ref _bytes, -bytes);
            throw new TooManyRequestsException("Too many large events and snapshots are in transfer.");
        }

        return new Share(this, bytes);
    }

    /// <summary>The bytes of one transfer.</summary>
    public readonly struct Share(TransferBudget budget, long bytes) : IDisposable
    {
        public void Dispose() => Interlocked.Add(ref budget._bytes, -bytes);
    }
}
