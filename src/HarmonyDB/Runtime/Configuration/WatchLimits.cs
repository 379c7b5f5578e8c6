namespace HarmonyDB.Watches;

/// <summary>
/// The resource limits of a node's watches. A watcher that reaches a limit continues from the history; it loses nothing
/// and delays no other.
/// </summary>
internal sealed record WatchLimits
{
    /// <summary>Most batches of events that wait for one watcher.</summary>
    public int BufferNoticesMaximum { get; init; } = 128;

    /// <summary>Most bytes that wait for one watcher; a single batch may be larger.</summary>
    public long BufferBytesMaximum { get; init; } = 1 << 20;

    /// <summary>
    /// The most bytes buffered for all watchers together. The hub delivers a round once it holds 1/8 of this, and
    /// leaves a larger revision to the history. Chunks read from the history take another 1/4, plus one event or one
    /// small revision for each reader.
    /// </summary>
    public long TotalBytesMaximum { get; init; } = 64 << 20;

    /// <summary>
    /// The size at which the hub delivers a round, and above which a single revision is left to the history.
    /// </summary>
    public long RoundBytesMaximum { get; init; } = 1 << 20;

    /// <summary>The size at which a watcher that reads the history delivers a chunk.</summary>
    public long CatchUpBytesMaximum { get; init; } = 64 << 10;

    /// <summary>
    /// The most events scanned in one snapshot, since an open snapshot keeps pages from being reused.
    /// </summary>
    public int CatchUpEventsMaximum { get; init; } = 8192;

    /// <summary>
    /// Most watchers that read the history at the same time; the others wait for their turn, between chunks.
    /// </summary>
    public int CatchUpReadersMaximum { get; init; } = 4;

    /// <summary>
    /// Whether a waiting reader resumes inside the hub's call instead of on the thread pool. Only for hosts that run
    /// everything on one thread, in a fixed order.
    /// </summary>
    public bool ResumesReadersInline { get; init; }
}
