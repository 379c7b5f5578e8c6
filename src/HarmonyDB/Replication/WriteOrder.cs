using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// What of the core's decisions waits for the log: messages leave only when what they assert is durable (R26), in the order of the appends, and while a
/// snapshot is being installed nothing counts before log and store have both been reset (R45). Pure.
/// </summary>
internal sealed class WriteOrder
{
    private readonly Action<ReplicaEffect> _emit;
    private readonly LinkedList<(ulong Number, ulong Append, IReadOnlyList<RaftMessage> Messages)> _waiting = new();
    private ulong _lastAppend;
    private HardState? _unwritten;
    private (ulong Number, ulong Appended, LogIndex Index, Term Term)? _installing;

    /// <summary>Creates it with nothing under way.</summary>
    /// <param name="emit">Takes effects.</param>
    public WriteOrder(Action<ReplicaEffect> emit)
    {
        _emit = emit;
    }

    /// <summary>Whether a snapshot is being installed.</summary>
    public bool IsInstalling => _installing is not null;

    /// <summary>Has written what is to be written.</summary>
    /// <returns>Whether the messages that wait for the log wait for nothing, and may leave now.</returns>
    public bool Write(Ready ready)
    {
        if (ready.Snapshot is { } snapshot)
        {
            if (ready.Entries.Count > 0)
            {
                // Both would be reported under one number, and the log may report it as soon as it has been reset.
                throw new InvariantViolationException($"Entries from {ready.Entries[0].Index} on would be written under the number of the snapshot up to {snapshot.Index}.");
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
            // The commit index alone is not worth a write: a member may forget it (Raft paper, figure 2), and the next append takes it along.
            _unwritten = ready.HardState ?? _unwritten;
            if (_waiting.Last is not { } last)
            {
                return true;
            }

            // Its messages may assert what an earlier append writes, so it waits for that: in one with what waits already, as a full disk can take days.
            last.Value = (ready.Number, _lastAppend, Join(last.Value.Messages, ready.MessagesAfterFlush));
            return false;
        }

        _waiting.AddLast((ready.Number, _lastAppend, ready.MessagesAfterFlush));
        return false;
    }

    /// <summary>An append, and all before it, are durable. Gives the Readys that are, in order, and the messages of each.</summary>
    public IEnumerable<(ulong Number, IReadOnlyList<RaftMessage> Messages)> Appended(ulong append)
    {
        if (_installing is { } installing && append >= installing.Number)
        {
            // The log has been reset; what was appended since waits until the store has, too.
            if (installing.Appended == 0)
            {
                _emit(new SwapStoreEffect(installing.Index, installing.Term));
            }

            _installing = installing with { Appended = append };
            return [];
        }

        return Release(append);
    }

    /// <summary>The snapshot is the store now. Gives what <see cref="Appended"/> held back.</summary>
    /// <param name="index">Up to where the store has applied everything.</param>
    public IEnumerable<(ulong Number, IReadOnlyList<RaftMessage> Messages)> Swapped(out LogIndex index)
    {
        (ulong _, ulong appended, index, Term _) = _installing ?? throw new InvalidOperationException("No snapshot is being installed.");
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

    // Peers ask again and again while they get no answer, and need each only once.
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

    // Within a term the entries that a member holds of its leader only become more.
    private static bool Covers(RaftMessage message, RaftMessage other) => message == other
        || (message is AppendEntriesResponse { Success: true } held && other is AppendEntriesResponse { Success: true } less
            && (held.To, held.Term) == (less.To, less.Term) && held.MatchIndex >= less.MatchIndex);
}
