namespace HarmonyDB.Collections;

/// <summary>An item whose last claim expired without an outcome. Its handler may be what crashes the process.</summary>
/// <param name="Queue">Its queue's name.</param>
/// <param name="LostClaims">How many of its claims have expired in a row; at least 1.</param>
/// <param name="IsLastAttempt">Whether it becomes a dead letter if the next claim expires too.</param>
internal readonly record struct Suspect(string Queue, int LostClaims, bool IsLastAttempt)
{
    /// <summary>Whether its worker must run no other item at the same time (see <see cref="SoloTurn"/>).</summary>
    public bool RunsAlone => IsLastAttempt || LostClaims > 1;
    /// <summary>
    /// Whether two suspects must not run at the same time in one process. That is so if both have lost several claims,
    /// or if either is on its last attempt. A single lost claim is usually an ordinary crash, so two suspects of
    /// different queues that have each lost only one may always run together.
    /// </summary>
    public bool Excludes(Suspect other) => (Queue == other.Queue || Math.Max(LostClaims, other.LostClaims) > 1)
        && (IsLastAttempt || other.IsLastAttempt || Math.Min(LostClaims, other.LostClaims) > 1);
}

/// <summary>
/// Keeps suspects from running at the same time in one process, across all queues, so that an item that crashes the
/// process does not use up the attempts of others. Pure and thread-safe; times are ticks.
/// </summary>
/// <remarks>
/// Ordinary items may run beside a suspect. After a crash they are suspects too, and are kept apart from it.
/// </remarks>
internal sealed class Isolation
{
    /// <summary>The longest time for which a running suspect blocks others, since its handler may hang.</summary>
    public static readonly TimeSpan MaxTurn = TimeSpan.FromMinutes(10);

    private readonly List<Permit> _running = [];

    /// <summary>Raised when a suspect has finished, so that another one may run.</summary>
    public event Action? Freed;

    /// <summary>Until when a running suspect blocks this one at most; the current time if none does.</summary>
    public long ExcludedUntil(Suspect suspect, long now)
    {
        lock (_running)
        {
            return _running.Find(other => now < other.Expires && suspect.Excludes(other.Suspect))?.Expires ?? now;
        }
    }

    /// <summary>
    /// Returns a permit to run a suspect. If another suspect blocks it, returns null and the time at which that block
    /// expires.
    /// </summary>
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
