using System.Numerics;
using System.Runtime.InteropServices;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using SnapshotProgress = HarmonyDB.Client.SnapshotProgress;

namespace HarmonyDB.Replication;

/// <summary>
/// The sender's side of snapshot transfers. It reads the pinned state of the store in chunks, and resends those that
/// are not acknowledged in time. A transfer survives message loss, the receiver's restart and the end of this member's
/// leadership. Pure: the host reads and sends.
/// </summary>
internal sealed class SnapshotSending
{
    private const int TransfersMaximum = 2;

    // A transfer's total time limit, as a multiple of the pin timeout: 24 hours by default. A slower transfer would pin
    // the store's pages indefinitely.
    private const int TotalToPinTimeout = 144;
    private static readonly TimeSpan ResendAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan WaitLimit = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ProbeAfter = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan PauseMinimum = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan PauseMaximum = TimeSpan.FromMinutes(1);

    private readonly Action<ReplicaEffect> _emit;
    private readonly Action<MemberId, IPeerMessage> _send;
    private readonly Func<ulong> _clusterId;
    private readonly TimeSpan _pinTimeout;
    private readonly SnapshotReports _reports;
    private readonly SortedDictionary<ulong, Transfer> _transfers = [];
    private readonly Dictionary<MemberId, CatchUp> _catchingUp = [];
    private readonly Dictionary<MemberId, (TimeSpan Pause, TimeSpan Until)> _pausing = [];

    // Peers that need a snapshot and are still receiving one from an earlier term, with its last entry.
    private readonly Dictionary<MemberId, LogIndex> _awaited = [];

    // The end of the log when a snapshot was last preferred for a peer, or delivered to it. The peer replays up to
    // there: a failed snapshot falls back to the log, and a slow one is not followed by the next.
    private readonly Dictionary<MemberId, LogIndex> _replaysThrough = [];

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
        _reports = new SnapshotReports(pinTimeout);
        _lastId = random.NextUInt64() >> 1;
    }

    /// <summary>When <see cref="Tick"/> is next due.</summary>
    public TimeSpan NextDeadline => _transfers.Count == 0 ? TimeSpan.MaxValue : _transfers.Values.Min(t => t.DueAt);

    /// <summary>Whether this member's store is damaged, so that no transfer begins.</summary>
    public bool IsStoreDamaged { get; set; }

    /// <summary>The snapshot that a member is receiving, from any sender; null if there is none.</summary>
    public SnapshotProgress? ProgressOf(MemberId member) => _reports.Of(member);

    /// <summary>
    /// The log must keep the entries after this index, or a receiver would need another snapshot at once. This covers
    /// transfers in progress from any sender, and receivers that are catching up after one.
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
            .Concat(_reports.Indexes)
            .Aggregate(new LogIndex(ulong.MaxValue), LogIndex.Min);
    }

    /// <summary>
    /// Asks the Raft core to send a peer a snapshot instead of the entries that it lacks, if a transfer can begin now.
    /// </summary>
    public void PreferSnapshot(LogRead read, CatchUpCost cost, RaftNode node)
    {
        if (_transfers.Count < TransfersMaximum && !IsStoreDamaged
            && read.From > _replaysThrough.GetValueOrDefault(read.Peer)
            && node.TryPreferSnapshot(read))
        {
            _replaysThrough[read.Peer] = node.LastIndex;
            _emit(new NoticeEffect(
                NoticeKind.Snapshot,
                false,
                $"Member {read.Peer} lacks {cost.LogBytes >> 10} KiB of the log. "
                    + $"A snapshot is smaller: about {cost.SnapshotBytes >> 10} KiB."));
        }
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
            _awaited.Remove(request.Peer);
            if (FindInherited(request.Peer, node) is { } index)
            {
                _awaited.Add(request.Peer, index);
                continue;
            }

            // The core dropped the previous request: the peer caught up with the log and fell behind again.
            if (_transfers.Values.FirstOrDefault(t => t.Request.Peer == request.Peer) is { } former)
            {
                Close(former);
            }

            if (!TryOpen(request, node, now))
            {
                node.SnapshotFailed(request.Peer);
            }
        }
    }

    /// <summary>A member asks for a snapshot to repair its store. It asks again if none arrives.</summary>
    public void BeginRepair(MemberId peer, LogIndex minimumIndex, RaftNode node, TimeSpan now)
    {
        if (node.Applied >= minimumIndex && node.Configuration.IsMember(peer)
            && _transfers.Values.All(t => t.Request.Peer != peer))
        {
            TryOpen(new SnapshotRequest(peer, minimumIndex, Term.Zero), node, now);
        }
    }

    /// <summary>The host has met a corrupt page in a pinned state.</summary>
    public void ReadFailed(ulong id, RaftNode node, TimeSpan now)
    {
        if (_transfers.TryGetValue(id, out Transfer? transfer))
        {
            Pause(transfer, now);
            Fail(transfer, node, "a page of this member's store is corrupt");
        }
    }

    /// <summary>Raft has processed a peer's frame, which may say that a snapshot has arrived or stalled.</summary>
    public void Heard(PeerFrame frame, RaftNode node, TimeSpan now)
    {
        _reports.Heard(frame, node, now);
        MemberId peer = frame.Message.From;
        if (_awaited.TryGetValue(peer, out LogIndex index) && FindInherited(peer, node) != index)
        {
            // Raft now probes the peer after that entry, and requests a snapshot again if the peer lacks it.
            _awaited.Remove(peer);
            Delivered(peer, index, node, now);
        }
    }

    /// <summary>Leadership is lost. A transfer continues if its receiver has responded.</summary>
    public void End()
    {
        foreach (Transfer transfer in _transfers.Values.Where(t => !t.OutlivesTerm).ToArray())
        {
            Close(transfer);
        }

        _awaited.Clear();
        _catchingUp.Clear();
        _pausing.Clear();
        _replaysThrough.Clear();
    }

    /// <summary>The host has pinned the store's newest state, which has about so many bytes.</summary>
    public void Opened(ulong id, LogIndex index, long totalBytes, RaftNode node, TimeSpan now)
    {
        if (_transfers.TryGetValue(id, out Transfer? transfer))
        {
            transfer.Pinned = index;
            transfer.TotalBytes = Math.Max(1, totalBytes);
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
        if (_transfers.TryGetValue(id, out Transfer? transfer))
        {
            transfer.Window.Add(data, isEnd);
            Continue(transfer, node, now);
        }
    }

    /// <summary>A receiver reports its progress.</summary>
    public void Acknowledged(SnapshotAck response, RaftNode node, TimeSpan now)
    {
        if (!_transfers.TryGetValue(response.TransferId, out Transfer? transfer)
            || transfer.Request.Peer != response.From
            || transfer.Metadata is null)
        {
            return;
        }

        switch (response.Status)
        {
            case SnapshotStatus.Complete when transfer.IsRepair:
                Close(transfer);
                break;
            case SnapshotStatus.Complete:
                Close(transfer);
                _pausing.Remove(response.From);
                Delivered(response.From, transfer.Metadata.Index, node, now);
                break;
            case SnapshotStatus.Failed:
                transfer.WasRejected = transfer.Window.HasEnded;
                Pause(transfer, now);
                Fail(transfer, node, "the receiver cannot use it");
                break;
            case SnapshotStatus.Receiving when response.IsVerifying:
                transfer.ProgressAt = transfer.HeardAt = now;
                break;
            default:
                Acknowledge(transfer, response, node, now);
                break;
        }
    }

    /// <summary>
    /// Resends unacknowledged chunks. An unreachable receiver is probed periodically for as long as its state may stay
    /// pinned, so that the data it already has is not sent twice.
    /// </summary>
    public void Tick(RaftNode node, TimeSpan now)
    {
        _reports.Tick(node, now);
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
            else if (transfer is { IsRepair: false, Metadata: { } metadata } && metadata.Index.Next < node.FirstIndex)
            {
                Fail(transfer, node, "the entries after it were compacted, so a newer one is needed");
            }
            else if (transfer.Metadata is null && now - transfer.BeganAt >= WaitLimit)
            {
                Fail(transfer, node, "the store's state was not ready in time");
            }
            else if (now >= transfer.DueAt)
            {
                bool isQuiet = now - transfer.HeardAt >= WaitLimit;
                transfer.SentAt = now;
                transfer.ResendAfter = isQuiet ? ProbeAfter : ResendAfter;
                transfer.ResentFrom = null;
                transfer.Window.Repeat(isProbe: isQuiet);
                Continue(transfer, node, now);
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

    private bool TryOpen(SnapshotRequest request, RaftNode node, TimeSpan now)
    {
        if (IsStoreDamaged || now < _pausing.GetValueOrDefault(request.Peer).Until)
        {
            return false;
        }

        if (_transfers.Count == TransfersMaximum)
        {
            Transfer quietest = _transfers.Values.MinBy(t => t.HeardAt)!;
            if (now - quietest.HeardAt < WaitLimit)
            {
                return false;
            }

            Fail(quietest, node, "another member needs one, and this one does not respond");
        }

        _transfers.Add(++_lastId, new Transfer(_lastId, request, now));
        _emit(new OpenSnapshotEffect(_lastId));
        return true;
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
            $"Sending member {transfer.Request.Peer} a snapshot: " + (transfer.IsRepair
                ? "its store is damaged."
                : $"it lacks entries up to {transfer.Request.MinimumIndex}, the store has {metadata.Index}.")));
        Continue(transfer, node, now);
    }

    // The last entry of a snapshot from an earlier term that a peer is receiving, if this leader's log continues it.
    private LogIndex? FindInherited(MemberId peer, RaftNode node)
    {
        if (_reports.Of(peer) is not { } progress)
        {
            return null;
        }

        var index = new LogIndex(progress.Index);
        bool isServed = progress.SenderId != node.Id.Value
            || _transfers.Values.Any(t => t.Request.Peer == peer && t.Request.Term < node.Term);
        return isServed && index <= node.LastIndex && index.Next >= node.FirstIndex ? index : null;
    }

    private void Delivered(MemberId peer, LogIndex index, RaftNode node, TimeSpan now)
    {
        _catchingUp[peer] = new CatchUp(index, node.LastIndex, now);
        _replaysThrough[peer] = node.LastIndex;
        node.SnapshotSent(peer, index);
    }

    private void Acknowledge(Transfer transfer, SnapshotAck response, RaftNode node, TimeSpan now)
    {
        SnapshotWindow window = transfer.Window;
        long bytes = response.ReceivedBytes;
        if (bytes > window.ReadBytes || (bytes < window.AcknowledgedBytes && !response.IsGap))
        {
            // Responses can overtake each other.
            return;
        }

        transfer.HeardAt = now;
        transfer.ResendAfter = ResendAfter;
        transfer.OutlivesTerm = true;
        if (bytes > window.AcknowledgedBytes || (window.HasEnded && bytes == window.ReadBytes))
        {
            // More has arrived, or all has and is being verified.
            transfer.ProgressAt = now;
        }

        // A receiver drops all chunks after a missing one, and reports the same gap for each.
        if (response.IsGap && transfer.ResentFrom != bytes)
        {
            transfer.ResentFrom = bytes;
            if (!window.TryGoBack(bytes))
            {
                Fail(transfer, node, "the receiver has lost too much of it");
                return;
            }
        }

        window.Acknowledge(Math.Max(bytes, window.AcknowledgedBytes), response.WindowBytes, now);
        Continue(transfer, node, now);
    }

    private void Continue(Transfer transfer, RaftNode node, TimeSpan now)
    {
        if (transfer.Metadata is not { } metadata)
        {
            return;
        }

        SnapshotRequest request = transfer.Request;
        while (transfer.Window.TryTakeNext(now, out SnapshotWindow.Chunk next))
        {
            transfer.SentAt = now;
            var chunk = new SnapshotChunk(
                _clusterId(), node.Id, request.Peer, request.Term, transfer.Id, metadata,
                next.Offset, next.Data, Checksum(next.Offset, next.Data.Span), next.IsLast);
            _send(request.Peer, chunk with { TotalBytes = transfer.TotalBytes });
        }

        if (transfer.Window.RequestChunks() is > 0 and int count)
        {
            _emit(new ReadSnapshotEffect(transfer.Id, count));
        }
    }

    private void Fail(Transfer transfer, RaftNode node, string reason)
    {
        _emit(new NoticeEffect(NoticeKind.Snapshot, true,
            $"The snapshot transfer to member {transfer.Request.Peer} was aborted: {reason}."));
        Close(transfer);
        if (!transfer.IsRepair)
        {
            node.SnapshotFailed(transfer.Request.Peer);
        }
    }

    // A full disk stays full for a while, and each attempt reads the store up to the point of failure. An attempt that
    // failed early is cheap to repeat.
    private void Pause(Transfer transfer, TimeSpan now)
    {
        TimeSpan pause = PauseMinimum;
        if (transfer.Window.AcknowledgedBytes > 0
            && _pausing.TryGetValue(transfer.Request.Peer, out (TimeSpan Pause, TimeSpan Until) last))
        {
            pause = 2 * last.Pause < PauseMaximum ? 2 * last.Pause : PauseMaximum;
        }

        _pausing[transfer.Request.Peer] = (pause, now + pause);
    }

    private void Close(Transfer transfer)
    {
        _transfers.Remove(transfer.Id);
        _emit(new CloseSnapshotEffect(transfer.Id) { WasRejected = transfer.WasRejected });
    }

    /// <summary>What a member needs of the log after its snapshot.</summary>
    /// <param name="From">The member's current position.</param>
    /// <param name="To">The end of the log when the snapshot had arrived.</param>
    /// <param name="ProgressAt">When it last made progress.</param>
    private readonly record struct CatchUp(LogIndex From, LogIndex To, TimeSpan ProgressAt);

    private sealed class Transfer(ulong id, SnapshotRequest request, TimeSpan now)
    {
        public ulong Id { get; } = id;

        public SnapshotRequest Request { get; } = request;

        public bool IsRepair => Request.Term == Term.Zero;

        public TimeSpan BeganAt { get; } = now;

        public SnapshotWindow Window { get; } = new();

        public LogIndex Pinned { get; set; }

        public SnapshotMetadata? Metadata { get; set; }

        public long TotalBytes { get; set; }

        public bool WasRejected { get; set; }

        /// <summary>Whether the receiver has begun, and so accepts chunks of an earlier term.</summary>
        public bool OutlivesTerm { get; set; }

        /// <summary>
        /// The offset from which chunks were last resent after the receiver reported a gap. Further reports of the same
        /// gap are ignored.
        /// </summary>
        public long? ResentFrom { get; set; }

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
