using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Watches;

/// <summary>
/// Tells watchers what happens, as it happens. It reads each new event once, out of the history that applying has just
/// written, finds who wants it, and puts it into their buffers; whose buffer is full leaves, and reads on from the
/// history by itself until it joins again.
/// </summary>
/// <remarks>
/// For one thread, and pure: what it does follows from what is asked of it and from the snapshots it is given. Its
/// position is one revision, so it knows nothing of logs, leaders, leases and replaced stores: whatever changed a key
/// is in the history.
/// </remarks>
internal sealed class WatchHub
{
    private readonly WatcherIndex _index = new();
    private readonly HashSet<Watcher> _joined = [];

    // Also those who read the history: what the hub told them before may still wait.
    private readonly HashSet<Watcher> _known = [];

    // Asked how far they are before they have begun.
    private readonly HashSet<Watcher> _early = [];
    private readonly List<Watcher> _found = [];
    private readonly List<Watcher> _touched = [];
    private readonly WatchLimits _limits;

    // In this round, and counted for each watcher: an event is in memory once, but many who want many of them take room
    // as well.
    private long _gatheredBytes;

    // Those who may have to make room in this round; null while nobody needs any.
    private Queue<Watcher>? _unread;

    public WatchHub(WatchLimits limits)
    {
        _limits = limits;
    }

    /// <summary>Everything up to here has been told.</summary>
    public long Revision { get; private set; }

    /// <summary>Whether nobody is told of events.</summary>
    public bool IsEmpty => _joined.Count == 0;

    /// <summary>
    /// Tells a watcher of everything after <see cref="Revision"/> from now on; what was before, it reads from the
    /// history.
    /// </summary>
    public void Join(Watcher watcher)
    {
        if (_joined.Add(watcher))
        {
            _known.Add(watcher);
            _index.Add(watcher);
            watcher.IsJoined = true;
        }

        watcher.LostFrom = 0;
        watcher.Tell(WatchNoticeKind.Joined, Revision);
        if (watcher.IsProgressWanted)
        {
            RequestProgress(watcher);
        }
    }

    /// <summary>Forgets a watcher; nothing happens when it is not there.</summary>
    public void Leave(Watcher watcher)
    {
        _known.Remove(watcher);
        Part(watcher);
    }

    /// <summary>
    /// Tells a watcher how far it is: now, or as soon as it has joined again and all is there that comes before its
    /// first revision.
    /// </summary>
    public void RequestProgress(Watcher watcher)
    {
        watcher.IsProgressWanted = !watcher.IsJoined || !HasBegun(watcher);
        if (!watcher.IsProgressWanted)
        {
            _early.Remove(watcher);
            watcher.Tell(WatchNoticeKind.Progress, Revision);
        }
        else if (watcher.IsJoined)
        {
            _early.Add(watcher);
        }
    }

    /// <summary>
    /// Tells those who want to know, and have not heard anything since this was called last, how far they are.
    /// </summary>
    public void NotifyProgress()
    {
        foreach (var watcher in _joined)
        {
            if (watcher.ProgressNotify && !watcher.WasTold && HasBegun(watcher))
            {
                watcher.Tell(WatchNoticeKind.Progress, Revision);
            }

            watcher.WasTold = false;
        }
    }

    /// <summary>Tells what is new in a snapshot, as far as a round goes.</summary>
    /// <returns>Whether there is more; call it again with the same snapshot or a newer one.</returns>
    /// <exception cref="KeyspaceCorruptException">The history is damaged.</exception>
    public bool Publish(ReadTransaction snapshot)
    {
        var state = KeyspaceReader.State(snapshot);
        if (state.Revision <= Revision)
        {
            return false;
        }

        if (IsEmpty)
        {
            Revision = state.Revision;
            return false;
        }

        if (Revision + 1 < state.OldestEventRevision)
        {
            // A snapshot of another member took the store's place, and its history begins later; what this member's own
            // compactions take away is in UnreadHistory. Each watcher finds out by itself whether it lost anything.
            LoseAll(Revision + 1);
            Revision = state.Revision;
            return false;
        }

        var before = Revision;
        Revision = Gather(snapshot, state.Revision);
        HandOut(before);
        foreach (var watcher in _early.Where(HasBegun).ToArray())
        {
            RequestProgress(watcher);
        }

        return Revision < state.Revision;
    }

    // Clients resume after the revision of a notice: an earlier one would take them back before their beginning.
    private bool HasBegun(Watcher watcher) => watcher.StartRevision <= Revision + 1;

    private long Gather(ReadTransaction snapshot, long newest)
    {
        var cursor = KeyspaceReader.ReadEvents(snapshot, Revision + 1);
        try
        {
            var revision = Revision;
            long roundBytes = 0;
            long revisionBytes = 0;
            long gatheredBefore = 0;
            while (cursor.Next())
            {
                var at = cursor.At.Revision;
                if (at != revision)
                {
                    if (roundBytes >= _limits.RoundBytesMaximum || _gatheredBytes > _limits.TotalBytesMaximum / 8)
                    {
                        return at - 1;
                    }

                    revision = at;
                    revisionBytes = 0;
                    gatheredBefore = _gatheredBytes;
                }

                var isTooLarge = revisionBytes >= _limits.RoundBytesMaximum
                    || _gatheredBytes - gatheredBefore > _limits.TotalBytesMaximum;
                var bytes = GatherEvent(ref cursor, isTooLarge);
                revisionBytes += bytes;
                roundBytes += bytes;
            }

            return newest;
        }
        finally
        {
            cursor.Dispose();
        }
    }

    private long GatherEvent(ref EventCursor cursor, bool isTooLarge)
    {
        var current = cursor.Current;
        _index.Find(current.Key, _found);
        WatchEvent? plain = null;
        WatchEvent? withPrevious = null;
        long bytes = 0;
        foreach (var watcher in _found)
        {
            if (watcher.LostFrom > 0 || !watcher.Target.Wants(current.IsDelete))
            {
                continue;
            }

            if (watcher.Gathered is null)
            {
                watcher.Gathered = [];
                _touched.Add(watcher);
            }

            if (isTooLarge)
            {
                // One revision of a great many changes would have to be held in memory whole. The history gives it in
                // parts.
                LoseRevision(watcher, cursor.At.Revision);
                continue;
            }

            var wanted = watcher.Target.WantsPrevious
                ? withPrevious ??= WatchEvents.Copy(ref cursor, withPrevious: true)
                : plain ??= WatchEvents.Copy(ref cursor, withPrevious: false);
            watcher.Gathered.Add(wanted);
            var size = WatchEvents.BytesOf(wanted);
            watcher.GatheredBytes += size;
            _gatheredBytes += size;
            bytes = Math.Max(bytes, size);
        }

        return bytes;
    }

    private static void LoseRevision(Watcher watcher, long revision)
    {
        var gathered = watcher.Gathered!;
        while (gathered.Count > 0 && gathered[^1].Revision == revision)
        {
            watcher.GatheredBytes -= WatchEvents.BytesOf(gathered[^1]);
            gathered.RemoveAt(gathered.Count - 1);
        }

        watcher.LostFrom = revision;
    }

    private void HandOut(long before)
    {
        foreach (var watcher in _touched)
        {
            var gathered = watcher.Gathered!;
            var upTo = watcher.LostFrom > 0 ? watcher.LostFrom - 1 : Revision;
            if (watcher.Budget.IsNearlyFull)
            {
                MakeRoom(watcher.Budget, before);
            }

            if (gathered.Count > 0 && watcher.IsJoined && !watcher.TryTell(gathered, watcher.GatheredBytes, upTo))
            {
                watcher.LostFrom = gathered[0].Revision;
            }

            watcher.WasTold = true;
            watcher.Gathered = null;
            watcher.GatheredBytes = 0;

            // One that made room for others knows already from where on it has to read.
            if (watcher.LostFrom > 0 && watcher.IsJoined)
            {
                Lose(watcher, watcher.LostFrom);
            }
        }

        _touched.Clear();
        _gatheredBytes = 0;
        _unread = null;
    }

    // Whoever has left events of earlier rounds unread for longest gives them back and reads them from the history, so
    // that those who keep up need not.
    private void MakeRoom(WatchBudget budget, long before)
    {
        _unread ??= new Queue<Watcher>(_known
            .Select(watcher => (Watcher: watcher, Revision: watcher.UnreadRevision))
            .Where(unread => unread.Revision <= before)
            .OrderBy(unread => unread.Revision)
            .Select(unread => unread.Watcher));
        while (budget.IsNearlyFull && _unread.TryDequeue(out var watcher))
        {
            if (watcher.TakeBack(before) is { } revision)
            {
                Lose(watcher, revision);
            }
        }
    }

    private void LoseAll(long revision)
    {
        foreach (var watcher in _joined.ToArray())
        {
            Lose(watcher, revision);
        }
    }

    private void Part(Watcher watcher)
    {
        if (_joined.Remove(watcher))
        {
            _early.Remove(watcher);
            _index.Remove(watcher);
            watcher.IsJoined = false;
        }
    }

    private void Lose(Watcher watcher, long revision)
    {
        Part(watcher);
        watcher.Tell(WatchNoticeKind.Lost, revision);
    }
}
