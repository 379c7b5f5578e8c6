using System.Diagnostics;

namespace HarmonyDB.Collections;

/// <summary>
/// Lets a process run one suspect at a time: an item, of any queue, whose claims keep running out. If one of them kills
/// its process, the others are not running then. Thread-safe.
/// </summary>
internal sealed class Isolation
{
    /// <summary>How long a worker takes nothing else before a suspect, and again while it runs.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private const int LostClaimsOfASuspect = 2;

    // A suspect that hangs must not hold up the others forever.
    private static readonly TimeSpan MaxTurn = TimeSpan.FromMinutes(10);

    private Permit? _current;

    public bool IsTaken => Volatile.Read(ref _current) is { IsValid: true };

    /// <summary>One lost claim is enough before the last attempt.</summary>
    public static bool IsSuspect(QueueRecord item, RetryPolicy retries) => item.Attempts < retries.MaxAttempts
        && item.Notes.LostClaims >= Math.Min(LostClaimsOfASuspect, retries.MaxAttempts - item.Attempts);

    /// <summary>The permit to run a suspect; null while another has it.</summary>
    public IDisposable? TryEnter()
    {
        (Permit? last, Permit next) = (Volatile.Read(ref _current), new Permit());
        return last is not { IsValid: true } && Interlocked.CompareExchange(ref _current, next, last) == last
            ? next
            : null;
    }

    private sealed class Permit : IDisposable
    {
        private readonly long _granted = Stopwatch.GetTimestamp();
        private volatile bool _isDisposed;

        public bool IsValid => !_isDisposed && Stopwatch.GetElapsedTime(_granted) < MaxTurn;

        public void Dispose() => _isDisposed = true;
    }
}
