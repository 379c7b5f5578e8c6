namespace HarmonyDB.Collections;

/// <summary>
/// Lets a <see cref="Suspect"/> have its worker to itself, since it may only lack memory beside other items. Pure and
/// thread-safe; times are ticks.
/// </summary>
internal sealed class SoloTurn
{
    // How long the worker waits for its running items, and then for the suspect. Either may hang.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    // Between two turns, other items get as much time as they have waited, up to this.
    private static readonly TimeSpan MaxRest = TimeSpan.FromSeconds(5);

    private readonly Lock _changing = new();
    private Isolation.Permit? _suspect;
    private long? _pausedSince;
    private long _deadline;
    private long _restUntil;
    private int _running;

    // The running items that have outlasted a wait. Turns that follow at once do not wait for them again.
    private int _outlasting;

    /// <summary>Counts items that begin or end, and returns whether the worker's pause is over by that.</summary>
    public bool AddRunning(int count)
    {
        lock (_changing)
        {
            _running += count;
            _outlasting = Math.Min(_outlasting, _running);
            return _running == _outlasting && _pausedSince is not null;
        }
    }

    /// <summary>Until when the worker takes nothing. It may be in the past.</summary>
    /// <param name="now">The time.</param>
    /// <param name="taken">How many items it is about to claim.</param>
    public long PausedUntil(long now, int taken = 0)
    {
        lock (_changing)
        {
            if (_suspect is not null && (_suspect.IsReturned || now >= _deadline))
            {
                _restUntil = now + Math.Min(now - (_pausedSince ?? now), MaxRest.Ticks);
                _suspect = null;
                _pausedSince = null;
            }

            return _pausedSince is not null && _running + taken > _outlasting ? _deadline : now;
        }
    }

    /// <summary>Asks for a turn, and returns until when the suspect waits.</summary>
    public long Ask(long now, int taken)
    {
        lock (_changing)
        {
            if (now < _restUntil)
            {
                return _restUntil;
            }

            if (_pausedSince is null)
            {
                _pausedSince = now;
                _deadline = now + MaxWait.Ticks;
                _outlasting = now < _restUntil + MaxRest.Ticks ? _outlasting : 0;
            }

            return PausedUntil(now, taken);
        }
    }

    /// <summary>Notes that the worker takes a suspect that has asked, or with null any other item.</summary>
    public void NoteTaken(Isolation.Permit? suspect, long now)
    {
        lock (_changing)
        {
            _suspect = suspect;
            _pausedSince = suspect is null ? null : _pausedSince;
            _deadline = now + MaxWait.Ticks;
            _outlasting = suspect is null ? _outlasting : _running;
        }
    }
}
