using System.Numerics;
using System.Runtime.InteropServices;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// The leader's side of snapshot transfers. It reads the pinned state of the store in chunks, keeps at most 256 KiB of
/// each stream unacknowledged, and resends chunks that are not acknowledged in time. A transfer resumes after message
/// loss, even if the receiver was unreachable for long. It restarts if the receiver has lost its progress. Pure: the
/// host reads and sends.
/// </summary>
internal sealed class SnapshotSending
{
    /// <summary>The size of a chunk in bytes, well below any frame size.</summary>
    public const int ChunkBytes = 64 << 10;

    /// <summary>The most unacknowledged bytes of one stream.</summary>
    public const int UnacknowledgedBytesMaximum = 256 << 10;

    private const int TransfersMaximum = 2;

    // A transfer's total time limit, as a multiple of the pin timeout: 24 hours by default. A slower transfer would pin
    // the store's pages indefinitely.
    private const int TotalToPinTimeout = 144;
    private static readonly TimeSpan ResendAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbeAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PauseMinimum = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMaximum = TimeSpan.FromMinutes(1);

    private readonly Action<ReplicaEffect> _emit;
    private readonly Action<MemberId, IPeerMessage> _send;
    private readonly Func<ulong> _clusterId;
    private readonly TimeSpan _pinTimeout;
    private readonly SortedDictionary<ulong, Transfer> _transfers = [];
    private readonly Dictionary<MemberId, CatchUp> _catchingUp = [];
    private readonly Dictionary<MemberId, (TimeSpan Pause, TimeSpan Until)> _pausing = [];

    // A response to a transfer from before a restart must not be mistaken for one to a current transfer.
    private ulong _lastId;

    /// <summary>Starts with no transfers.</summary>
    /// <param name="emit">Receives the effects.</param>
    /// <param name="send">Sends a message to a member.</param>
    /// <param name="clusterId">Returns the cluster id, once there is one.</param>
    /// <param name="pinTimeout">How long a transfer may pin its state of the store without making progress.</param>
    /// <param name="random">Chooses the first transfer id.</param>
    public SnapshotSending(
        Action<ReplicaEffect> emit,
        Action<MemberId, IPeerMessage> send,
        Func<ulong> clusterId,
        TimeSpan pinTimeout,
        IRandomSource random)
    {
        _emit = emit;
        _send = send;
        _clusterId = clusterId;
        _pinTimeout = pinTimeout;
        _lastId = random.NextUInt64() >> 1;
    }

    /// <summary>When <see cref="Tick"/> is next due.</summary>
    public TimeSpan NextDeadline => _transfers.Count == 0 ? TimeSpan.MaxValue : _transfers.Values.Min(t => t.DueAt);

    /// <summary>
    /// The log must keep the entries after this index, or a receiver would need another snapshot at once. This covers
    /// transfers in progress, and receivers that are catching up after one.
    /// </summary>
    public LogIndex OldestNeeded(RaftNode node, TimeSpan now)
    {
        foreach ((MemberId member, CatchUp needs) in _catchingUp.ToArray())
        {
            LogIndex match = node.Peers.FirstOrDefault(p => p.Member == member)?.Match ?? needs.To;
            if (match >= needs.To || (match <= needs.From && now - needs.ProgressAt >= _pinTimeout))
            {
                _catchingUp.Remove(member);
            }
            else if (match > needs.From)
            {
                _catchingUp[member] = needs with { From = match, ProgressAt = now };
            }
        }

        return _transfers.Values.Where(t => t.Metadata is not null)
            .Select(t => t.Metadata!.Index)
            .Concat(_catchingUp.Values.Select(c => c.From))
            .Aggregate(new LogIndex(ulong.MaxValue), LogIndex.Min);
    }

    /// <summary>
    /// Starts the snapshots that the core requests. A request is reported as failed if it exceeds the limit while all
    /// other receivers respond, or if its peer has just failed to use a snapshot. The core repeats it when the peer
    /// next responds.
    /// </summary>
    public void Begin(IReadOnlyList<SnapshotRequest> requests, RaftNode node, TimeSpan now)
    {
        foreach (SnapshotRequest request in requests)
        {
            _catchingUp.Remove(request.Peer);

            // The core dropped the previous request: the peer caught up with the log and fell behind again.
            if (_transfers.Values.FirstOrDefault(t => t.Request.Peer == request.Peer) is { } former)
            {
                Close(former);
            }

            if (_pausing.TryGetValue(request.Peer, out (TimeSpan Pause, TimeSpan Until) pausing) && now < pausing.Until)
            {
                node.SnapshotFailed(request.Peer);
                continue;
            }

            if (_transfers.Count == TransfersMaximum)
            {
                Transfer quietest = _transfers.Values.MinBy(t => t.HeardAt)!;
                if (now - quietest.HeardAt < Patience)
                {
                    node.SnapshotFailed(request.Peer);
                    continue;
                }

                Fail(quietest, node, "another member needs one, and this one does not respond");
            }

            _transfers.Add(++_lastId, new Transfer(_lastId, request, now));
            _emit(new OpenSnapshotEffect(_lastId));
        }
    }

    /// <summary>Cancels all transfers when leadership is lost.</summary>
    public void End()
    {
        foreach (ulong id in _transfers.Keys)
        {
            _emit(new CloseSnapshotEffect(id));
        }

        _transfers.Clear();
        _catchingUp.Clear();
        _pausing.Clear();
    }

    /// <summary>The host has pinned the store's newest state.</summary>
    public void Opened(ulong id, LogIndex index, RaftNode node, TimeSpan now)
    {
        if (_transfers.TryGetValue(id, out Transfer? transfer))
        {
            transfer.Pinned = index;
            Describe(transfer, node, now);
        }
    }

    /// <summary>
    /// More entries are applied. A state that was pinned before its entries were reported as applied can now be
    /// described.
    /// </summary>
    public void Applied(RaftNode node, TimeSpan now)
    {
        if (_transfers.Count == 0)
        {
            return;
        }

        foreach (Transfer transfer in _transfers.Values.Where(t => t.Metadata is null && t.Pinned > LogIndex.Zero)
            .ToArray())
        {
            Describe(transfer, node, now);
        }
    }

    /// <summary>The host has read the next chunk.</summary>
    public void Read(ulong id, ReadOnlyMemory<byte> data, bool isEnd, RaftNode node, TimeSpan now)
    {
        if (!_transfers.TryGetValue(id, out Transfer? transfer))
        {
            return;
        }

        var part = new Part(transfer.SentBytes, data, isEnd);
        transfer.Reading = false;
        transfer.Ended = isEnd;
        transfer.SentBytes += data.Length;
        transfer.Window.Enqueue(part);
        Send(transfer, part, node, now);
        Continue(transfer);
    }

    /// <summary>Processes a receiver's progress report.</summary>
    public void Answered(SnapshotAnswer answer, RaftNode node, TimeSpan now)
    {
        if (!_transfers.TryGetValue(answer.TransferId, out Transfer? transfer) || transfer.Request.Peer != answer.From
            || transfer.Metadata is null)
        {
            return;
        }

        switch (answer.Status)
        {
            case SnapshotStatus.Complete:
                Close(transfer);
                _pausing.Remove(transfer.Request.Peer);
                _catchingUp[transfer.Request.Peer] = new CatchUp(transfer.Metadata.Index, node.LastIndex, now);
                node.SnapshotSent(transfer.Request.Peer, transfer.Metadata.Index);
                break;
            case SnapshotStatus.Failed when transfer.AcknowledgedBytes == 0 && now - transfer.ProgressAt < ResendAfter:
                // A later chunk has overtaken the first, which is in flight or will be resent soon.
                break;
            case SnapshotStatus.Failed:
                Pause(transfer, now);
                Fail(transfer, node, "the receiver cannot use it");
                break;
            case SnapshotStatus.Receiving
                when answer.ReceivedBytes < transfer.AcknowledgedBytes || answer.ReceivedBytes > transfer.SentBytes:
                // Responses can be reordered. Ignore a stale one.
                break;
            default:
                transfer.HeardAt = now;
                if (answer.ReceivedBytes > transfer.AcknowledgedBytes
                    || (transfer.Ended && answer.ReceivedBytes == transfer.SentBytes))
                {
                    // More data has arrived, or all of it has and is being verified.
                    transfer.ProgressAt = now;
                }

                bool isRepeated = answer.ReceivedBytes == transfer.AcknowledgedBytes;
                transfer.AcknowledgedBytes = answer.ReceivedBytes;
                if (transfer.ResendAfter == ProbeAfter)
                {
                    // The receiver is back. Everything that was in flight when it became unreachable is lost.
                    transfer.ResendAfter = ResendAfter;
                    transfer.SentAt = now - ResendAfter;
                }

                while (transfer.Window.TryPeek(out Part part) && part.Offset + part.Data.Length <= answer.ReceivedBytes
                    && !part.IsLast)
                {
                    transfer.Window.Dequeue();
                }

                SendMissing(transfer, isRepeated, node, now);
                Continue(transfer);
                break;
        }
    }

    /// <summary>
    /// Resends unacknowledged chunks. An unreachable receiver is probed periodically for as long as its state may stay
    /// pinned, so that the data it already has is not sent twice.
    /// </summary>
    public void Tick(RaftNode node, TimeSpan now)
    {
        foreach (Transfer transfer in _transfers.Values.ToArray())
        {
            if (now - transfer.ProgressAt >= _pinTimeout)
            {
                Fail(transfer, node, "it made no progress for too long (harmony.snapshot.pin-timeout)");
            }
            else if (now - transfer.BeganAt >= TotalToPinTimeout * _pinTimeout)
            {
                Fail(transfer, node, $"it took {TotalToPinTimeout} times harmony.snapshot.pin-timeout");
            }
            else if (node.Role == Role.Leader && node.Peers.All(p => p.Member != transfer.Request.Peer))
            {
                Fail(transfer, node, "it is no longer a member");
            }
            else if (transfer.Metadata is { } metadata && metadata.Index.Next < node.FirstIndex)
            {
                Fail(transfer, node, "the entries after it were compacted, so a newer one is needed");
            }
            else if (transfer.Metadata is null && now - transfer.BeganAt >= Patience)
            {
                Fail(transfer, node, "the store's state was not ready in time");
            }
            else if (now >= transfer.DueAt)
            {
                bool isQuiet = now - transfer.HeardAt >= Patience;
                transfer.SentAt = now;
                transfer.ResendAfter = isQuiet ? ProbeAfter : ResendAfter;
                foreach (Part part in transfer.Window.Take(isQuiet ? 1 : int.MaxValue))
                {
                    Send(transfer, part, node, now);
                }
            }
        }
    }

    /// <summary>Whether a chunk's checksum matches.</summary>
    internal static bool IsWhole(SnapshotChunk chunk) => Checksum(chunk.Offset, chunk.Data.Span) == chunk.Checksum;

    /// <summary>The checksum of a chunk.</summary>
    internal static uint Checksum(long offset, ReadOnlySpan<byte> data)
    {
        uint crc = BitOperations.Crc32C(uint.MaxValue, (ulong)offset);
        ReadOnlySpan<ulong> words = MemoryMarshal.Cast<byte, ulong>(data);
        foreach (ulong word in words)
        {
            crc = BitOperations.Crc32C(crc, word);
        }

        foreach (byte tail in data[(words.Length * sizeof(ulong))..])
        {
            crc = BitOperations.Crc32C(crc, tail);
        }

        return ~crc;
    }

    private void Describe(Transfer transfer, RaftNode node, TimeSpan now)
    {
        if (transfer.Pinned > node.Applied)
        {
            return;
        }

        if (transfer.Pinned < transfer.Request.MinimumIndex
            || !node.TryDescribeSnapshot(transfer.Pinned, out SnapshotMetadata? metadata))
        {
            Fail(transfer, node, $"the store's state at entry {transfer.Pinned} is too old");
            return;
        }

        transfer.Metadata = metadata;
        transfer.ProgressAt = transfer.HeardAt = now;
        _emit(new NoticeEffect(
            NoticeKind.Snapshot,
            false,
            $"Sending member {transfer.Request.Peer} a snapshot: "
                + $"it lacks entries up to {transfer.Request.MinimumIndex}, the store has {metadata.Index}."));
        Continue(transfer);
    }

    // A receiver accepts chunks only in order. If it responds to a later chunk with an unchanged offset, it has dropped
    // everything after the missing one. Resend those one by one, each when the previous one has arrived. Waiting for
    // the resend timer would cost one timeout for each chunk.
    private void SendMissing(Transfer transfer, bool isRepeated, RaftNode node, TimeSpan now)
    {
        if (isRepeated)
        {
            transfer.DroppedTo = transfer.SentBytes;
        }

        if (transfer.AcknowledgedBytes < transfer.DroppedTo && transfer.AcknowledgedBytes > transfer.SentAgainAt
            && transfer.Window.TryPeek(out Part missing) && missing.Offset == transfer.AcknowledgedBytes)
        {
            transfer.SentAgainAt = missing.Offset;
            Send(transfer, missing, node, now);
        }
    }

    private void Continue(Transfer transfer)
    {
        if (!transfer.Reading && !transfer.Ended
            && transfer.SentBytes - transfer.AcknowledgedBytes + ChunkBytes <= UnacknowledgedBytesMaximum)
        {
            transfer.Reading = true;
            _emit(new ReadSnapshotEffect(transfer.Id, ChunkBytes));
        }
    }

    private void Send(Transfer transfer, Part part, RaftNode node, TimeSpan now)
    {
        transfer.SentAt = now;
        _send(transfer.Request.Peer, new SnapshotChunk(
            _clusterId(), node.Id, transfer.Request.Peer, transfer.Request.Term, transfer.Id, transfer.Metadata!,
            part.Offset, part.Data, Checksum(part.Offset, part.Data.Span), part.IsLast));
    }

    private void Fail(Transfer transfer, RaftNode node, string reason)
    {
        _emit(new NoticeEffect(NoticeKind.Snapshot, true,
            $"The snapshot transfer to member {transfer.Request.Peer} was aborted: {reason}."));
        Close(transfer);
        node.SnapshotFailed(transfer.Request.Peer);
    }

    // A full disk stays full for a while, and each attempt reads the store up to the point of failure. An attempt that
    // failed early is cheap to repeat.
    private void Pause(Transfer transfer, TimeSpan now)
    {
        TimeSpan pause = PauseMinimum;
        if (transfer.AcknowledgedBytes > 0
            && _pausing.TryGetValue(transfer.Request.Peer, out (TimeSpan Pause, TimeSpan Until) last))
        {
            pause = 2 * last.Pause < PauseMaximum ? 2 * last.Pause : PauseMaximum;
        }

        _pausing[transfer.Request.Peer] = (pause, now + pause);
    }

    private void Close(Transfer transfer)
    {
        _transfers.Remove(transfer.Id);
        _emit(new CloseSnapshotEffect(transfer.Id));
    }

    /// <summary>What a member needs of the log after its snapshot.</summary>
    /// <param name="From">The member's current position.</param>
    /// <param name="To">The end of the log when the snapshot had arrived.</param>
    /// <param name="ProgressAt">When it last made progress.</param>
    private readonly record struct CatchUp(LogIndex From, LogIndex To, TimeSpan ProgressAt);

    private readonly record struct Part(long Offset, ReadOnlyMemory<byte> Data, bool IsLast);

    private sealed class Transfer(ulong id, SnapshotRequest request, TimeSpan now)
    {
        public ulong Id { get; } = id;

        public SnapshotRequest Request { get; } = request;

        public TimeSpan BeganAt { get; } = now;

        public Queue<Part> Window { get; } = new();

        public LogIndex Pinned { get; set; }

        public SnapshotMetadata? Metadata { get; set; }

        public long SentBytes { get; set; }

        public long AcknowledgedBytes { get; set; }

        /// <summary>The end of the chunks that the receiver dropped because an earlier one is missing.</summary>
        public long DroppedTo { get; set; }

        /// <summary>The offset of the chunk that was last resent for that reason.</summary>
        public long SentAgainAt { get; set; } = -1;

        public bool Reading { get; set; }

        public bool Ended { get; set; }

        /// <summary>When the receiver last made progress.</summary>
        public TimeSpan ProgressAt { get; set; } = now;

        /// <summary>When the receiver last responded.</summary>
        public TimeSpan HeardAt { get; set; } = now;

        public TimeSpan SentAt { get; set; } = now;

        public TimeSpan ResendAfter { get; set; } = SnapshotSending.ResendAfter;

        /// <summary>When unacknowledged chunks are resent.</summary>
        public TimeSpan DueAt => SentAt + ResendAfter;
    }
}
