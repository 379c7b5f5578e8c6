using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Logs a use of the model by work that a handler has started and not awaited. Thread-safe.</summary>
/// <remarks>Nobody sees the exception of such work, and within the same batch it gets none.</remarks>
internal sealed class LateUseDetector(ProjectionLog log)
{
    private static readonly AsyncLocal<Handling?> Current = new();
    private static readonly TimeSpan LogInterval = TimeSpan.FromMinutes(1);

    private long _loggedAt;

    /// <summary>Makes the rest of the calling async method, and the work that it starts, belong to an event.</summary>
    public static Handling Begin(StoredEvent stored) => Current.Value = new Handling(stored.Position);

    /// <summary>Checks a call of the model.</summary>
    public void Check(bool hasBatchEnded)
    {
        Handling? handling = Current.Value;
        if ((hasBatchEnded || handling is { HasReturned: true }) && handling is not { HasFailed: true }
            && Volatile.Read(ref _loggedAt) is var last && (last == 0 || Stopwatch.GetElapsedTime(last) >= LogInterval)
            && Interlocked.CompareExchange(ref _loggedAt, Stopwatch.GetTimestamp(), last) == last)
        {
            log.UsedLate(handling?.Position);
        }
    }

    /// <summary>One call of the handler.</summary>
    internal sealed class Handling(long position)
    {
        public long Position => position;

        public bool HasReturned { get; set; }

        /// <summary>A failed event is handled again, so nothing of it is lost.</summary>
        public bool HasFailed { get; set; }
    }
}
