using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// The receiving side of a snapshot transfer. It accepts chunks in order and has them staged and verified as a whole.
/// Only then does it notify the core, which decides whether to install the snapshot. The member's own state is
/// untouched until then. Pure: the host writes and verifies.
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

    /// <summary>Starts with no transfer.</summary>
    /// <param name="emit">Receives the effects.</param>
    /// <param name="send">Sends a message to a member.</param>
    public SnapshotReceiving(Action<ReplicaEffect> emit, Action<MemberId, IPeerMessage> send)
    {
        _emit = emit;
        _send = send;
    }

    /// <summary>Processes a chunk.</summary>
    public void Take(SnapshotChunk chunk, RaftNode node)
    {
        // A chunk of an earlier term comes from a deposed leader, which learns that from a heartbeat response.
        if (chunk.Term < node.Term || !SnapshotSending.IsWhole(chunk))
        {
            return;
        }

        if (chunk.Snapshot.Index <= node.Commit)
        {
            // The snapshot holds nothing new. The core reports that to the leader, and replication resumes from there.
            Answer(chunk, chunk.Offset + chunk.Data.Length, SnapshotStatus.Complete);
            node.Step(Message(chunk));
            return;
        }

        if (_unwrittenParts >= UnwrittenPartsMaximum || (_checking && _unwrittenParts > 0))
        {
            // The disk is not keeping up. A response would count as progress, and the dropped chunk will be resent.
            return;
        }

        bool isNew = _transfer is null
            || (chunk.Term, chunk.TransferId).CompareTo((_transfer.Term, _transfer.TransferId)) > 0;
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
            // A duplicate, a chunk after a gap, or one during verification. The response shows that this member is
            // alive, and what it has.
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

    /// <summary>The host has written this many bytes.</summary>
    public void Written(long bytes)
    {
        PartReported();
        if (_transfer is not null)
        {
            // A late report may belong to the previous transfer.
            Answer(_transfer, Math.Min(bytes, _receivedBytes), SnapshotStatus.Receiving);
        }
    }

    /// <summary>The host has verified the snapshot, or could not write or use it.</summary>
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
            _emit(new NoticeEffect(
                NoticeKind.Snapshot,
                true,
                $"The snapshot up to entry {transfer.Snapshot.Index} cannot be used: {problem}"));
            Answer(transfer, 0, SnapshotStatus.Failed);
            return;
        }

        Answer(transfer, _receivedBytes, SnapshotStatus.Complete);
        InstallSnapshot install = Message(transfer);
        if (transfer.Term < node.Term && node.Role == Role.Follower && !node.Leader.IsNone)
        {
            // The snapshot was committed before this leader's term, so the leader has its entries too and can continue
            // from there.
            install = install with { From = node.Leader, Term = node.Term };
        }

        node.Step(install);
    }

    /// <summary>
    /// Discards the staged snapshot as soon as it is useless: the core did not install it, the sender no longer leads,
    /// or this member has caught up through entries. Otherwise a copy of the whole store would stay on disk until the
    /// next snapshot or start.
    /// </summary>
    /// <param name="node">The core, which has already decided on any snapshot that it was given.</param>
    /// <param name="isInstalling">Whether the staged snapshot is replacing the store.</param>
    public void Settle(RaftNode node, bool isInstalling)
    {
        // During verification the host is still using the files, and will report when it is done.
        bool isWanted = _transfer is { } transfer && transfer.Term >= node.Term
            && transfer.Snapshot.Index > node.Commit;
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

    // A chunk that found no space is reported as a failed check. By the time a real check is reported, no chunk is
    // outstanding.
    private void PartReported() => _unwrittenParts = Math.Max(0, _unwrittenParts - 1);

    private static InstallSnapshot Message(SnapshotChunk chunk) =>
        new(chunk.From, chunk.To, chunk.Term, chunk.Snapshot);

    private void Answer(SnapshotChunk chunk, long receivedBytes, SnapshotStatus status) => _send(
        chunk.From, new SnapshotAnswer(chunk.ClusterId, chunk.To, chunk.From, chunk.TransferId, receivedBytes, status));
}
