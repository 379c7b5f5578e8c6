namespace HarmonyDB.Collections;

/// <summary>Defines a work queue. Its retry settings are not stored, so they may change between deployments.</summary>
/// <typeparam name="T">The type of the items.</typeparam>
/// <param name="name">1 to 128 ASCII letters, digits, '.', '-' and '_'.</param>
/// <param name="codec">The codec of the items; null for JSON.</param>
public sealed class QueueDefinition<T>(string name, IValueCodec<T>? codec = null)
    : CollectionDefinition<HarmonyQueue<T>>(
        name, new(CollectionKind.Queue, "string", codec?.Name ?? ValueCodec.JsonName))
{
    /// <summary>How often an item is delivered before it becomes a dead letter; at least 1. Default: 10.</summary>
    public int MaxAttempts
    {
        get;
        init
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1, nameof(MaxAttempts));
            field = value;
        }
    } = 10;

    /// <summary>The delay after the first failed attempt; it doubles with each next. Default: 1 second.</summary>
    public TimeSpan RetryDelay
    {
        get;
        init => field = QueueLimits.ValidDelay(value, nameof(RetryDelay));
    } = TimeSpan.FromSeconds(1);

    /// <summary>The longest delay between attempts. Default: 5 minutes.</summary>
    public TimeSpan MaxRetryDelay
    {
        get;
        init => field = QueueLimits.ValidDelay(value, nameof(MaxRetryDelay));
    } = TimeSpan.FromMinutes(5);

    internal IValueCodec<T> Codec { get; } = codec ?? ValueCodec.Json<T>();

    // Reminders decide by what they read, and a second handle would have its own claimer.
    internal override bool IsAlwaysLinearizable => true;

    internal override HarmonyQueue<T> Open(Scope scope, StoredCollection stored) => scope.Runner is { } runner
        ? new HarmonyQueue<T>(scope, new QueueStore(stored, runner, new(MaxAttempts, RetryDelay, MaxRetryDelay)), Codec)
        : throw new NotSupportedException(
            $"A read model cannot hold the queue \"{Name}\". Open it from HarmonyCollections.");
}
