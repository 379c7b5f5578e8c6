using Google.Protobuf;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Messages;

/// <summary>
/// Raft's messages in their wire form. Payloads are wrapped on the way out and sliced on the way in, not copied.
/// </summary>
internal static class RaftMessageCodec
{
    /// <summary>Encodes a frame.</summary>
    public static PeerFrameMessage ToWire(PeerFrame frame)
    {
        RaftMessage message = frame.Message;
        var wire = new PeerFrameMessage
        {
            ClusterId = frame.ClusterId,
            From = message.From.Value,
            To = message.To.Value,
            Term = message.Term.Value,
            History = frame.History?.ToWire(),
        };
        wire.IncomingSnapshot = SnapshotCodec.ToWire(frame.IncomingSnapshot);
        wire.SupportedVersion = ClusterVersion.ToWire(frame.SupportedVersion);
        wire.StoreHealth = (uint)frame.Store;
        wire.NeedsRoom = frame.NeedsRoom;
        wire.FullDisk = frame.FullDisk is not { } full ? null : new FullDiskMessage
        {
            Applied = full.Applied.Value,
            RoomBytes = full.RoomBytes,
            MaxSnapshotBytes = full.MaxSnapshotBytes,
        };
        switch (message)
        {
            case AppendEntries append:
                wire.AppendEntries = ToWire(append);
                wire.AppendEntries.ReceiptTicket = frame.Receipt?.Ticket ?? 0;
                wire.AppendEntries.ReceiptIndex = frame.Receipt?.Index.Value ?? 0;
                break;
            case AppendEntriesResponse response:
                wire.AppendEntriesResponse = new AppendEntriesResponseMessage
                {
                    Success = response.Success,
                    MatchIndex = response.MatchIndex.Value,
                    ConflictIndex = response.ConflictIndex.Value,
                    ConflictTerm = response.ConflictTerm.Value,
                };
                break;
            case Heartbeat heartbeat:
                wire.Heartbeat =
                    new HeartbeatMessage { LeaderCommit = heartbeat.LeaderCommit.Value, Round = heartbeat.Round };
                wire.Heartbeat.CommitTerm = heartbeat.CommitTerm.Value;
                wire.Heartbeat.Delegated = heartbeat.Delegated.Value;
                wire.Heartbeat.Report = frame.Progress is { } progress ? ToWire(progress) : null;
                wire.Heartbeat.MayEvictThrough = frame.MayEvictThrough.Value;
                if (frame.IsAuthEnabled is { } isAuthEnabled)
                {
                    wire.Heartbeat.IsAuthEnabled = isAuthEnabled;
                }

                break;
            case HeartbeatResponse response:
                wire.HeartbeatResponse =
                    new HeartbeatResponseMessage { Round = response.Round, Commit = response.Commit.Value };
                wire.HeartbeatResponse.Applied = frame.Applied.Value;
                wire.HeartbeatResponse.ReadLease = ToWire(frame.ReadLease);
                break;
            case EntriesReceived receipt:
                wire.EntriesReceived = receipt.Index.Value;
                break;
            case RequestVote vote:
                wire.RequestVote = new RequestVoteMessage
                {
                    LastLogIndex = vote.LastLogIndex.Value,
                    LastLogTerm = vote.LastLogTerm.Value,
                    IsLeadershipTransfer = vote.IsLeadershipTransfer,
                };
                break;
            case RequestVoteResponse response:
                wire.RequestVoteResponse = new RequestVoteResponseMessage { VoteGranted = response.VoteGranted };
                break;
            case RequestPreVote vote:
                wire.RequestPreVote = new RequestPreVoteMessage
                {
                    CandidateTerm = vote.CandidateTerm.Value,
                    LastLogIndex = vote.LastLogIndex.Value,
                    LastLogTerm = vote.LastLogTerm.Value,
                };
                break;
            case RequestPreVoteResponse response:
                wire.RequestPreVoteResponse = new RequestPreVoteResponseMessage
                {
                    CandidateTerm = response.CandidateTerm.Value,
                    VoteGranted = response.VoteGranted,
                    MayBeOldCopy = response.MayBeOldCopy,
                };
                break;
            case TimeoutNow:
                wire.TimeoutNow = new TimeoutNowMessage();
                break;
            case ReadIndexRequest request:
                wire.ReadIndexRequest = new ReadIndexRequestMessage { RequestId = request.RequestId };
                wire.ReadIndexRequest.WantsLease = request.WantsLease;
                break;
            case ReadIndexResponse response:
                wire.ReadIndexResponse = new ReadIndexResponseMessage
                {
                    RequestId = response.RequestId,
                    Index = response.Index.Value,
                    Rejected = response.Rejected,
                    IsDelegated = response.IsDelegated,
                    LeaseFloor = response.LeaseFloor.Value,
                };
                break;
            case MemberRemoved removed:
                wire.MemberRemoved = new MemberRemovedMessage { ConfigurationIndex = removed.ConfigurationIndex.Value };
                break;
            default:
                throw new ArgumentException($"{message.GetType().Name} has no wire form.", nameof(frame));
        }

        return wire;
    }

    /// <summary>Decodes a frame.</summary>
    /// <exception cref="MalformedMessageException">Its kind is unknown to this version.</exception>
    public static PeerFrame FromWire(PeerFrameMessage wire)
    {
        var from = new MemberId(wire.From);
        var to = new MemberId(wire.To);
        var term = new Term(wire.Term);
        RaftMessage message = wire.BodyCase switch
        {
            PeerFrameMessage.BodyOneofCase.AppendEntries => new AppendEntries(
                from, to, term, new LogIndex(wire.AppendEntries.PrevLogIndex), new Term(wire.AppendEntries.PrevLogTerm),
                FromWire(wire.AppendEntries), new LogIndex(wire.AppendEntries.LeaderCommit))
            {
                IsNotice = wire.AppendEntries.IsNotice,
                Delegated = new LogIndex(wire.AppendEntries.Delegated),
                WantsReceipt = wire.AppendEntries.WantsEntriesReceived,
            },
            PeerFrameMessage.BodyOneofCase.EntriesReceived =>
                new EntriesReceived(from, to, term, new LogIndex(wire.EntriesReceived)),
            PeerFrameMessage.BodyOneofCase.AppendEntriesResponse => new AppendEntriesResponse(
                from, to, term, wire.AppendEntriesResponse.Success, new LogIndex(wire.AppendEntriesResponse.MatchIndex),
                new LogIndex(wire.AppendEntriesResponse.ConflictIndex),
                new Term(wire.AppendEntriesResponse.ConflictTerm)),
            PeerFrameMessage.BodyOneofCase.Heartbeat =>
                new Heartbeat(from, to, term, new LogIndex(wire.Heartbeat.LeaderCommit), wire.Heartbeat.Round)
                {
                    CommitTerm = new Term(wire.Heartbeat.CommitTerm),
                    Delegated = new LogIndex(wire.Heartbeat.Delegated),
                },
            PeerFrameMessage.BodyOneofCase.HeartbeatResponse =>
                new HeartbeatResponse(from, to, term, wire.HeartbeatResponse.Round)
                {
                    Commit = new LogIndex(wire.HeartbeatResponse.Commit),
                },
            PeerFrameMessage.BodyOneofCase.RequestVote => new RequestVote(
                from, to, term, new LogIndex(wire.RequestVote.LastLogIndex), new Term(wire.RequestVote.LastLogTerm))
            {
                IsLeadershipTransfer = wire.RequestVote.IsLeadershipTransfer,
            },
            PeerFrameMessage.BodyOneofCase.RequestVoteResponse =>
                new RequestVoteResponse(from, to, term, wire.RequestVoteResponse.VoteGranted),
            PeerFrameMessage.BodyOneofCase.RequestPreVote => new RequestPreVote(
                from, to, term, new Term(wire.RequestPreVote.CandidateTerm),
                new LogIndex(wire.RequestPreVote.LastLogIndex),
                new Term(wire.RequestPreVote.LastLogTerm)),
            PeerFrameMessage.BodyOneofCase.RequestPreVoteResponse => new RequestPreVoteResponse(
                from, to, term, new Term(wire.RequestPreVoteResponse.CandidateTerm),
                wire.RequestPreVoteResponse.VoteGranted)
            {
                MayBeOldCopy = wire.RequestPreVoteResponse.MayBeOldCopy,
            },
            PeerFrameMessage.BodyOneofCase.TimeoutNow => new TimeoutNow(from, to, term),
            PeerFrameMessage.BodyOneofCase.ReadIndexRequest =>
                new ReadIndexRequest(from, to, term, wire.ReadIndexRequest.RequestId)
                {
                    WantsLease = wire.ReadIndexRequest.WantsLease,
                },
            PeerFrameMessage.BodyOneofCase.ReadIndexResponse => new ReadIndexResponse(
                from, to, term, wire.ReadIndexResponse.RequestId, new LogIndex(wire.ReadIndexResponse.Index),
                wire.ReadIndexResponse.Rejected)
            {
                IsDelegated = wire.ReadIndexResponse.IsDelegated,
                LeaseFloor = new LogIndex(wire.ReadIndexResponse.LeaseFloor),
            },
            PeerFrameMessage.BodyOneofCase.MemberRemoved =>
                new MemberRemoved(from, to, term, new LogIndex(wire.MemberRemoved.ConfigurationIndex)),
            _ =>
                throw new MalformedMessageException(
                    "A Raft frame has no body this version knows; the peer may be of a newer version."),
        };
        return new PeerFrame(wire.ClusterId, message)
        {
            History = HistoryReport.FromWire(wire.History),
            IncomingSnapshot = SnapshotCodec.FromWire(wire.IncomingSnapshot),
            SupportedVersion = ClusterVersion.FromWire(wire.SupportedVersion),
            Progress = wire.Heartbeat?.Report is { } report ? [.. report.Members.Select(FromWire)] : null,
            FullDisk = wire.FullDisk is { } full
                ? new FullDiskReport(new LogIndex(full.Applied), full.RoomBytes, full.MaxSnapshotBytes)
                : null,
            Applied = new LogIndex(wire.HeartbeatResponse?.Applied ?? 0),
            ReadLease = FromWire(wire.HeartbeatResponse?.ReadLease),
            MayEvictThrough = new LogIndex(wire.Heartbeat?.MayEvictThrough ?? 0),
            Store = (StoreHealth)Math.Min(wire.StoreHealth, (uint)StoreHealth.Stalled),
            NeedsRoom = wire.NeedsRoom,
            IsAuthEnabled = wire.Heartbeat is { HasIsAuthEnabled: true } ? wire.Heartbeat.IsAuthEnabled : null,
            Receipt = wire.AppendEntries is { ReceiptIndex: > 0 } entries
                ? new BatchReceipt(entries.ReceiptTicket, new LogIndex(entries.ReceiptIndex))
                : null,
        };
    }

    private static MemberReportMessage ToWire(IReadOnlyList<Client.MemberProgress> progress) => new()
    {
        Members =
        {
            progress.Select(member => new MemberProgressMessage
            {
                MemberId = member.MemberId,
                Lag = member.Lag ?? -1,
                LastContactMs = member.LastContactMilliseconds,
                IsDown = member.IsDown,
                IsDamaged = member.IsDamaged,
                SupportedVersion = (uint)member.SupportedClusterVersion,
                Snapshot = SnapshotCodec.ToWire(member.Snapshot),
                ReadLease = ToWire(member.ReadLease),
            }),
        },
    };

    private static Client.MemberProgress FromWire(MemberProgressMessage wire) => Client.MemberProgress.FromWire(
        wire.MemberId, wire.Lag, wire.LastContactMs, wire.IsDown, wire.SupportedVersion,
        SnapshotCodec.FromWire(wire.Snapshot), FromWire(wire.ReadLease), wire.IsDamaged);

    private static ReadLeaseMessage? ToWire(Client.ReadLeaseStatus? status) => status is null ? null : new()
    {
        IsHolder = status.IsHolder,
        LocalReads = status.LocalReads,
        Fallbacks = status.Fallbacks,
        CommitDelayTicks = status.CommitDelay.Ticks,
    };

    private static Client.ReadLeaseStatus? FromWire(ReadLeaseMessage? wire) =>
        wire is null ? null : new(wire.IsHolder, wire.LocalReads, wire.Fallbacks, new TimeSpan(wire.CommitDelayTicks));

    private static AppendEntriesMessage ToWire(AppendEntries append)
    {
        var wire = new AppendEntriesMessage
        {
            PrevLogIndex = append.PrevLogIndex.Value,
            PrevLogTerm = append.PrevLogTerm.Value,
            LeaderCommit = append.LeaderCommit.Value,
            IsNotice = append.IsNotice,
            Delegated = append.Delegated.Value,
            WantsEntriesReceived = append.WantsReceipt,
        };
        foreach (Entry entry in append.Entries)
        {
            wire.Entries.Add(new EntryMessage
            {
                Index = entry.Index.Value,
                Term = entry.Term.Value,
                Kind = (uint)entry.Kind,
                Payload = UnsafeByteOperations.UnsafeWrap(entry.Payload),
            });
        }

        return wire;
    }

    private static Entry[] FromWire(AppendEntriesMessage wire)
    {
        var entries = new Entry[wire.Entries.Count];
        for (int i = 0; i < entries.Length; i++)
        {
            EntryMessage entry = wire.Entries[i];
            var kind = (EntryKind)entry.Kind;
            if (entry.Kind > byte.MaxValue || !Enum.IsDefined(kind))
            {
                throw new MalformedMessageException(
                    $"Entry {entry.Index} is of kind {entry.Kind}, which this version does not know.");
            }

            entries[i] = new Entry(new LogIndex(entry.Index), new Term(entry.Term), kind, entry.Payload.Memory);
        }

        return entries;
    }
}
