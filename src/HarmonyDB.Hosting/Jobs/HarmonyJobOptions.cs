using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>How this process runs a recurring job. The options are not stored.</summary>
public sealed class HarmonyJobOptions
{
    /// <inheritdoc cref="HarmonyWorkerOptions.Database"/>
    public string? Database
    {
        get => Worker.Database;
        set => Worker.Database = value;
    }

    /// <summary>
    /// How long a run stays claimed after a crash: 1 second to 1 day. It does not limit the run, whose claim is
    /// renewed. An outage of half this time can cancel the run. Default: 30 seconds.
    /// </summary>
    public TimeSpan ClaimFor
    {
        get => Worker.ClaimFor;
        set => Worker.ClaimFor = value;
    }

    /// <inheritdoc cref="HarmonyWorkerOptions.DrainTimeout"/>
    public TimeSpan DrainTimeout
    {
        get => Worker.DrainTimeout;
        set => Worker.DrainTimeout = value;
    }

    /// <inheritdoc cref="HarmonyWorkerOptions.Timeout"/>
    public TimeSpan? Timeout
    {
        get => Worker.Timeout;
        set => Worker.Timeout = value;
    }

    /// <summary>How often an occurrence is tried before the job waits for the next; at least 1. Default: 10.</summary>
    public int MaxAttempts
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1, nameof(MaxAttempts));
            field = value;
        }
    } = 10;

    /// <summary>The delay after the first failed attempt; it doubles with each next. Default: 1 second.</summary>
    public TimeSpan RetryDelay
    {
        get;
        set => field = QueueLimits.ValidDelay(value, nameof(RetryDelay));
    } = TimeSpan.FromSeconds(1);

    /// <summary>The longest delay between attempts. Default: 5 minutes.</summary>
    public TimeSpan MaxRetryDelay
    {
        get;
        set => field = QueueLimits.ValidDelay(value, nameof(MaxRetryDelay));
    } = TimeSpan.FromMinutes(5);

    internal HarmonyWorkerOptions Worker { get; } = new();
}
