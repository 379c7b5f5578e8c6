using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using SnapshotProgress = HarmonyDB.Client.SnapshotProgress;

namespace HarmonyDB.Replication;

/// <summary>
/// The receiver's side of a snapshot. It accepts the chunks in order and has the host write and verify them. Only then
/// does it notify Raft, which decides whether to install the snapshot; the member's own state is untouched until then.
/// Pure.
/// </summary>
/// <remarks>
/// Only the leader begins a transfer. A snapshot is committed state, so the transfer may continue in later terms.
/// The exception is a repair, which any member sends on request, and of which Raft learns nothing.
/// </remarks>
internal sealed class SnapshotReceiving
{
    private const int MaxUnreported = SnapshotWindow.MaxBytes / SnapshotWindow.ChunkBytes;

    // A silent sender is waited for about as long as it would take to receive the same bytes again.
    private const double AssumedBytesPerSecond = 32 << 20;
    private const double MinWaitSeconds = 3;
    private const double MaxWaitSeconds = 60;

    private readonly Action<ReplicaEffect> _emit;
    private readonly Action<MemberId, IPeerMessage> _send;
    private readonly TimeSpan _pinTimeout;
    private Incoming? _incoming;
    private bool _hasFiles;

    // Effects that the host has not reported yet. A transfer begins only when there are none, so a report never belongs
    // to an earlier transfer.
    private int _unreported;

    /// <summary>Creates the stream.</summary>
    /// <param name="emit">Takes effects.</param>
    /// <param name="send">Takes messages to members.</param>
    /// <param name="pinTimeout">How long an unfinished snapshot is kept while its sender is silent.</param>
    /// <param name="partial">What the node had received before it started, if anything.</param>
    public SnapshotReceiving(
        Action<ReplicaEffect> emit, Action<MemberId, IPeerMessage> send, TimeSpan pinTimeout, PartialSnapshot? partial)
    {
        _emit = emit;
        _send = send;
        _pinTimeout = pinTimeout;
        if (partial is not null)
        {
            _incoming =
                new Incoming(partial.Transfer) { Phase = Phase.Interrupted, WrittenBytes = partial.LengthBytes };
            _hasFiles = true;
        }
    }

    private enum Phase
    {
        Receiving,
        Interrupted,
        Resuming,
        Checking,
    }

    /// <summary>Whether this member's store is damaged, so that it accepts a repair.</summary>
    public bool WantsRepair { get; set; }

    /// <summary>The repair that is verified and durable, if there is one.</summary>
    public SnapshotMetadata? Replacement { get; private set; }

    /// <summary>The log must keep the entries after this index, which follow a repair.</summary>
    public LogIndex OldestNeeded => Replacement?.Index ?? _incoming?.Transfer.Index ?? new LogIndex(ulong.MaxValue);

    /// <summary>
    /// The progress reported to the leader with each response; null if no snapshot is arriving, or if its sender seems
    /// to be gone. A new leader begins no transfer of its own while one is reported.
    /// </summary>
    public SnapshotProgress? Progress(TimeSpan now) =>
        IsActive(now) && _incoming is { Transfer: { IsRepair: false } transfer } incoming
            ? new(transfer.Sender.Value, transfer.Index.Value, incoming.WrittenBytes, incoming.Latest?.TotalBytes ?? 0)
            : null;

    /// <summary>Whether a snapshot is arriving, from a sender that does not seem to be gone.</summary>
    public bool IsActive(TimeSpan now)
    {
        if (_incoming is not { } incoming)
        {
            return false;
        }

        // After a start, the wait for the sender begins with the first response to a leader.
        incoming.HeardAt ??= now;
        double waitSeconds = Math.Min(
            MaxWaitSeconds, MinWaitSeconds + (incoming.WrittenBytes / AssumedBytesPerSecond));
        return (now - incoming.HeardAt.Value).TotalSeconds < waitSeconds;
    }

    /// <summary>A chunk has arrived.</summary>
    public void Take(SnapshotChunk chunk, RaftNode node, TimeSpan now)
    {
        if (!SnapshotSending.IsWhole(chunk))
        {
            return;
        }

        bool isCurrent = _incoming?.Transfer == SnapshotTransfer.Of(chunk);
        if (chunk.IsRepair && !isCurrent
            && (!Repairs(chunk.Snapshot.Index, node) || Replacement is not null || IsActive(now)))
        {
            Respond(chunk, 0, SnapshotStatus.Complete);
            return;
        }

        if (!chunk.IsRepair && chunk.Snapshot.Index <= node.Commit)
        {
            // The snapshot contains nothing new. Raft reports that to the leader, and replication continues from there.
            Respond(chunk, chunk.Offset + chunk.Data.Length, SnapshotStatus.Complete);
            Offer(chunk, node);
            return;
        }

        if ((isCurrent ? _incoming : Begin(chunk, node)) is not { } incoming)
        {
            return;
        }

        incoming.Latest = chunk;
        incoming.HeardAt = now;
        if (incoming.Phase == Phase.Interrupted)
        {
            incoming.Phase = Phase.Resuming;
            Request(new ResumeSnapshotEffect(incoming.Transfer));
        }

        switch (incoming.Phase)
        {
            case Phase.Receiving:
                TakeData(incoming, chunk, node);
                break;
            case Phase.Resuming:
                _send(chunk.From, Response(chunk, 0, SnapshotStatus.Receiving) with { IsVerifying = true });
                break;
            case Phase.Checking when _unreported == 1:
                SnapshotAck response = Response(chunk, incoming.WrittenBytes, SnapshotStatus.Receiving);
                _send(chunk.From, response with { IsVerifying = true });
                break;
        }
    }

    /// <summary>The host has written this much, or has found this much on disk.</summary>
    public void Written(long bytes)
    {
        _unreported--;
        if (_incoming is not { Latest: { } latest } incoming)
        {
            return;
        }

        incoming.WrittenBytes = bytes;
        if (incoming.Phase == Phase.Resuming)
        {
            incoming.Phase = Phase.Receiving;
            incoming.ReceivedBytes = incoming.AcknowledgedBytes = bytes;
            ReportGap(latest, bytes);
        }
        else if (_unreported == 0 || bytes - incoming.AcknowledgedBytes >= SnapshotWindow.MinBytes)
        {
            incoming.AcknowledgedBytes = bytes;
            Respond(latest, bytes, SnapshotStatus.Receiving);
        }
    }

    /// <summary>The host has built a store from the snapshot, or could not write or use it.</summary>
    public void Checked(string? problem, RaftNode node)
    {
        _unreported--;
        if (_incoming is not { Latest: { } latest } incoming)
        {
            return;
        }

        _incoming = null;
        if (problem is null)
        {
            Respond(latest, incoming.ReceivedBytes, SnapshotStatus.Complete);
            if (latest.IsRepair)
            {
                Replacement = latest.Snapshot;
            }
            else
            {
                Offer(latest, node);
            }
        }
        else
        {
            _emit(new NoticeEffect(
                NoticeKind.Snapshot,
                true,
                $"The snapshot up to entry {latest.Snapshot.Index} cannot be used: {problem}"));
            Respond(latest, 0, SnapshotStatus.Failed);
        }
    }

    /// <summary>
    /// Called after each event. Deletes what was received as soon as it will not be installed: Raft rejected it, its
    /// sender is gone, or the member has caught up by entries.
    /// </summary>
    /// <param name="node">Raft, which has decided about any snapshot that it was offered.</param>
    /// <param name="isInstalling">Whether the snapshot is replacing the store.</param>
    /// <param name="now">The monotonic clock.</param>
    public void Settle(RaftNode node, bool isInstalling, TimeSpan now)
    {
        if (Replacement is { } staged && (!Repairs(staged.Index, node)
            || (staged.Index <= node.Commit && !node.Log.Matches(staged.Index, staged.Term))))
        {
            Replacement = null;
        }

        if (!_hasFiles || Replacement is not null || (_incoming is { } incoming && IsWanted(incoming, node, now)))
        {
            return;
        }

        _hasFiles = false;
        _incoming = null;
        if (!isInstalling)
        {
            _emit(new DiscardSnapshotEffect());
        }
    }

    private static void Offer(SnapshotChunk chunk, RaftNode node)
    {
        if (chunk.Term >= node.Term)
        {
            node.Step(new InstallSnapshot(chunk.From, chunk.To, chunk.Term, chunk.Snapshot));
        }
        else if (FollowsLeader(node))
        {
            // The snapshot was committed before this leader's term, so the leader has its entries and can continue.
            node.Step(new InstallSnapshot(node.Leader, chunk.To, node.Term, chunk.Snapshot));
        }
    }

    private static bool FollowsLeader(RaftNode node) => node.Role == Role.Follower && !node.Leader.IsNone;

    private static SnapshotAck Response(SnapshotChunk chunk, long receivedBytes, SnapshotStatus status) =>
        new(chunk.ClusterId, chunk.To, chunk.From, chunk.TransferId, receivedBytes, status)
        {
            WindowBytes = SnapshotWindow.MaxBytes,
        };

    private bool IsWanted(Incoming incoming, RaftNode node, TimeSpan now)
    {
        bool isServed = now - (incoming.HeardAt ?? now) < _pinTimeout;
        LogIndex index = incoming.Transfer.Index;
        bool isUseful = incoming.Transfer.IsRepair ? Repairs(index, node) : index > node.Commit;
        return incoming.Phase == Phase.Checking || (isServed && isUseful);
    }

    private bool Repairs(LogIndex index, RaftNode node) => WantsRepair && index.Next >= node.FirstIndex;

    private Incoming? Begin(SnapshotChunk chunk, RaftNode node)
    {
        if (_incoming?.Phase == Phase.Checking)
        {
            return null;
        }

        var transfer = SnapshotTransfer.Of(chunk);
        bool isNewest = chunk.IsRepair
            || (chunk.Term >= node.Term && (_incoming is null || transfer.IsNewerThan(_incoming.Transfer)));
        if (isNewest && _unreported > 0)
        {
            // The sender repeats the chunk, and by then the host has finished with the earlier transfer.
            _incoming = null;
            return null;
        }

        if (isNewest && chunk.Offset > 0)
        {
            // The first chunk may be on its way. A failure would abort the transfer if it were reported too late.
            ReportGap(chunk, 0);
            return null;
        }

        if (!isNewest || chunk.Offset != 0)
        {
            Respond(chunk, 0, SnapshotStatus.Failed);
            return null;
        }

        Replacement = null;
        return _incoming = new Incoming(transfer);
    }

    private void TakeData(Incoming incoming, SnapshotChunk chunk, RaftNode node)
    {
        long newBytes = chunk.Offset + chunk.Data.Length - incoming.ReceivedBytes;
        if (chunk.Offset > incoming.ReceivedBytes)
        {
            ReportGap(chunk, incoming.ReceivedBytes);
            return;
        }

        if (newBytes < 0 || (newBytes == 0 && !chunk.IsLast))
        {
            // The response to a duplicate may have been lost. While the host writes, its report triggers the next
            // response.
            if (_unreported == 0)
            {
                Respond(chunk, incoming.WrittenBytes, SnapshotStatus.Receiving);
            }

            return;
        }

        // The chunk is resent when the disk has caught up, or when there is a leader to install the snapshot for.
        if (_unreported >= MaxUnreported
            || (chunk is { IsLast: true, IsRepair: false } && chunk.Term < node.Term && !FollowsLeader(node)))
        {
            return;
        }

        Request(new WriteSnapshotEffect(incoming.ReceivedBytes, chunk.Data[^(int)newBytes..])
        {
            Resumable = incoming.Transfer,
            TotalBytes = chunk.TotalBytes,
        });
        incoming.ReceivedBytes += newBytes;
        _hasFiles = true;
        if (chunk.IsLast)
        {
            incoming.Phase = Phase.Checking;
            Request(new CheckSnapshotEffect(chunk.Snapshot.Index, chunk.Snapshot.Term));
        }
    }

    private void Request(ReplicaEffect effect)
    {
        _unreported++;
        _emit(effect);
    }

    private void ReportGap(SnapshotChunk chunk, long receivedBytes) =>
        _send(chunk.From, Response(chunk, receivedBytes, SnapshotStatus.Receiving) with { IsGap = true });

    private void Respond(SnapshotChunk chunk, long receivedBytes, SnapshotStatus status) =>
        _send(chunk.From, Response(chunk, receivedBytes, status));

    private sealed class Incoming(SnapshotTransfer transfer)
    {
        public SnapshotTransfer Transfer { get; } = transfer;

        public Phase Phase { get; set; }

        /// <summary>The chunk that arrived last; null while the transfer is interrupted.</summary>
        public SnapshotChunk? Latest { get; set; }

        public TimeSpan? HeardAt { get; set; }

        public long ReceivedBytes { get; set; }

        public long WrittenBytes { get; set; }

        public long AcknowledgedBytes { get; set; }
    }
}
