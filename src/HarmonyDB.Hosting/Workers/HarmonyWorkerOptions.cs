namespace HarmonyDB.Hosting;

/// <summary>How a hosted worker handles its queue.</summary>
public sealed class HarmonyWorkerOptions
{
    /// <summary>The <see cref="HarmonyDbOptions.Name"/> of the database; null for the unnamed one.</summary>
    public string? Database { get; set; }

    /// <summary>The most items that this process handles at once; at least 1. Default: 8.</summary>
    public int MaxConcurrency
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1, nameof(MaxConcurrency));
            field = value;
        }
    } = 8;

    /// <summary>
    /// How long an item stays claimed after a crash: 1 second to 1 day. A claim is renewed after a third of it.
    /// Default: 30 seconds.
    /// </summary>
    public TimeSpan ClaimFor
    {
        get;
        set => field = Valid(value, TimeSpan.FromSeconds(1), nameof(ClaimFor));
    } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// How long the host's stop waits for running handlers before it cancels them: up to 1 day. Keep it below the
    /// host's <c>ShutdownTimeout</c>. Default: 10 seconds.
    /// </summary>
    public TimeSpan DrainTimeout
    {
        get;
        set => field = Valid(value, TimeSpan.Zero, nameof(DrainTimeout));
    } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// How long an attempt may run: 1 millisecond to 1 day. Its token is then cancelled, and it fails with a
    /// <see cref="TimeoutException"/> once the handler returns. Null, the default, sets no limit.
    /// </summary>
    /// <remarks>
    /// An attempt that has run for 30 minutes, or for this time if it is longer, degrades the health check
    /// <c>harmonydb.handlers</c>.
    /// </remarks>
    public TimeSpan? Timeout
    {
        get;
        set => field = value is { } limit ? Valid(limit, TimeSpan.FromMilliseconds(1), nameof(Timeout)) : null;
    }

    private static TimeSpan Valid(TimeSpan value, TimeSpan least, string name)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(value, least, name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1), name);
        return value;
    }
}
