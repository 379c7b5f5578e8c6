namespace HarmonyDB.Faults.Histories;

/// <summary>
/// All that one watcher received, over all its connections. For the one task that watches; the end it has reached may
/// be read by others.
/// </summary>
/// <param name="name">Its name.</param>
/// <param name="range">What it watches.</param>
/// <param name="startRevision">The first revision that it asked for; 0 for whatever comes next.</param>
/// <param name="withPrevious">Whether it asked for what was there before each event.</param>
internal sealed class WatchRecord(string name, KeyRange range, long startRevision, bool withPrevious)
{
    private readonly List<WatchDelivery> _deliveries = [];
    private long _next = startRevision;
    private long _connectedAfter;
    private long _reportedAt;

    /// <summary>Its name.</summary>
    public string Name { get; } = name;

    /// <summary>What it watches.</summary>
    public KeyRange Range { get; } = range;

    /// <summary>Whether it asked for what was there before each event.</summary>
    public bool WithPrevious { get; } = withPrevious;

    /// <summary>
    /// The first revision whose events belong to it; 0 until the first connection is there, if it did not ask for one.
    /// </summary>
    public long StartRevision { get; private set; } = startRevision;

    /// <summary>The responses, in order.</summary>
    public IReadOnlyList<WatchDelivery> Deliveries => _deliveries;

    /// <summary>Connections that were made.</summary>
    public int Connections { get; private set; }

    /// <summary>The revision to begin the next connection with: after all that it received.</summary>
    public long NextRevision => Interlocked.Read(ref _next);

    /// <summary>
    /// How a compaction ended it: when; when it last received a live event, 0 if it was still catching up; and the
    /// oldest remaining revision. Null if no compaction ended it.
    /// </summary>
    public (long At, long ToldAt, long Oldest)? Lost { get; private set; }

    /// <summary>A response that no watch of this run may receive; null if there was none.</summary>
    public string? Complaint { get; set; }

    /// <summary>A connection is there.</summary>
    /// <param name="revision">
    /// The newest revision of the member then: it began after that, if it did not ask for one.
    /// </param>
    public void Connected(long revision)
    {
        Connections++;
        _connectedAfter = revision;
        _reportedAt = 0;
        if (StartRevision == 0)
        {
            StartRevision = revision + 1;
            Interlocked.Exchange(ref _next, StartRevision);
        }
    }

    /// <summary>Records that its next revision is compacted, which ends it.</summary>
    /// <param name="oldest">The oldest revision that is left.</param>
    /// <param name="now">When.</param>
    public void Lose(long oldest, long now) => Lost = (now, _reportedAt, oldest);

    /// <summary>A response came.</summary>
    public void Add(long revision, bool isProgress, IReadOnlyList<KeyEvent> events, long now = 0)
    {
        _deliveries.Add(new WatchDelivery(Connections, revision, isProgress, events));
        var last = isProgress ? revision : events[^1].Revision;

        // The past comes in parts, and may be compacted between two of them.
        _reportedAt = last > _connectedAfter ? now : 0;
        Interlocked.Exchange(ref _next, Math.Max(_next, last + 1));
    }
}
