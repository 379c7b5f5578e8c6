using HarmonyDB.Collections;

namespace HarmonyDB.Hosting;

/// <summary>The receivers of reminders, and how reminders are delivered to them.</summary>
public sealed class HarmonyRemindersOptions
{
    private readonly List<ReminderTarget> _targets = [];

    /// <summary>The <see cref="HarmonyDbOptions.Name"/> of the database; null for the unnamed one.</summary>
    public string? Database { get; set; }

    /// <summary>How long a receiver may take to reply: 1 ms to 1 day. Default: 10 seconds.</summary>
    /// <remarks>It starts again with each reply to a reminder that this node sent earlier.</remarks>
    public TimeSpan ReplyTimeout
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, TimeSpan.FromMilliseconds(1), nameof(ReplyTimeout));
            ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromDays(1), nameof(ReplyTimeout));
            field = value;
        }
    } = TimeSpan.FromSeconds(10);

    /// <summary>The most replies that this node awaits from one target; at least 1. Default: 256.</summary>
    /// <remarks>It sends fewer while they queue up at the receiver.</remarks>
    public int MaxConcurrentDeliveries
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value, 1, nameof(MaxConcurrentDeliveries));
            field = value;
        }
    } = 256;

    /// <summary>
    /// After how many failed deliveries in a row a reminder becomes a dead letter, which also ends a periodic one; at
    /// least 1. Null, the default, retries forever, at most 5 minutes apart.
    /// </summary>
    public int? MaxAttempts
    {
        get;
        set
        {
            ArgumentOutOfRangeException.ThrowIfLessThan(value ?? 1, 1, nameof(MaxAttempts));
            field = value;
        }
    }

    internal IReadOnlyList<ReminderTarget> Targets => _targets;

    /// <summary>Adds an actor of the <c>ActorRegistry</c>, such as a singleton, as a target.</summary>
    /// <remarks>A node delivers the target's reminders while its registry has a running actor for the key.</remarks>
    /// <typeparam name="TKey">The actor's key in the registry.</typeparam>
    /// <param name="name">
    /// The stored name of the target: 1 to 118 ASCII letters, digits, '.', '-' and '_'. Its reminders are in the queue
    /// <c>reminders.NAME</c>, so keep it when the type is renamed.
    /// </param>
    /// <returns>The same options.</returns>
    /// <exception cref="ArgumentException">The name is invalid, or the name or the key was added before.</exception>
    public HarmonyRemindersOptions AddActor<TKey>(string name) =>
        Add(ReminderTarget.Of<TKey>(name, isRegion: false));

    /// <summary>Adds the entities of a shard region, or of its proxy, as a target.</summary>
    /// <inheritdoc cref="AddActor" path="/*[not(self::summary)]"/>
    public HarmonyRemindersOptions AddShardRegion<TKey>(string name) =>
        Add(ReminderTarget.Of<TKey>(name, isRegion: true));

    /// <summary>The queue of a target, with these options.</summary>
    internal QueueDefinition<StoredReminder> QueueOf(ReminderTarget target) =>
        new(target.QueueName) { MaxAttempts = MaxAttempts ?? int.MaxValue };

    private HarmonyRemindersOptions Add(ReminderTarget target)
    {
        // Rejects an invalid name now, and not at the first reminder.
        QueueOf(target);
        if (_targets.Exists(added => added.QueueName == target.QueueName || added.Key == target.Key))
        {
            throw new ArgumentException($"{target.Key} or the name of {target.QueueName} is a target already.");
        }

        _targets.Add(target);
        return this;
    }
}
