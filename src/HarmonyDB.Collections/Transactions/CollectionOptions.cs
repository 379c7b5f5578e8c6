using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The settings of <see cref="HarmonyCollections"/>.</summary>
public sealed record CollectionOptions
{
    /// <summary>How long a transaction is retried after conflicts; more than zero. Default: 30 seconds.</summary>
    public TimeSpan TransactionTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>The clock for the due times and claims of queues, and for the expiry of entries.</summary>
    public TimeProvider TimeProvider { get; init; } = TimeProvider.System;

    /// <summary>
    /// How handles read outside of transactions: <see cref="ReadConsistency.Linearizable"/>, the default, or
    /// <see cref="ReadConsistency.Local"/>. Transactions, calls that may write, watches and queues always read
    /// linearizably.
    /// </summary>
    /// <exception cref="ArgumentOutOfRangeException">It is set to another level.</exception>
    public ReadConsistency ReadConsistency { get; init => field = Valid(value); }

    internal static ReadConsistency Valid(ReadConsistency consistency) =>
        consistency is ReadConsistency.Linearizable or ReadConsistency.Local
            ? consistency
            : throw new ArgumentOutOfRangeException(
                nameof(consistency), consistency, "Collections read with Linearizable or Local consistency.");
}
