namespace HarmonyDB.Collections;

/// <summary>The settings of <see cref="HarmonyCollections"/>.</summary>
public sealed record CollectionOptions
{
    /// <summary>How long a transaction is retried after conflicts; more than zero. Default: 30 seconds.</summary>
    public TimeSpan TransactionTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The clock for the due times and claims of queues, and for the expiry of entries.</summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;
}
