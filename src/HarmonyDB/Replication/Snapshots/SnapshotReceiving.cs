using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// A member's side of a snapshot that a leader sends: takes the parts in order, has them written aside and checked as a whole, and only then tells the core,
/// which decides whether to install it. Nothing of the member's own state is touched before that. Pure: the host writes and checks.
/// </summary>
internal sealed class SnapshotReceiving
{
    private const int UnwrittenPartsMaximum = SnapshotSending.UnacknowledgedBytesMaximum / SnapshotSending.ChunkBytes;

    private readonly Action<ReplicaEffect> _emit;
    private readonly Action<MemberId, IPeerMessage> _send;
    private SnapshotChunk? _transfer;
    private long _receivedBytes;
    private int _unwrittenParts;
    private bool _checking;
    private bool _liesAside;

    /// <summary>Creates it.</summary>
    /// <param name="emit">Takes effects.</param>
    /// <param name="send">Takes messages to members.</param>
    public SnapshotReceiving(Action<ReplicaEffect> emit, Action<MemberId, IPeerMessage> send)
    {
        _emit = emit;
        _send = send;
    }

    /// <summary>A part came.</summary>
    public void Take(SnapshotChunk chunk, RaftNode node)
    {
        // One of an earlier term comes from a leader that is none any more; a heartbeat's answer tells it.
        if (chunk.Term < node.Term || !SnapshotSending.IsWhole(chunk))
        {
            return;
        }

        if (chunk.Snapshot.Index <= node.Commit)
        {
            // It brings nothing new. The core says so to the leader's, and replication goes on from there.
            Answer(chunk, chunk.Offset + chunk.Data.Length, SnapshotStatus.Complete);
            node.Step(Message(chunk));
            return;
        }

        if (_unwrittenParts >= UnwrittenPartsMaximum || (_checking && _unwrittenParts > 0))
        {
            // The disk does not keep up. An answer would pass for progress, and what is not taken now comes again.
            return;
        }

        bool isNew = _transfer is null || (chunk.Term, chunk.TransferId).CompareTo((_transfer.Term, _transfer.TransferId)) > 0;
        if (isNew && chunk.Offset == 0 && !_checking)
        {
            _transfer = chunk;
            _receivedBytes = 0;
        }
        else if (_transfer is null || chunk.TransferId != _transfer.TransferId || chunk.Term != _transfer.Term)
        {
            if (isNew && !_checking)
            {
                Answer(chunk, 0, SnapshotStatus.Failed);
            }

            return;
        }

        if (chunk.Offset != _receivedBytes || _checking)
        {
            // Twice, or with a gap before it, or while all is being checked: the leader hears that this member is alive and what it has.
            Answer(chunk, _receivedBytes, SnapshotStatus.Receiving);
            return;
        }

        _receivedBytes += chunk.Data.Length;
        _unwrittenParts++;
        _liesAside = true;
        _emit(new WriteSnapshotEffect(chunk.Offset, chunk.Data));
        if (chunk.IsLast)
        {
            _checking = true;
            _emit(new CheckSnapshotEffect(chunk.Snapshot.Index, chunk.Snapshot.Term));
        }
    }

    /// <summary>The host has written this much.</summary>
    public void Written(long bytes)
    {
        PartReported();
        if (_transfer is not null)
        {
            // A late report may be of the transfer before.
            Answer(_transfer, Math.Min(bytes, _receivedBytes), SnapshotStatus.Receiving);
        }
    }

    /// <summary>The host has checked the whole, or could not write or use it.</summary>
    public void Checked(string? problem, RaftNode node)
    {
        PartReported();
        if (_transfer is not { } transfer)
        {
            return;
        }

        _transfer = null;
        _checking = false;
        if (problem is not null)
        {
            _emit(new NoticeEffect(NoticeKind.Snapshot, true, $"The snapshot up to entry {transfer.Snapshot.Index} cannot be used: {problem}"));
            Answer(transfer, 0, SnapshotStatus.Failed);
            return;
        }

        Answer(transfer, _receivedBytes, SnapshotStatus.Complete);
        InstallSnapshot install = Message(transfer);
        if (transfer.Term < node.Term && node.Role == Role.Follower && !node.Leader.IsNone)
        {
            // What it holds was committed before this leader's term, so the leader has it, too, and can go on from there.
            install = install with { From = node.Leader, Term = node.Term };
        }

        node.Step(install);
    }

    /// <summary>
    /// Something happened: has what lies aside thrown away as soon as nothing can come of it, because the core did not install it, the sender leads no more, or
    /// this member has got that far by entries. A copy of the whole store would else lie there until the next snapshot or start.
    /// </summary>
    /// <param name="node">The core, which has decided what to do with a snapshot that it was told of.</param>
    /// <param name="isInstalling">Whether what lies aside is taking the store's place.</param>
    public void Settle(RaftNode node, bool isInstalling)
    {
        // While it is being checked the host is at work on it, and will report that.
        bool isWanted = _transfer is { } transfer && transfer.Term >= node.Term && transfer.Snapshot.Index > node.Commit;
        if (!_liesAside || _checking || isWanted)
        {
            return;
        }

        _liesAside = false;
        _transfer = null;
        _receivedBytes = 0;
        if (!isInstalling)
        {
            _emit(new DiscardSnapshotEffect());
        }
    }

    // A part that found no space is reported by a failed check. Before the report of a check itself there is none left.
    private void PartReported() => _unwrittenParts = Math.Max(0, _unwrittenParts - 1);

    private static InstallSnapshot Message(SnapshotChunk chunk) => new(chunk.From, chunk.To, chunk.Term, chunk.Snapshot);

    private void Answer(SnapshotChunk chunk, long receivedBytes, SnapshotStatus status) =>
        _send(chunk.From, new SnapshotAnswer(chunk.ClusterId, chunk.To, chunk.From, chunk.TransferId, receivedBytes, status));
}
