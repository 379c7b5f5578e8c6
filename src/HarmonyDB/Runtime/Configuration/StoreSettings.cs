namespace HarmonyDB.Configuration;

/// <summary><c>harmony.store</c>.</summary>
internal sealed record StoreSettings
{
    /// <summary>Page size of a new file, in bytes.</summary>
    public required int PageSizeBytes { get; init; }

    /// <summary>Longest time between checkpoints.</summary>
    public required TimeSpan CheckpointInterval { get; init; }

    /// <summary>Most bytes applied between checkpoints.</summary>
    public required long CheckpointBytes { get; init; }

    /// <summary>
    /// Most bytes of pages that wait in memory to be written; up to a quarter more is kept of those that were.
    /// </summary>
    public required long UnwrittenBytesMaximum { get; init; }

    /// <summary>Most concurrent read transactions.</summary>
    public required int ReadersMaximum { get; init; }

    /// <summary>
    /// Size of the store's file, in bytes, above which the node raises a NOSPACE alarm; 0 for no quota.
    /// </summary>
    public long QuotaBytes { get; init; }

    /// <summary>How long reads trust a verified page; null for as long as the store is open.</summary>
    internal TimeSpan? ReverifyAfter { get; init; }

    internal static StoreSettings From(SettingsReader reader)
    {
        var settings = new StoreSettings
        {
            PageSizeBytes = (int)reader.Bytes("harmony.store.page-size", 4 << 10, 64 << 10),
            CheckpointInterval = reader.Duration(
                "harmony.store.checkpoint-interval", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
            CheckpointBytes = reader.Bytes("harmony.store.checkpoint-bytes", 1 << 20, 16L << 30),
            UnwrittenBytesMaximum =
                reader.Memory("harmony.store.max-unwritten-bytes", 1 << 20, 16L << 30, 48 << 20, 1 / 4.0),
            ReadersMaximum = reader.Number("harmony.store.max-readers", 16, 65536),
            QuotaBytes = reader.Bytes("harmony.store.quota-bytes", 0, 1L << 50),
            ReverifyAfter = reader.DurationOrOff(
                "harmony.store.reverify-after", TimeSpan.FromMilliseconds(10), TimeSpan.FromHours(24)),
        };
        if (!int.IsPow2(settings.PageSizeBytes))
        {
            reader.Problems.Add(
                $"harmony.store.page-size is {settings.PageSizeBytes} bytes; it must be a power of two.");
        }

        return settings;
    }
}
