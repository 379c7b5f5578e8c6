using HarmonyDB.Server.Etcd;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Answers the progress requests of a stream, as etcd does, with one revision for all of its watches. The caller holds
/// the stream's lock.
/// </summary>
/// <param name="watches">The running watches.</param>
internal sealed class ProgressRequests(IReadOnlyCollection<RunningWatch> watches)
{
    // The watches that the response waits for.
    private readonly HashSet<RunningWatch> _awaited = [];
    private bool _isAsked;

    // A watch's progress from before the current request is too old for it. A newer request is served after that one.
    private long _from;
    private long _next;
    private ResponseHeader? _header;

    /// <summary>Asks the database's watches for their progress.</summary>
    public Db.WatchProgress Signal { get; } = new();

    /// <summary>Takes a request at a revision; false if there is no watch to wait for.</summary>
    public bool TryAsk(long revision)
    {
        _next = revision;
        if (watches.Count > 0 && !_isAsked)
        {
            Begin();
        }

        return watches.Count > 0;
    }

    /// <summary>Whether a request is open, which then waits for a new watch too.</summary>
    public bool Awaits(RunningWatch created) => _isAsked && _awaited.Add(created);

    /// <summary>Takes a watch's progress; false if no request waits for it.</summary>
    /// <param name="watch">The watch.</param>
    /// <param name="header">Its progress.</param>
    /// <param name="ofAll">The progress of all watches, if this was the last.</param>
    public bool TryTake(RunningWatch watch, Db.ResponseHeader header, out ResponseHeader? ofAll)
    {
        ofAll = null;
        if (header.Revision < _from || !_awaited.Remove(watch))
        {
            return false;
        }

        watch.Revision = header.Revision;
        _header = header.ToWire();
        ofAll = TakeIfComplete();
        return true;
    }

    /// <summary>Forgets a watch that has ended. Returns the progress of all others, if it was the last.</summary>
    public ResponseHeader? Remove(RunningWatch watch)
    {
        _awaited.Remove(watch);
        return TakeIfComplete();
    }

    /// <summary>
    /// The responses. Clients resume from their revision after a disconnect, so it must not precede an event that was
    /// sent meanwhile. If it would, each watch gets its own response.
    /// </summary>
    public List<WatchResponse> Answers(ResponseHeader header)
    {
        // A watch that was created since has not reported.
        var least = watches.Min(watch => (long?)watch.Revision) ?? header.Revision;
        if (least >= header.Revision && watches.All(watch => watch.EventRevision <= least))
        {
            return [Answer(WatchStream.NoWatch, least)];
        }

        return [.. watches.Where(watch => watch.Revision >= header.Revision).Select(w => Answer(w.Id, w.Revision))];

        WatchResponse Answer(long id, long revision) =>
            new() { Header = new ResponseHeader(header) { Revision = revision }, WatchId = id };
    }

    private void Begin()
    {
        _from = _next;
        _isAsked = true;
        _awaited.UnionWith(watches);
        Signal.Request();
    }

    private ResponseHeader? TakeIfComplete()
    {
        if (_awaited.Count > 0)
        {
            return null;
        }

        var header = _header;
        _header = null;
        _isAsked = false;
        if (header is not null && watches.Count > 0)
        {
            // Every watch of the stream has reached at least the lowest revision.
            header.Revision = watches.Min(watch => watch.Revision);
            if (header.Revision < _next)
            {
                Begin();
            }
        }

        return header;
    }
}
