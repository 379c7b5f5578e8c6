namespace HarmonyDB.Collections;

/// <summary>An item that has lost a claim, and so may be the one that ends its process.</summary>
/// <param name="Queue">Its queue's name.</param>
/// <param name="LostClaims">How many it has lost in a row; at least 1.</param>
/// <param name="IsLastAttempt">Whether one more loss makes it a dead letter.</param>
internal readonly record struct Suspect(string Queue, int LostClaims, bool IsLastAttempt)
{
    /// <summary>Whether it gets a <see cref="SoloTurn"/>.</summary>
    public bool RunsAlone => IsLastAttempt || LostClaims > 1;
    /// <summary>
    /// One loss is usually an ordinary crash. It separates only the items of one queue that have no attempt to spare.
    /// </summary>
    public bool Excludes(Suspect other) => (Queue == other.Queue || Math.Max(LostClaims, other.LostClaims) > 1)
        && (IsLastAttempt || other.IsLastAttempt || Math.Min(LostClaims, other.LostClaims) > 1);
}

/// <summary>Keeps the suspects of a process apart, across its queues. Pure and thread-safe; times are ticks.</summary>
/// <remarks>Other items may run beside them. A crash makes those suspects too, so none loses all attempts.</remarks>
internal sealed class Isolation
{
    /// <summary>How long a suspect excludes others. Its handler may hang.</summary>
    public static readonly TimeSpan MaxTurn = TimeSpan.FromMinutes(10);

    private readonly List<Permit> _running = [];

    /// <summary>Raised when a permit is returned.</summary>
    public event Action? Freed;

    /// <summary>The time at which the turn in a suspect's way expires; the given time if there is none.</summary>
    public long ExcludedUntil(Suspect suspect, long now)
    {
        lock (_running)
        {
            return _running.Find(other => now < other.Expires && suspect.Excludes(other.Suspect))?.Expires ?? now;
        }
    }

    /// <summary>The permit to run a suspect; or null, and the time at which the turn in its way expires.</summary>
    public (Permit? Permit, long WaitsUntil) TryEnter(Suspect suspect, long now)
    {
        lock (_running)
        {
            if (ExcludedUntil(suspect, now) is var until && until > now)
            {
                return (null, until);
            }

            _running.Add(new Permit(this, suspect, now + MaxTurn.Ticks));
            return (_running[^1], now);
        }
    }

    internal sealed class Permit(Isolation isolation, Suspect suspect, long expires) : IDisposable
    {
        public Suspect Suspect => suspect;

        public long Expires => expires;

        public bool IsReturned { get => Volatile.Read(ref field); private set => Volatile.Write(ref field, value); }

        public void Dispose()
        {
            IsReturned = true;
            lock (isolation._running)
            {
                isolation._running.Remove(this);
            }

            isolation.Freed?.Invoke();
        }
    }
}
