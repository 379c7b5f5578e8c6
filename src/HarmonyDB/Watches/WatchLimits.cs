namespace HarmonyDB.Watches;

/// <summary>
/// What watches of a node may take. A watcher that reaches a limit reads on from the history; it loses nothing and
/// holds nobody back.
/// </summary>
internal sealed record WatchLimits
{
    /// <summary>Most batches of events that wait for one watcher.</summary>
    public int BufferNoticesMaximum { get; init; } = 128;

    /// <summary>Most bytes that wait for one watcher; a single batch may be larger.</summary>
    public long BufferBytesMaximum { get; init; } = 1 << 20;

    /// <summary>
    /// Most bytes that wait for all watchers together. The hub hands out what it has gathered after an eighth, and
    /// leaves one revision that takes more to the history. The parts that readers have of that take a quarter more, and
    /// one event, or one small revision, for each.
    /// </summary>
    public long TotalBytesMaximum { get; init; } = 64 << 20;

    /// <summary>
    /// Bytes after which the hub hands out what it has gathered, and after which one revision is left to the history.
    /// </summary>
    public long RoundBytesMaximum { get; init; } = 1 << 20;

    /// <summary>Bytes after which a watcher that reads the history hands out what it has.</summary>
    public long CatchUpBytesMaximum { get; init; } = 64 << 10;

    /// <summary>
    /// Events that are looked at in one snapshot; an open snapshot keeps space from being used again.
    /// </summary>
    public int CatchUpEventsMaximum { get; init; } = 8192;

    /// <summary>
    /// Most watchers that read the history at the same time; the others wait for their turn, between parts.
    /// </summary>
    public int CatchUpReadersMaximum { get; init; } = 4;

    /// <summary>
    /// Whether a waiting reader goes on within the hub's call instead of on the thread pool: only where one thread is
    /// to do everything, in its order.
    /// </summary>
    public bool ReadersGoOnInline { get; init; }
}
