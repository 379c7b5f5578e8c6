using HarmonyDB.Collections;

namespace HarmonyDB.Fixtures;

/// <summary>What 0.8.0 adds to <c>files.tar.gz</c>. Its writer and its tests share this file.</summary>
internal static class ReleasedDepot
{
    /// <summary>The application's user, and the journal that it may read and write.</summary>
    public const string Depot = "depot";

    /// <summary>A user who has put <see cref="Scanned"/> once, as the first write of a session.</summary>
    public const string Scanner = "scanner";

    /// <summary>A journal that the application may only read.</summary>
    public const string Tariffs = "tariffs";

    public const string Password = "secret";
    public const string Error = "Nobody is at home.";

    public static readonly byte[] Scanned = [.. "scanned"u8];
    public static readonly DateTimeOffset FarFuture = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>An ordered queue. An item is its own id, and the text before its slash is its key.</summary>
    public static QueueDefinition<string> Parcels(int maxAttempts = 10, bool deadLettersHoldKeys = true) =>
        new("parcels")
        {
            OrderedBy = parcel => parcel.Split('/') is [var key, _] ? key : null,
            MaxAttempts = maxAttempts,
            DeadLettersHoldKeys = deadLettersHoldKeys,
            RetryDelay = TimeSpan.FromDays(1),
            MaxRetryDelay = TimeSpan.FromDays(1),
        };

    public static string LoginOf(string user, string url) => $"Endpoints={url};Username={user};Password={Password}";
}
