using System.Threading.Channels;
using HarmonyDB.Client;

namespace HarmonyDB.Watches;

/// <summary>A notice from the hub to a watcher. Notices arrive in order.</summary>
/// <param name="Kind">The kind of notice.</param>
/// <param name="Revision">The last revision covered, or the first one lost.</param>
/// <param name="Events">The events, for <see cref="WatchNoticeKind.Events"/>.</param>
/// <param name="Bytes">The events' share of the budget.</param>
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
/// One watcher's buffer between the hub, which never blocks on it, and its reader, which may be slow. When it is full
/// the watcher leaves the hub but loses no events: the history has the rest.
/// </summary>
/// <remarks>One thread writes and another reads. Only the hub uses the scratch members.</remarks>
internal sealed class Watcher
{
    private readonly object _gate = new();
    private readonly Queue<WatchNotice> _notices = new();
    private readonly int _noticesMax;
    private readonly long _bytesMax;
    private readonly Channel<bool> _signal;
    private long _bytes;

    // A progress revision that follows all queued notices. Repeated requests coalesce into it while the reader is idle.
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
            AllowSynchronousContinuations = limits.ResumesReadersInline,
        });
    }

    /// <summary>What all watchers of the node share.</summary>
    public WatchBudget Budget { get; }

    /// <summary>The events that it wants.</summary>
    public WatchTarget Target { get; }

    /// <summary>Whether it wants periodic progress notices.</summary>
    public bool ProgressNotify { get; }

    /// <summary>Its start revision, which may be in the future; 0 to start when it joins.</summary>
    public long StartRevision { get; init; }

    /// <summary>Hub only: whether events are pushed to it.</summary>
    public bool IsJoined { get; set; }

    /// <summary>Hub only: whether it has a pending progress request.</summary>
    public bool IsProgressWanted { get; set; }

    /// <summary>Hub only: whether it received anything since the last round of progress notices.</summary>
    public bool WasNotified { get; set; }

    /// <summary>The last revision of the oldest unread batch of events; null if there is none.</summary>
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

    /// <summary>Hub only: its events of this round; null if there are none.</summary>
    public List<WatchEvent>? Gathered { get; set; }

    /// <summary>Hub only: the size of those events.</summary>
    public long GatheredBytes { get; set; }

    /// <summary>Hub only: the revision from which it must read the history; 0 while the hub serves it.</summary>
    public long LostFrom { get; set; }

    /// <summary>Puts events into the buffer.</summary>
    /// <returns>False if the buffer is full or closed.</returns>
    public bool TryPush(IReadOnlyList<WatchEvent> events, long bytes, long revision)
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
    /// Puts a notice without events into the buffer. It always fits: only the newest progress notice is kept, and the
    /// other kinds occur once each time the watcher joins the hub.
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

    /// <summary>Evicts all unread events and later notices, if the oldest are not newer than a revision.</summary>
    /// <returns>The revision from which the watcher must read the history; null if nothing was evicted.</returns>
    public long? Evict(long upTo)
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

    /// <summary>Releases the buffer when its reader is gone.</summary>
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
