namespace HarmonyDB.Collections;

/// <summary>An item that has lost a claim, and so may be the one that ends its process.</summary>
/// <param name="LostClaims">How many it has lost in a row; at least 1.</param>
/// <param name="IsLastAttempt">Whether one more loss makes it a dead letter.</param>
internal readonly record struct Suspect(int LostClaims, bool IsLastAttempt)
{
    /// <summary>One loss is usually an ordinary crash, which separates only what has no attempt to spare.</summary>
    public bool Excludes(Suspect other) =>
        IsLastAttempt || other.IsLastAttempt || Math.Min(LostClaims, other.LostClaims) > 1;
}

/// <summary>Keeps the suspects of a process apart, across its queues. Pure and thread-safe; times are ticks.</summary>
/// <remarks>Other items run beside them. A crash makes those suspects too, so none loses all its attempts.</remarks>
internal sealed class Isolation
{
    /// <summary>How long a suspect excludes others. Its handler may hang.</summary>
    public static readonly TimeSpan MaxTurn = TimeSpan.FromMinutes(10);

    private readonly List<Permit> _running = [];

    /// <summary>Raised when a permit is returned.</summary>
    public event Action? Freed;

    /// <summary>The permit to run a suspect; or null, and the time at which the turn in its way expires.</summary>
    public (IDisposable? Permit, long WaitsUntil) TryEnter(Suspect suspect, long now)
    {
        lock (_running)
        {
            if (_running.Find(other => now < other.Expires && suspect.Excludes(other.Suspect)) is { } running)
            {
                return (null, running.Expires);
            }

            _running.Add(new Permit(this, suspect, now + MaxTurn.Ticks));
            return (_running[^1], now);
        }
    }

    private sealed class Permit(Isolation isolation, Suspect suspect, long expires) : IDisposable
    {
        public Suspect Suspect => suspect;

        public long Expires => expires;

        public void Dispose()
        {
            lock (isolation._running)
            {
                isolation._running.Remove(this);
            }

            isolation.Freed?.Invoke();
        }
    }
}
