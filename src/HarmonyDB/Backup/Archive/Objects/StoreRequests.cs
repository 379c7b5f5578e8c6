namespace HarmonyDB.Archive;

/// <summary>Gives each request to a store a deadline, and retries it. Thread-safe.</summary>
/// <param name="retryTime">How long a request is retried once the store has responded to any.</param>
/// <param name="notice">Learns of retries; may be null.</param>
/// <param name="time">The clock.</param>
internal sealed class StoreRequests(TimeSpan retryTime, Action<string>? notice, TimeProvider time)
{
    /// <summary>How long a store that has never responded is retried: its address may be mistyped.</summary>
    public static readonly TimeSpan BriefRetryTime = TimeSpan.FromSeconds(5);

    private const int SlowBytesPerSecond = 256 << 10;
    private const int MaxDeadlineGrowth = 5;

    // Even without a retry time, so that the deadline can grow to fit a slow link.
    private const int RetriesAfterTimeouts = 3;

    // Each may hold a thread, as on a mounted directory that hangs.
    private const int MaxAbandoned = 32;

    private static readonly TimeSpan ResponseTime = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PageTime = TimeSpan.FromMinutes(5);
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxPause = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan NoticeInterval = TimeSpan.FromSeconds(30);

    private volatile bool _hasResponded;
    private long _noticedAt;
    private int _abandoned;

    /// <summary>Whether only an operator can end this failure.</summary>
    public static bool IsPermanent(Exception? failure) => failure
        is ArchiveStoreException { IsTransient: false } or UnauthorizedAccessException or DirectoryNotFoundException;

    /// <param name="action">What it does, for the error.</param>
    /// <param name="bytes">About how much it transfers.</param>
    /// <param name="request">Makes one attempt.</param>
    /// <param name="token">Cancels it.</param>
    /// <exception cref="ArchiveException">It has failed for good.</exception>
    public Task<T> RunAsync<T>(string action, int bytes, Func<Attempt, Task<T>> request, CancellationToken token) =>
        RunAsync(action, timeouts => DeadlineOf(bytes, timeouts), request, token);

    /// <summary>The same for a listing, of which one page can take minutes behind a bucket's delete markers.</summary>
    public Task<T> ListAsync<T>(string action, Func<Attempt, Task<T>> request, CancellationToken token) =>
        RunAsync(
            action, timeouts => timeouts < RetriesAfterTimeouts ? DeadlineOf(0, timeouts) : PageTime, request, token);

    private async Task<T> RunAsync<T>(
        string action, Func<int, TimeSpan> deadlineAfter, Func<Attempt, Task<T>> request, CancellationToken token)
    {
        long began = time.GetTimestamp();
        TimeSpan pause = FirstPause;
        for (int timeouts = 0; ;)
        {
            try
            {
                T result = await AttemptAsync(request, deadlineAfter(timeouts), token).ConfigureAwait(false);
                _hasResponded = true;
                return result;
            }
            catch (Exception e)
            {
                token.ThrowIfCancellationRequested();
                string text = $"The archive cannot {action}: {e.Message}";
                bool mayBeSlow = e is TimeoutException && ++timeouts <= RetriesAfterTimeouts;
                if (!mayBeSlow && time.GetElapsedTime(began) >= RetryTimeOf(e))
                {
                    throw new ArchiveException(ArchiveFailure.Unavailable, text, e);
                }

                Notify($"{text} Retrying.");
            }

            await Task.Delay(pause, time, token).ConfigureAwait(false);
            pause = 2 * pause < MaxPause ? 2 * pause : MaxPause;
        }
    }

    private static TimeSpan DeadlineOf(int bytes, int timeouts)
    {
        int growth = Math.Min(timeouts, MaxDeadlineGrowth);
        TimeSpan transfer = TimeSpan.FromSeconds((double)bytes / SlowBytesPerSecond);
        return (ResponseTime * (1 + growth)) + (transfer * (1 << growth));
    }

    private TimeSpan RetryTimeOf(Exception failure) => failure switch
    {
        _ when retryTime == TimeSpan.Zero || IsPermanent(failure) => TimeSpan.Zero,
        _ when _hasResponded => retryTime,
        ArchiveStoreException => BriefRetryTime,
        _ => TimeSpan.Zero,
    };

    // On the pool, because a store may block or ignore its token.
    private async Task<T> AttemptAsync<T>(Func<Attempt, Task<T>> request, TimeSpan deadline, CancellationToken token)
    {
        if (Volatile.Read(ref _abandoned) >= MaxAbandoned)
        {
            throw new IOException($"{MaxAbandoned} earlier requests still hang. Check the store or its mount.");
        }

        using var timeout = new CancellationTokenSource(deadline, time);
        using CancellationTokenRegistration link = token.Register(timeout.Cancel);
        var attempt = new Attempt(() => timeout.CancelAfter(deadline), timeout.Token);
        Task<T> running = Task.Run(() => request(attempt), attempt.Token);
        try
        {
            return await running.WaitAsync(attempt.Token).ConfigureAwait(false);
        }
        catch (Exception) when (timeout.IsCancellationRequested)
        {
            _ = AbandonAsync(running);
            throw new TimeoutException($"The request timed out after {deadline.TotalSeconds:f0} s.");
        }
    }

    private async Task AbandonAsync(Task running)
    {
        Interlocked.Increment(ref _abandoned);
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Interlocked.Decrement(ref _abandoned);
    }

    private void Notify(string text)
    {
        long last = Volatile.Read(ref _noticedAt);
        if ((last == 0 || time.GetElapsedTime(last) >= NoticeInterval)
            && Interlocked.CompareExchange(ref _noticedAt, time.GetTimestamp(), last) == last)
        {
            notice?.Invoke(text);
        }
    }

    /// <summary>One attempt of a request.</summary>
    /// <param name="Renew">Restarts the deadline, for a listing that makes progress.</param>
    /// <param name="Token">Cancelled at the deadline.</param>
    internal readonly record struct Attempt(Action Renew, CancellationToken Token);
}
