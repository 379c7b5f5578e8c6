namespace HarmonyDB.RemoteAccess;

/// <summary>
/// Finds out whether the thread pool runs its work. Responses arrive on the pool, so while the application blocks it,
/// a member's silence says nothing about the member or the network.
/// </summary>
/// <remarks>One thread calls <see cref="Tick"/>. The rest is thread-safe.</remarks>
/// <param name="queue">Gives work to the pool; null for the process's.</param>
internal sealed class ThreadPoolProbe(Action<IThreadPoolWorkItem>? queue = null) : IThreadPoolWorkItem
{
    // In keep-alives. Timers need the pool too, so the timeouts of a blockage are reported when it has ended.
    private const int DelayUntilBlocked = 3;
    private const int TicksRemembered = 10;

    private readonly Action<IThreadPoolWorkItem> _queue =
        queue ?? (work => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false));

    private volatile bool _isQueued;
    private volatile int _ticksSinceBlocked = TicksRemembered;
    private int _delay;

    /// <summary>The cause and remedy for a timeout, if the pool is blocked or just was; otherwise null.</summary>
    public string? Problem => _ticksSinceBlocked < TicksRemembered
        ? "This process's thread pool was blocked, so no response could be received. Do not block its threads, or "
            + "set harmony.min-pool-threads above the number that block."
        : null;

    /// <summary>Counts a keep-alive.</summary>
    /// <returns>Whether the pool has run the work that was queued at an earlier one.</returns>
    public bool Tick()
    {
        _delay = _isQueued ? _delay + 1 : 0;
        _ticksSinceBlocked = _delay >= DelayUntilBlocked ? 0 : Math.Min(_ticksSinceBlocked + 1, TicksRemembered);
        if (_delay > 0)
        {
            return false;
        }

        _isQueued = true;
        _queue(this);
        return true;
    }

    void IThreadPoolWorkItem.Execute() => _isQueued = false;
}
