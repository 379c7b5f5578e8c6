using System.Numerics;
using System.Runtime.InteropServices;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// A leader's side of snapshots on their way to peers: reads the pinned state of the store part by part, keeps at most 256 KiB of each stream under way
/// without an answer, and sends again what was not answered in time. What was lost on the way is resumed, also after a receiver was out of reach for long; one
/// that forgot what it had is restarted. Pure: the host reads and sends.
/// </summary>
internal sealed class SnapshotSending
{
    /// <summary>Bytes in one part: well below any frame size.</summary>
    public const int ChunkBytes = 64 << 10;

    /// <summary>Most bytes of one stream that are sent and not answered.</summary>
    public const int UnacknowledgedBytesMaximum = 256 << 10;

    private const int TransfersMaximum = 2;

    // As often as a transfer may stand still may it go on in all: 24 hours by default. One that goes on so slowly would keep pages of the store for ever.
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

    // An answer to what this member sent before it was restarted must not be taken for one to what it sends now.
    private ulong _lastId;

    /// <summary>Creates it without transfers.</summary>
    /// <param name="emit">Takes effects.</param>
    /// <param name="send">Takes messages to members.</param>
    /// <param name="clusterId">The cluster, once there is one.</param>
    /// <param name="pinTimeout">How long one transfer may keep its state of the store without getting on.</param>
    /// <param name="random">Says at which number the transfers begin.</param>
    public SnapshotSending(Action<ReplicaEffect> emit, Action<MemberId, IPeerMessage> send, Func<ulong> clusterId, TimeSpan pinTimeout, IRandomSource random)
    {
        _emit = emit;
        _send = send;
        _clusterId = clusterId;
        _pinTimeout = pinTimeout;
        _lastId = random.NextUInt64() >> 1;
    }

    /// <summary>When <see cref="Tick"/> has something to do.</summary>
    public TimeSpan NextDeadline => _transfers.Count == 0 ? TimeSpan.MaxValue : _transfers.Values.Min(t => t.DueAt);

    /// <summary>
    /// The log must reach back to the entry after this one, or a receiver would need another snapshot at once: one that has to come, and one that has come and
    /// is followed by what was logged meanwhile.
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

        return _transfers.Values.Where(t => t.Metadata is not null).Select(t => t.Metadata!.Index).Concat(_catchingUp.Values.Select(c => c.From))
            .Aggregate(new LogIndex(ulong.MaxValue), LogIndex.Min);
    }

    /// <summary>
    /// The core asks for snapshots. One too many, while all others are answered, is reported as failed, and so is one for a peer that could not use the last
    /// one a moment ago: it comes up again with the peer's next sign of life.
    /// </summary>
    public void Begin(IReadOnlyList<SnapshotRequest> requests, RaftNode node, TimeSpan now)
    {
        foreach (SnapshotRequest request in requests)
        {
            _catchingUp.Remove(request.Peer);

            // The core forgot the one before: the peer came to where the log continued and fell behind again.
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

    /// <summary>This node does not lead any more: nothing of it is wanted.</summary>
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

    /// <summary>More is applied: a state whose entries were not reported as applied when it was pinned can be described now.</summary>
    public void Applied(RaftNode node, TimeSpan now)
    {
        if (_transfers.Count == 0)
        {
            return;
        }

        foreach (Transfer transfer in _transfers.Values.Where(t => t.Metadata is null && t.Pinned > LogIndex.Zero).ToArray())
        {
            Describe(transfer, node, now);
        }
    }

    /// <summary>The host has read the next part.</summary>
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

    /// <summary>A receiver says how far it is.</summary>
    public void Answered(SnapshotAnswer answer, RaftNode node, TimeSpan now)
    {
        if (!_transfers.TryGetValue(answer.TransferId, out Transfer? transfer) || transfer.Request.Peer != answer.From || transfer.Metadata is null)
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
                // A later part has overtaken the first. It is on its way, or sent again soon.
                break;
            case SnapshotStatus.Failed:
                Pause(transfer, now);
                Fail(transfer, node, "the receiver cannot use it");
                break;
            case SnapshotStatus.Receiving when answer.ReceivedBytes < transfer.AcknowledgedBytes || answer.ReceivedBytes > transfer.SentBytes:
                // Answers overtake each other; one from the past says nothing new.
                break;
            default:
                transfer.HeardAt = now;
                if (answer.ReceivedBytes > transfer.AcknowledgedBytes || (transfer.Ended && answer.ReceivedBytes == transfer.SentBytes))
                {
                    // More has arrived, or all has and is being checked.
                    transfer.ProgressAt = now;
                }

                bool isRepeated = answer.ReceivedBytes == transfer.AcknowledgedBytes;
                transfer.AcknowledgedBytes = answer.ReceivedBytes;
                if (transfer.ResendAfter == ProbeAfter)
                {
                    // It is back; all that was under way when it went was lost.
                    transfer.ResendAfter = ResendAfter;
                    transfer.SentAt = now - ResendAfter;
                }

                while (transfer.Window.TryPeek(out Part part) && part.Offset + part.Data.Length <= answer.ReceivedBytes && !part.IsLast)
                {
                    transfer.Window.Dequeue();
                }

                SendMissing(transfer, isRepeated, node, now);
                Continue(transfer);
                break;
        }
    }

    /// <summary>
    /// Sends again what was not answered. A receiver that is out of reach is asked now and then where it is, as long as its state of the store may be kept:
    /// what it has by then need not be sent twice.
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

    /// <summary>Whether the data is what was sent.</summary>
    internal static bool IsWhole(SnapshotChunk chunk) => Checksum(chunk.Offset, chunk.Data.Span) == chunk.Checksum;

    /// <summary>The checksum of a part.</summary>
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

        if (transfer.Pinned < transfer.Request.MinimumIndex || !node.TryDescribeSnapshot(transfer.Pinned, out SnapshotMetadata? metadata))
        {
            Fail(transfer, node, $"the store's state at entry {transfer.Pinned} is too old");
            return;
        }

        transfer.Metadata = metadata;
        transfer.ProgressAt = transfer.HeardAt = now;
        _emit(new NoticeEffect(
            NoticeKind.Snapshot,
            false,
            $"Sending member {transfer.Request.Peer} a snapshot: it lacks entries up to {transfer.Request.MinimumIndex}, the store has {metadata.Index}."));
        Continue(transfer);
    }

    // A receiver takes parts in order only. One that answers a later part with what it had before has dropped all behind the one that it misses: those
    // are sent again one by one, each when the one before has arrived. To wait for the time to resend would cost it once for each part.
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
        if (!transfer.Reading && !transfer.Ended && transfer.SentBytes - transfer.AcknowledgedBytes + ChunkBytes <= UnacknowledgedBytesMaximum)
        {
            transfer.Reading = true;
            _emit(new ReadSnapshotEffect(transfer.Id, ChunkBytes));
        }
    }

    private void Send(Transfer transfer, Part part, RaftNode node, TimeSpan now)
    {
        transfer.SentAt = now;
        _send(transfer.Request.Peer, new SnapshotChunk(
            _clusterId(), node.Id, transfer.Request.Peer, transfer.Request.Term, transfer.Id, transfer.Metadata!, part.Offset, part.Data,
            Checksum(part.Offset, part.Data.Span), part.IsLast));
    }

    private void Fail(Transfer transfer, RaftNode node, string reason)
    {
        _emit(new NoticeEffect(NoticeKind.Snapshot, true,
            $"The snapshot transfer to member {transfer.Request.Peer} was aborted: {reason}."));
        Close(transfer);
        node.SnapshotFailed(transfer.Request.Peer);
    }

    // A disk that is full is so for a while, and each try reads the store up to there. One that failed at its beginning costs little.
    private void Pause(Transfer transfer, TimeSpan now)
    {
        TimeSpan pause = PauseMinimum;
        if (transfer.AcknowledgedBytes > 0 && _pausing.TryGetValue(transfer.Request.Peer, out (TimeSpan Pause, TimeSpan Until) last))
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
    /// <param name="From">Up to where it is.</param>
    /// <param name="To">Where the log ended when the snapshot had arrived.</param>
    /// <param name="ProgressAt">When it last got on.</param>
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

        /// <summary>Where the parts end that the receiver has dropped because one before them is missing.</summary>
        public long DroppedTo { get; set; }

        /// <summary>Offset of the part that was last sent again for that reason.</summary>
        public long SentAgainAt { get; set; } = -1;

        public bool Reading { get; set; }

        public bool Ended { get; set; }

        /// <summary>When the receiver last had more of it than before.</summary>
        public TimeSpan ProgressAt { get; set; } = now;

        /// <summary>When the receiver last said anything of it.</summary>
        public TimeSpan HeardAt { get; set; } = now;

        public TimeSpan SentAt { get; set; } = now;

        public TimeSpan ResendAfter { get; set; } = SnapshotSending.ResendAfter;

        /// <summary>When what is not answered is sent again.</summary>
        public TimeSpan DueAt => SentAt + ResendAfter;
    }
}
