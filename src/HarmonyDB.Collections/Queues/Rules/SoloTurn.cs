namespace HarmonyDB.Collections;

/// <summary>
/// Pauses a worker so that a <see cref="Suspect"/> can run as its only item. The suspect may have crashed only because
/// it ran out of memory beside other items. Pure and thread-safe; times are ticks.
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

    /// <summary>
    /// Adjusts the number of running items. Returns true if the worker is paused and the items that it waited for have
    /// now finished.
    /// </summary>
    public bool AddRunning(int count)
    {
        lock (_changing)
        {
            _running += count;
            _outlasting = Math.Min(_outlasting, _running);
            return _running == _outlasting && _pausedSince is not null;
        }
    }

    /// <summary>Until when the worker must claim no items. The time may be in the past.</summary>
    /// <param name="now">The time.</param>
    /// <param name="taken">How many items the worker is about to claim in this round.</param>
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

    /// <summary>
    /// Pauses the worker for a suspect, unless the last pause was too recent. Returns until when the suspect must wait.
    /// </summary>
    public long RequestTurn(long now, int taken)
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

    /// <summary>Records that the worker claims an item.</summary>
    /// <param name="suspect">
    /// The permit of a suspect that runs alone; null for any other item, which ends the pause.
    /// </param>
    /// <param name="now">The time.</param>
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
