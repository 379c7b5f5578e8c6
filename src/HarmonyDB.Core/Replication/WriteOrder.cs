using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// Holds the core's output until the log is durable. Messages are sent only when the state they assert is durable
/// (R26), in append order. During a snapshot installation nothing is released until both log and store have been reset
/// (R45). Pure.
/// </summary>
internal sealed class WriteOrder
{
    private readonly Action<ReplicaEffect> _emit;
    private readonly LinkedList<(ulong Number, ulong Append, IReadOnlyList<RaftMessage> Messages)> _waiting = new();
    private ulong _lastAppend;
    private HardState? _unwritten;
    private (ulong Number, ulong Appended, LogIndex Index, Term Term)? _installing;

    /// <summary>Starts with no write in flight.</summary>
    /// <param name="emit">Receives the effects.</param>
    public WriteOrder(Action<ReplicaEffect> emit)
    {
        _emit = emit;
    }

    /// <summary>Whether a snapshot is being installed.</summary>
    public bool IsInstalling => _installing is not null;

    /// <summary>Emits the writes of a Ready.</summary>
    /// <returns>Whether its messages need not wait for the log, and may be sent now.</returns>
    public bool Write(Ready ready)
    {
        if (ready.Snapshot is { } snapshot)
        {
            if (ready.Entries.Count > 0)
            {
                // Both would be reported under one number, and the log may report it as soon as it has been reset.
                throw new InvariantViolationException(
                    $"Entries from {ready.Entries[0].Index} on would be written under the number of the snapshot up to "
                    + $"{snapshot.Index}.");
            }

            _lastAppend = ready.Number;
            _installing = (ready.Number, 0, snapshot.Index, snapshot.Term);
            _unwritten = null;
            _emit(new InstallSnapshotEffect(ready.Number, ready.HardState, snapshot.Index, snapshot.Term));
        }
        else if (ready.MustFlush)
        {
            _lastAppend = ready.Number;
            _emit(new AppendEffect(ready.Number, ready.HardState ?? _unwritten, ready.Entries, true));
            _unwritten = null;
        }
        else
        {
            // The commit index alone is not worth a write: a member may forget it (Raft paper, figure 2), and the next
            // append includes it.
            _unwritten = ready.HardState ?? _unwritten;
            if (_waiting.Last is not { } last)
            {
                return true;
            }

            // Its messages may assert state that an earlier append writes, so they wait for that append. Merge them
            // with those already waiting, since a disk can stay full for days.
            last.Value = (ready.Number, _lastAppend, Join(last.Value.Messages, ready.MessagesAfterFlush));
            return false;
        }

        _waiting.AddLast((ready.Number, _lastAppend, ready.MessagesAfterFlush));
        return false;
    }

    /// <summary>
    /// An append and all earlier ones are durable. Returns the Readys that are now durable, in order, with their
    /// messages.
    /// </summary>
    public IEnumerable<(ulong Number, IReadOnlyList<RaftMessage> Messages)> Appended(ulong append)
    {
        if (_installing is { } installing && append >= installing.Number)
        {
            // The log has been reset. Later appends wait until the store has been replaced too.
            if (installing.Appended == 0)
            {
                _emit(new SwapStoreEffect(installing.Index, installing.Term));
            }

            _installing = installing with { Appended = append };
            return [];
        }

        return Release(append);
    }

    /// <summary>The snapshot has replaced the store. Returns what <see cref="Appended"/> held back.</summary>
    /// <param name="index">The store's new applied index.</param>
    public IEnumerable<(ulong Number, IReadOnlyList<RaftMessage> Messages)> Swapped(out LogIndex index)
    {
        (ulong _, ulong appended, index, Term _) = _installing
            ?? throw new InvalidOperationException("No snapshot is being installed.");
        _installing = null;
        return Release(appended);
    }

    private IEnumerable<(ulong Number, IReadOnlyList<RaftMessage> Messages)> Release(ulong append)
    {
        while (_waiting.First is { } next && next.Value.Append <= append)
        {
            _waiting.RemoveFirst();
            yield return (next.Value.Number, next.Value.Messages);
        }
    }

    // Peers retry while they get no response, and need each response only once.
    private static IReadOnlyList<RaftMessage> Join(IReadOnlyList<RaftMessage> earlier, IReadOnlyList<RaftMessage> later)
    {
        if (later.Count == 0)
        {
            return earlier;
        }

        var joined = new List<RaftMessage>(earlier);
        foreach (RaftMessage message in later.Where(l => !joined.Exists(e => Covers(e, l))))
        {
            joined.RemoveAll(e => Covers(message, e));
            joined.Add(message);
        }

        return joined;
    }

    // Within a term, a member's match index only grows.
    private static bool Covers(RaftMessage message, RaftMessage other) =>
        message == other
        || (message is AppendEntriesResponse { Success: true } held
            && other is AppendEntriesResponse { Success: true } less
            && (held.To, held.Term) == (less.To, less.Term)
            && held.MatchIndex >= less.MatchIndex);
}
