using System.Threading.Channels;
using HarmonyDB.Client;

namespace HarmonyDB.Watches;

/// <summary>What the hub tells a watcher, in order.</summary>
/// <param name="Kind">What it is.</param>
/// <param name="Revision">Up to where, or from where on.</param>
/// <param name="Events">The events, for <see cref="WatchNoticeKind.Events"/>.</param>
/// <param name="Bytes">What they take of the budget.</param>
internal readonly record struct WatchNotice(
    WatchNoticeKind Kind, long Revision, IReadOnlyList<WatchEvent> Events, long Bytes);

/// <summary>Kinds of notices.</summary>
internal enum WatchNoticeKind
{
    /// <summary>Events after the revision will follow.</summary>
    Joined,

    /// <summary>All events up to the revision that were not in a notice before.</summary>
    Events,

    /// <summary>There is nothing more up to the revision.</summary>
    Progress,

    /// <summary>
    /// The buffer was full: nothing follows. The events from the revision on are to be read from the history.
    /// </summary>
    Lost,
}

/// <summary>
/// One watcher's buffer between the hub, which never waits for it, and its reader, which takes its time. When it is
/// full the watcher loses its place in the hub, and nothing else: the history has what follows.
/// </summary>
/// <remarks>One thread puts in, another takes out. The scratch members are the hub's own.</remarks>
internal sealed class Watcher
{
    private readonly object _gate = new();
    private readonly Queue<WatchNotice> _notices = new();
    private readonly int _noticesMax;
    private readonly long _bytesMax;
    private readonly Channel<bool> _signal;
    private long _bytes;

    // How far it is, if that comes after all notices: asked again and again while nobody reads, it is still one.
    private long? _progress;
    private bool _closed;

    public Watcher(WatchTarget target, bool progressNotify, WatchBudget budget, WatchLimits limits)
    {
        Target = target;
        ProgressNotify = progressNotify;
        Budget = budget;
        _noticesMax = limits.BufferNoticesMaximum;
        _bytesMax = limits.BufferBytesMaximum;
        _signal = Channel.CreateBounded<bool>(new BoundedChannelOptions(1)
        {
            FullMode = BoundedChannelFullMode.DropWrite,
            AllowSynchronousContinuations = limits.ReadersGoOnInline,
        });
    }

    /// <summary>What all watchers of the node share.</summary>
    public WatchBudget Budget { get; }

    /// <summary>What it wants.</summary>
    public WatchTarget Target { get; }

    /// <summary>Whether it wants to hear now and then how far it is.</summary>
    public bool ProgressNotify { get; }

    /// <summary>The revision that it begins with, which may be still to come; 0 for when it joins.</summary>
    public long StartRevision { get; init; }

    /// <summary>The hub's: whether it is told of events.</summary>
    public bool IsJoined { get; set; }

    /// <summary>The hub's: whether it has asked how far it is, and has not been told.</summary>
    public bool IsProgressWanted { get; set; }

    /// <summary>The hub's: whether it was told anything since the last round of progress notices.</summary>
    public bool WasTold { get; set; }

    /// <summary>Up to where the first events go that wait for the reader; null when none do.</summary>
    public long? UnreadRevision
    {
        get
        {
            lock (_gate)
            {
                foreach (var notice in _notices)
                {
                    if (notice.Kind == WatchNoticeKind.Events)
                    {
                        return notice.Revision;
                    }
                }

                return null;
            }
        }
    }

    /// <summary>The hub's: events gathered for it in this round; null for none.</summary>
    public List<WatchEvent>? Gathered { get; set; }

    /// <summary>The hub's: what they take.</summary>
    public long GatheredBytes { get; set; }

    /// <summary>The hub's: from which revision on the history has to serve it; 0 while the hub does.</summary>
    public long LostFrom { get; set; }

    /// <summary>Puts events into the buffer.</summary>
    /// <returns>False when there is no room, or nobody reads any more.</returns>
    public bool TryTell(IReadOnlyList<WatchEvent> events, long bytes, long revision)
    {
        lock (_gate)
        {
            if (_closed || _notices.Count >= _noticesMax || (_bytes > 0 && _bytes + bytes > _bytesMax)
                || !Budget.TryTake(bytes))
            {
                return false;
            }

            _bytes += bytes;
            Enqueue(new WatchNotice(WatchNoticeKind.Events, revision, events, bytes));
        }

        _signal.Writer.TryWrite(true);
        return true;
    }

    /// <summary>
    /// Puts a notice without events into the buffer. There is always room: of those that only say how far it is the
    /// newest counts, and the others come once for each time that the watcher joins the hub.
    /// </summary>
    public void Tell(WatchNoticeKind kind, long revision)
    {
        lock (_gate)
        {
            if (_closed)
            {
                return;
            }

            if (kind == WatchNoticeKind.Progress)
            {
                _progress = revision;
            }
            else
            {
                Enqueue(new WatchNotice(kind, revision, [], 0));
            }
        }

        _signal.Writer.TryWrite(true);
    }

    /// <summary>
    /// Takes events back that wait for the reader, and all that comes after them, if the first are not newer than a
    /// revision.
    /// </summary>
    /// <returns>The revision from which on the history has to serve it; null when nothing was taken back.</returns>
    public long? TakeBack(long upTo)
    {
        lock (_gate)
        {
            if (UnreadRevision is not { } unread || unread > upTo)
            {
                return null;
            }

            var kept = _notices.TakeWhile(notice => notice.Kind != WatchNoticeKind.Events).ToArray();
            var taken = _notices.Skip(kept.Length).ToArray();
            IsProgressWanted |= _progress is not null || taken.Any(notice => notice.Kind == WatchNoticeKind.Progress);
            _progress = null;
            _notices.Clear();
            Array.ForEach(kept, _notices.Enqueue);
            Budget.Return(_bytes);
            _bytes = 0;
            return taken[0].Events[0].Revision;
        }
    }

    /// <summary>The next notice, once there is one.</summary>
    public async ValueTask<WatchNotice> ReadAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            lock (_gate)
            {
                if (_notices.TryDequeue(out var notice))
                {
                    _bytes -= notice.Bytes;
                    Budget.Return(notice.Bytes);
                    return notice;
                }

                if (_progress is { } progress)
                {
                    _progress = null;
                    return new WatchNotice(WatchNoticeKind.Progress, progress, [], 0);
                }
            }

            await _signal.Reader.ReadAsync(cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Lets all that waits go: nobody reads any more.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _closed = true;
            Budget.Return(_bytes);
            _bytes = 0;
            _notices.Clear();
            _progress = null;
        }
    }

    private void Enqueue(WatchNotice notice)
    {
        if (_progress is { } progress)
        {
            _progress = null;
            _notices.Enqueue(new WatchNotice(WatchNoticeKind.Progress, progress, [], 0));
        }

        _notices.Enqueue(notice);
    }
}
