namespace HarmonyDB.Client;

/// <summary>
/// Renews a lease until it ends. It ends by this process's monotonic clock before the database can expire the lease,
/// and is never revived.
/// </summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="interval">The time between two renewals.</param>
/// <param name="validity">
/// How long a confirmed renewal is trusted, from when it was sent. Null for a holder that needs no clock.
/// </param>
/// <param name="grantSentAt">The timestamp from before the lease was requested.</param>
/// <param name="time">The clock.</param>
internal abstract class LeaseRenewer(TimeSpan interval, TimeSpan? validity, long grantSentAt, TimeProvider time)
{
    /// <summary>
    /// The share of the time to live that a holder trusts. The rest covers clock drift, and lets the holder stop its
    /// work before another one can begin.
    /// </summary>
    public const double TrustedShare = 0.8;

    private readonly CancellationTokenSource _ended = new();
    private long _renewalSentAt = grantSentAt;
    private string? _endReason;

    /// <summary>Cancelled after it has ended.</summary>
    public CancellationToken Ended => _ended.Token;

    /// <summary>Held while it ends.</summary>
    protected Lock Gate { get; } = new();

    /// <summary>The pause before a failed renewal is repeated; null to wait for the next one.</summary>
    protected virtual TimeSpan? RetryInterval => null;

    private TimeSpan? Left => validity - time.GetElapsedTime(Volatile.Read(ref _renewalSentAt));

    /// <summary>Whether it has not ended. Ends it if its validity is over.</summary>
    public bool CheckAlive()
    {
        lock (Gate)
        {
            if (_endReason is null && Left <= TimeSpan.Zero)
            {
                End($"the database has confirmed no renewal for {validity?.TotalSeconds} s");
            }

            return _endReason is null;
        }
    }

    /// <summary>Stops the renewals. The lease is left to expire.</summary>
    public void End(string reason)
    {
        lock (Gate)
        {
            _endReason ??= reason;
            _ = _ended.CancelAsync();
            OnEnded(_endReason);
        }
    }

    /// <summary>Renews the lease, and completes when it has ended.</summary>
    /// <param name="stopped">Ends it, when the ActorSystem terminates.</param>
    public async Task RunAsync(CancellationToken stopped)
    {
        BackgroundWork.Begin();
        using CancellationTokenRegistration stop = stopped.Register(() => End("the ActorSystem has terminated"));

        // Renewals overlap, so one that is stuck at a failed leader does not delay the next.
        using ITimer renewals = time.CreateTimer(state => _ = RenewAsync(), null, TimeSpan.Zero, interval);
        while (CheckAlive())
        {
            TimeSpan wait = Left is { } left
                ? TimeSpan.FromMilliseconds(Math.Max(1, left.TotalMilliseconds))
                : Timeout.InfiniteTimeSpan;
            await Task.Delay(wait, time, Ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Sends one renewal, with a timeout.</summary>
    /// <exception cref="LeaseException">The lease is gone.</exception>
    protected abstract Task KeepAliveAsync(CancellationToken cancellationToken);

    /// <summary>Called by <see cref="End"/> with the first reason, while <see cref="Gate"/> is held.</summary>
    protected virtual void OnEnded(string reason)
    {
    }

    private async Task RenewAsync()
    {
        long began = time.GetTimestamp();
        while (!await TryRenewAsync().ConfigureAwait(false)
            && RetryInterval is { } pause && time.GetElapsedTime(began) + pause < interval)
        {
            await Task.Delay(pause, time, Ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    // Returns false if the renewal failed and a later one may still be in time.
    private async Task<bool> TryRenewAsync()
    {
        long sentAt = time.GetTimestamp();
        try
        {
            await (CheckAlive() ? KeepAliveAsync(Ended) : Task.CompletedTask).ConfigureAwait(false);
            lock (Gate)
            {
                _renewalSentAt = CheckAlive() ? Math.Max(_renewalSentAt, sentAt) : _renewalSentAt;
            }
        }
        catch (LeaseException)
        {
            End("the database's lease was revoked");
        }
        catch (Exception e) when (e is HarmonyException or OperationCanceledException)
        {
            return false;
        }

        return true;
    }
}
