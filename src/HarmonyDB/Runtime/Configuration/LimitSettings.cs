namespace HarmonyDB.Configuration;

/// <summary><c>harmony.limits</c>.</summary>
internal sealed record LimitSettings
{
    /// <summary>
    /// The upper bound of <see cref="RequestBytesMaximum"/>, in bytes. Other members may have, or have had, a higher
    /// limit than this one, so their entries are accepted up to this size.
    /// </summary>
    internal const int RequestBytesLargest = 16 << 20;

    /// <summary>Bytes reserved for the framing around the largest request, in the log and on the wire.</summary>
    internal const int RequestOverheadBytes = 64 << 10;

    /// <summary>Longest key that can be put, in bytes.</summary>
    public required int KeyBytesMaximum { get; init; }

    /// <summary>Largest request, in bytes.</summary>
    public required int RequestBytesMaximum { get; init; }

    /// <summary>How long a request without a deadline of its own waits.</summary>
    public required TimeSpan RequestTimeout { get; init; }

    /// <summary>Most requests a node holds at a time. By default more of the application's writes may wait.</summary>
    public required int PendingRequestsMaximum { get; init; }

    /// <summary>Most bytes of them.</summary>
    public required long PendingBytesMaximum { get; init; }

    /// <summary>Most commands in one log entry.</summary>
    public required int BatchCommandsMaximum { get; init; }

    /// <summary>Most comparisons, and most operations of a branch, in one transaction and those inside it.</summary>
    public required int TxnOperationsMaximum { get; init; }

    /// <summary>Most writes that wait for the leader. They cost less than a server's calls.</summary>
    internal int MaxWaitingWrites =>
        PendingRequestsMaximum < 10_000 ? PendingRequestsMaximum : PendingRequestsMaximum + 40_000;

    internal static LimitSettings From(SettingsReader reader) => new()
    {
        KeyBytesMaximum = (int)reader.Bytes("harmony.limits.max-key-bytes", 1, 32 << 10),
        RequestBytesMaximum = (int)reader.Bytes("harmony.limits.max-request-bytes", 1 << 10, RequestBytesLargest),
        RequestTimeout = reader.Duration(
            "harmony.limits.request-timeout", TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(10)),
        PendingRequestsMaximum = reader.Number("harmony.limits.max-pending-requests", 1, 1_000_000),
        PendingBytesMaximum = reader.Bytes("harmony.limits.max-pending-bytes", 1 << 20, 16L << 30),
        BatchCommandsMaximum = reader.Number("harmony.limits.max-batch-commands", 1, 65536),
        TxnOperationsMaximum = reader.Number("harmony.limits.max-txn-operations", 1, 65536),
    };
}
