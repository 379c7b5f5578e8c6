using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Keeps handlers that block their threads from starving the renewals and acknowledgements of their claims. Only once
/// the thread pool stalls, its minimum is one higher for each handler, until that has ended. Thread-safe.
/// </summary>
internal sealed class ThreadPoolGuard : IDisposable
{
    public static readonly ThreadPoolGuard Shared = new();

    private const int IdleProbes = 100;

    // Well below the shortest claim.
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _counting = new();
    private int _handlers;
    private int _addedThreads;
    private int _idleProbes;
    private bool _isWatching;
    private volatile bool _isProbeWaiting;

    /// <summary>Counts a handler until the result is disposed, which must happen once.</summary>
    public IDisposable Enter()
    {
        lock (_counting)
        {
            if (!_isWatching)
            {
                new Thread(Watch) { IsBackground = true, Name = "harmony-pool-guard" }.UnsafeStart();
            }

            _handlers++;
            _idleProbes = 0;
            _isWatching = true;
            return this;
        }
    }

    void IDisposable.Dispose()
    {
        lock (_counting)
        {
            _handlers--;
        }
    }

    // A timer would need a thread of the pool.
    private void Watch()
    {
        do
        {
            if (!Interlocked.Exchange(ref _isProbeWaiting, true))
            {
                ThreadPool.UnsafeQueueUserWorkItem(_ => _isProbeWaiting = false, null);
            }

            Thread.Sleep(ProbeInterval);
        }
        while (Adjust());
    }

    // Returns whether to go on watching.
    private bool Adjust()
    {
        lock (_counting)
        {
            int wanted = _isProbeWaiting ? _handlers : Math.Min(_handlers, _addedThreads);
            _addedThreads += ThreadPoolMinimum.Add(wanted - _addedThreads);
            return _isWatching = _handlers > 0 || ++_idleProbes < IdleProbes;
        }
    }
}
