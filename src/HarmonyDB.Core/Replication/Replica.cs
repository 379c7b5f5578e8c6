using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Replication;

/// <summary>
/// A node's pure state machine: events in, effects out. It alone decides what must be durable before what, and
/// RaftActor and the simulator run this same class. It has no clock, thread or I/O; time comes from
/// <see cref="SetTime"/> and <see cref="Tick"/>.
/// </summary>
/// <remarks>
/// Order of effects: votes and append responses wait here until the log reports that the state they assert is durable
/// (R26). Only entries that are committed and locally durable are applied. A batch gets its response after it is
/// applied. Not thread-safe.
/// </remarks>
internal sealed partial class Replica
{
    private static readonly TimeSpan PeersShownInterval = TimeSpan.FromMilliseconds(500);

    private readonly ReplicaOptions _options;
    private readonly IRandomSource _random;
    private readonly IMembershipMode _membership;
    private List<ReplicaEffect> _effects = [];
    private List<ReplicaEffect> _taken = [];
    private readonly PeerDirectory _peers = new();
    private readonly WriteOrder _writes;
    private readonly ClientRequests _clients;
    private readonly SnapshotSending _sending;
    private readonly SnapshotReceiving _receiving;
    private readonly MemberChanges _changes;
    private readonly MemberVersions _versions;
    private readonly MemberMonitor _monitor;
    private readonly ClientUrlPublisher _clientUrls;
    private readonly DiskSpace _space;
    private readonly FullPeers _fullPeers;
    private readonly EvictionPermits _permits;
    private readonly PeerStores _stores;
    private readonly StoreRepair _repair;
    private readonly Retirement _retirement;
    private readonly HistoryGuard _history;
    private readonly HistoryExchange _exchange;
    private readonly HelloResponder _hellos;
    private readonly MajorityWait _majority;
    private readonly StoreLag _lag;
    private readonly ReplayHandover _replay;
    private readonly ReadLeaseSwitch _leaseSwitch;
    private readonly LogRetention _retention;
    private readonly Evictions _evictions;
    private readonly DegradedService _degraded;
    private readonly RoleChanges _roles;

    private UnappliedWrites _unapplied = UnappliedWrites.Unknown;
    private NodeIdentity _identity;
    private bool _startsAlone;

    // Exactly one of the two is set: the second takes over when the directory becomes a member's.
    private BlankNode? _blank;
    private RaftNode? _node;

    private readonly TimeSpan _lateAfter;
    private TimeSpan _now;
    private bool? _isAuthEnabledOnLeader;
    private IReadOnlyList<PeerStatus> _peersShown = [];
    private TimeSpan _peersShownFrom;
    private Raft.Configuration? _decoded;
    private ClusterConfiguration? _configuration;

    /// <summary>Creates a replica from the state in its data directory.</summary>
    public Replica(ReplicaOptions options, ReplicaRestore restore, IRandomSource random, TimeSpan now)
    {
        _options = options;
        _random = random;
        _now = now;
        _identity = restore.Identity with { HoldsVersion = !options.AutoUpgrade };
        RaftOptions raft = options.RaftOptions(new MemberId(1));
        _lateAfter = raft.HeartbeatInterval;
        _writes = new WriteOrder(Emit);
        _clients = new ClientRequests(Emit);
        _sending = new SnapshotSending(Emit, Send, () => _identity.ClusterId, options.SnapshotPinTimeout, random);
        _receiving = new SnapshotReceiving(Emit, Send, options.SnapshotPinTimeout, restore.PartialSnapshot);
        _space = new DiskSpace(Emit);
        _fullPeers = new FullPeers(2 * raft.ElectionTimeoutMaximum);
        _versions = new MemberVersions(Emit);
        _leaseSwitch = new ReadLeaseSwitch(Emit, options.ReadLeases);
        _monitor = new MemberMonitor(Emit, 3 * raft.ElectionTimeoutMaximum, _sending.ProgressOf)
        {
            ReadLeaseOf = _leaseSwitch.StatusOf,
            IsDamaged = member => HealthOf(member) > StoreHealth.Sound,
        };
        _clientUrls = new ClientUrlPublisher(Emit);
        _stores = new PeerStores(2 * raft.ElectionTimeoutMaximum);
        _permits = new EvictionPermits(2 * raft.ElectionTimeoutMaximum, id => HealthOf(id) <= StoreHealth.Sound);
        var handover = new DamageHandover(_stores, _fullPeers, 5 * raft.ElectionTimeoutMaximum);
        _repair = new StoreRepair(Emit, RequestRepair, _receiving, handover, _peers);
        _repair.Changed(restore.StoreDamage);
        _retirement = new Retirement(Emit, rejoinsWhenRemoved: options.Discovery is not null);
        _history = new HistoryGuard(Emit, _retirement);
        _changes = new MemberChanges(Emit, raft.ElectionTimeoutMaximum);
        _majority = new MajorityWait(options, restore);
        _lag = new StoreLag(raft.ElectionTimeoutMaximum / 2);
        _replay = new ReplayHandover(Emit, raft.ElectionTimeoutMaximum / 2);
        _retention = new(Emit, options, restore.OlderDurable, _writes, _space, _repair, _sending, _receiving);
        _evictions = new(Emit, options, _space, _repair, _fullPeers, _stores, _permits, _retention, _retirement);
        _degraded = new DegradedService(_clients, _repair, _space, _fullPeers, _retention);
        if (!restore.Identity.IsBlank)
        {
            Begin(restore, mayBeOldCopy: true);
        }

        var settings = new SettingsComparison(ElectionSettings.From(raft));
        var parts = new MembershipParts(Emit, settings, _peers, _changes, _retirement);
        _membership = options.Discovery is null
            ? new ListedMembership(options, restore, parts, now)
            : new ClusterDiscovery(options, _identity, parts, now);
        _roles = new RoleChanges(Emit, _clients, _changes, _sending, _replay, _membership);
        _exchange = new HistoryExchange(_history, _membership, _permits, Send);
        _hellos = new HelloResponder(parts, _membership, () => Configuration, Frame);
        if (restore.Identity.IsBlank)
        {
            RejoinWait? rejoin =
                restore.Identity.Replaces == default ? null : new(restore.Identity, options, restore.Damage, now);
            _blank = new BlankNode(Emit, _identity, options, _membership, random, rejoin);
        }
    }

    /// <summary>A snapshot of the replica's observable state.</summary>
    public ReplicaView View => new(
        _identity, _node?.Role, _node?.Term ?? default, _node?.Leader ?? MemberId.None, _node?.LastIndex ?? default,
        _node?.Commit ?? default,
        _node?.Applied ?? default, Configuration)
    {
        IsDiskFull = _space.IsFull,
        QuorumRoomBytes = _fullPeers.QuorumRoom(_node, _now),
        IsAuthEnabledOnLeader = _isAuthEnabledOnLeader,
        LeaseUntil = _node?.LeaseUntil,
        ReadLease = ReadLease,
        ClaimsReadsIn = _node is { MayClaimReads: true } && !IsHeld ? _node.Configuration : null,
        ReadsAlone = _node is { ReadsAlone: true } && !IsHeld,
        IsWitness = _node is { IsWitness: true } && !IsHeld,
        Peers = _node is { Role: Role.Leader } ? _peersShown : [],
        SupportedVersions = _versions.Supported,
        WhyVersionIsHeld = _versions.WhyHeld,
        Progress = _monitor.Report(_node),
        IsHeld = _node is not null && IsHeld,
        IsBehind = _lag.IsBehind || (!_repair.IsSound && _node is not null && HealthOf(_node.Leader) < _repair.Health),
        Damage = _repair.Report,
        Stall = _repair.IsSound || _node is null ? Stall.None : _repair.JudgeStall(_node, HealthOf(_node.Leader)),
        UnlistedLeaderAddress = FindUnlistedLeader(),
        AwaitsArchive = _blank is { AwaitsArchive: true },
        MissingMajority = _majority.Reason,
        Readiness = _membership.Readiness,
        Routes = _membership.Routes,
        Zones = _membership.Zones,
    };

    /// <inheritdoc cref="ReplicaView.ReadLease"/>
    public ReadLeaseView? ReadLease => _node?.HeldLease is { } lease && !IsHeld ? new(lease, _unapplied) : null;

    /// <summary>When the next <see cref="Tick"/> is due. A late tick is safe.</summary>
    public TimeSpan NextDeadline
    {
        get
        {
            TimeSpan next = _membership.NextDeadline(State);
            next = next < _sending.NextDeadline ? next : _sending.NextDeadline;
            if (_blank is not null && _blank.NextDeadline < next)
            {
                next = _blank.NextDeadline;
            }

            TimeSpan handOver = _space.NextDeadline(_node);
            next = next < handOver ? next : handOver;
            return _node is { } node && !IsHeld && node.NextDeadline < next ? node.NextDeadline : next;
        }
    }

    /// <summary>The Raft core, for invariant checkers; null before the bootstrap.</summary>
    internal RaftNode? Node => _node;

    // The configuration in force, including the names and addresses that Raft ignores. It is the newest in the log,
    // committed or not (Raft paper, section 6).
    private ClusterConfiguration? Configuration
    {
        get
        {
            if (_node is not null && !ReferenceEquals(_decoded, _node.Configuration))
            {
                _decoded = _node.Configuration;
                _configuration = _decoded.Payload.IsEmpty ? null : ClusterConfiguration.Parse(_decoded.Payload.Span);
                _peers.Remember(_configuration);
            }

            return _configuration;
        }
    }

    private ReplicaState State => new(_identity, _node, Configuration, _monitor.Report(_node));

    // A member that has removed itself may still have to transfer its leadership.
    private bool IsHeld => _membership.IsHeld || _retirement.Step is not (null or RetirementStep.RecordRemoval);

    private void Emit(ReplicaEffect effect)
    {
        if (effect is not SendEffect send)
        {
            _effects.Add(effect);
        }
        else if (_membership.MayContact(send.Address))
        {
            _effects.Add((send.Message, _node) switch
            {
                (Hello hello, { } node) => send with { Message = hello with { History = HistoryReport.Of(node) } },
                (HelloResponse response, { } node) =>
                    send with { Message = response with { History = HistoryReport.Of(node) } },
                _ => send,
            });
        }
    }

    /// <summary>
    /// Returns the effects since the last call, in execution order. The list is valid until the next call.
    /// </summary>
    public IReadOnlyList<ReplicaEffect> TakeEffects()
    {
        (_effects, _taken) = (_taken, _effects);
        _effects.Clear();
        return _taken;
    }

    /// <summary>
    /// Advances the monotonic clock. Call it before every other event, or a leader's message would be dated to the last
    /// tick.
    /// </summary>
    public void SetTime(TimeSpan now)
    {
        _now = now;
        _node?.SetTime(now);
    }

    /// <summary>Says whether this member's users read now. Only then does it ask for read leases.</summary>
    public void WantReadLease(bool isWanted) =>
        _node?.WantsReadLease = isWanted && _options.ReadLeases is not null && _repair.IsSound;

    /// <summary>Takes the counts of this member's linearizable reads, for the leader's report.</summary>
    public void NoteReads(long local, long fallbacks) =>
        _leaseSwitch.Announcement = _options.ReadLeases is null ? null : new(false, local, fallbacks, TimeSpan.Zero);

    /// <inheritdoc cref="RaftNode.KeepLeader"/>
    public void KeepLeader()
    {
        _node?.KeepLeader();
        _replay.KeepLeader(_now);
    }

    /// <summary>Event: the timer for <see cref="NextDeadline"/> fired, at this time on the monotonic clock.</summary>
    public void Tick(TimeSpan now)
    {
        SetTime(now);
        _membership.Tick(State, now);
        if (_node is null)
        {
            _blank!.Tick(now);
            return;
        }

        if (IsHeld)
        {
            Pump();
            return;
        }

        // A tick that is a heartbeat interval late means that this process was paused. Peers' messages may be queued
        // behind it.
        bool isLate = now - _node.NextDeadline > _lateAfter;
        _node.Tick(now, isLate);
        _sending.Tick(_node, now);
        if (now >= _peersShownFrom)
        {
            // Peer activity matters on a scale of seconds, so it is not copied on every event.
            _peersShown = _node.Peers;
            _peersShownFrom = now + PeersShownInterval;
            _fullPeers.Observe(_node, now);
            _permits.Observe(_node);
            _evictions.MeasureDiskIfNeeded(_node);
            if (!isLate && Configuration is { } members)
            {
                _monitor.Observe(_node, members, _identity.SupportedVersion, now);
            }
        }

        if (Configuration is { } configuration)
        {
            MemberChanges.Promote(_node, configuration);
            _versions.Tick(_node, configuration, _identity, now);
            _clientUrls.Tick(_node, configuration, _identity, now);
            _leaseSwitch.Tick(_node, Configuration);
        }

        if (_majority.Tick(State, now) is { } reminder)
        {
            Emit(reminder);
        }

        Pump();
    }

    /// <summary>
    /// Event: a peer's message arrived. A message for another cluster or member is rejected and logged once.
    /// </summary>
    /// <param name="message">The message.</param>
    /// <param name="from">
    /// The sender's address, if the host knows it. It allows a response to a member that has a newer configuration or
    /// was removed.
    /// </param>
    public void Receive(IPeerMessage message, string? from = null)
    {
        switch (message)
        {
            case PeerFrame frame when _node is not null
                && Admits(frame.ClusterId, frame.Message.From, frame.Message.To, from)
                && _versions.Admits(frame.Message.From, frame.SupportedVersion, Configuration)
                && _versions.IsPeer(from ?? "A member", frame.SupportedVersion, _now):
                TakeFrame(frame, from, _node);
                break;
            case SnapshotChunk chunk when _node is not null && !IsHeld && !_writes.IsInstalling
                && Admits(chunk.ClusterId, chunk.From, chunk.To, from):
                _receiving.Take(chunk, _node, _now);
                _lag.Heard(chunk);
                break;
            case SnapshotAck ack when _node is not null && Admits(ack.ClusterId, ack.From, ack.To, from):
                if (ack.RepairFrom > LogIndex.Zero)
                {
                    TakeRepairRequest(ack, _node);
                }

                _sending.Acknowledged(ack, _node, _now);
                break;
            case Hello hello when IsPeer(hello.Sender):
                TakeHello(hello);
                break;
            case Hello hello when Configuration?.Version >= ClusterVersion.Oldest:
                // The cluster has left its release behind, so the rejection may stop it.
                _hellos.Respond(hello, _identity, _node, _now);
                break;
            case HelloResponse response when IsPeer(response.Sender):
                TakeResponse(response);
                break;
            case HelloResponse response:
                // While a member of an older release runs, the version must not leave it behind.
                _versions.Heard(response.Sender, Configuration, _now);
                break;
        }

        Pump();
    }

    /// <summary>Event: this is how Akka.Cluster sees the nodes with the database's role.</summary>
    public void SeeCluster(ClusterView view)
    {
        _membership.See(view, State, _now);
        _blank?.See(view, _now);
        Pump();
    }

    /// <summary>Event: the archive is empty, so there is nothing to restore in place of a bootstrap.</summary>
    public void PermitBootstrap()
    {
        _blank?.FoundArchiveEmpty(_now);
        Pump();
    }

    /// <summary>
    /// Event: a batch of commands is proposed. With a term, it is accepted only while this node leads in that term.
    /// With a position, it is accepted only in that order.
    /// </summary>
    public void Propose(ulong batchId, ReadOnlyMemory<byte> payload, Term onlyIn = default, BatchPlace? place = null)
    {
        if (_degraded.Refusal(payload.Span, _node, _now) is { } refusal)
        {
            _effects.Add(new CompleteBatchEffect(batchId, refusal, []));
        }
        else
        {
            // A delegated commit relies on the other voter's disk if its follower fails.
            place = _fullPeers.Any && place is not null ? place with { Ticket = null } : place;
            _clients.Propose(batchId, payload, _node, onlyIn, place, _now);
        }

        Pump();
    }

    /// <summary>
    /// Event: a read index is requested (Raft dissertation, section 6.4). The time is read from the monotonic clock
    /// after the request arrived: with lease reads on, a leader may respond from its lease (6.4.1).
    /// </summary>
    public void ReadIndex(ulong requestId, TimeSpan now, bool mayUseLease = true)
    {
        _now = now;
        mayUseLease &= _options.ReadsByLease;
        _clients.Accept(requestId, mayUseLease ? _node?.ReadIndex(requestId, now) : _node?.ReadIndex(requestId));
        Pump();
    }

    /// <summary>
    /// Event: a membership change is requested. The response is a <see cref="CompleteChangeEffect"/>.
    /// </summary>
    public void ProposeChange(ulong changeId, MemberChange change)
    {
        int commonVersion = Configuration is { } current ? _versions.CommonVersion(_identity, current) : 0;
        _changes.Propose(changeId, change, _node, Configuration, commonVersion, _now);
        Pump();
    }

    /// <summary>
    /// Event: a leadership transfer is requested, to a given member or to any. The response is a
    /// <see cref="CompleteChangeEffect"/>.
    /// </summary>
    /// <returns>Whether the transfer has started. If not, the response gives the reason.</returns>
    public bool TransferLeadership(ulong changeId, MemberId target)
    {
        bool isTaken = _changes.TransferLeadership(changeId, target, _node);
        Pump();
        return isTaken;
    }

    /// <summary>Event: the append with this number, and all before it, are durable.</summary>
    public void Appended(ulong number)
    {
        if (_node is null)
        {
            _blank!.Appended(number);
            return;
        }

        Persisted(_writes.Appended(number));
        Pump();
    }

    /// <summary>Event: the snapshot has replaced the store.</summary>
    public void StoreSwapped()
    {
        Persisted(_writes.Swapped(out LogIndex index));
        _node!.AppliedTo(index);
        _effects.Add(
            new NoticeEffect(NoticeKind.Snapshot, false, $"Installed a snapshot of everything up to entry {index}."));
        Pump();
    }

    /// <summary>
    /// Event: the identity file is durable. From now on this node may vote or, if it was removed, never votes again.
    /// </summary>
    public void IdentitySaved(NodeIdentity identity)
    {
        if (_retirement.Step is not null)
        {
            _retirement.RemovalRecorded();
            return;
        }

        BlankNode blank = _blank!;
        HelloResponse adopted = blank.Adopted!;
        _blank = null;
        _identity = identity;
        _membership.Joined();
        Begin(InitialMembership.Restore(identity, adopted), mayBeOldCopy: false);
        _peers.Remember(adopted.Configuration);
        blank.Announce(identity);
        Pump();
    }

    /// <summary>Event: these entries are applied to the store.</summary>
    /// <param name="entries">The entries.</param>
    /// <param name="isAuthEnabled">Whether authentication is enabled after them.</param>
    public void Applied(IReadOnlyList<AppliedEntry> entries, bool isAuthEnabled = false)
    {
        // A leader's state is current once it has applied an entry of its term.
        bool isCurrent = _node!.Role == Role.Leader && entries[^1].Term == _node.Term;
        _isAuthEnabledOnLeader = isCurrent ? isAuthEnabled : _isAuthEnabledOnLeader;
        _clients.Applied(entries);
        if (entries[^1].Index > _node.Applied)
        {
            _node.AppliedTo(entries[^1].Index);
        }

        _sending.Applied(_node, _now);
        Pump();
    }

    private void Begin(ReplicaRestore restore, bool mayBeOldCopy)
    {
        foreach ((LogIndex _, ClusterConfiguration earlier) in restore.EarlierConfigurations)
        {
            _peers.Remember(earlier);
        }

        RaftOptions options = _options.RaftOptions(new MemberId(_identity.MemberId));
        _node = new RaftNode(options, restore.ForRaft() with { MayBeOldCopy = mayBeOldCopy }, _random, _now);
        _degraded.LastIndexAtStart = restore.LastIndex;
        FollowStoreHealth();

        // A sole voter that knows other nodes waits for its election timeout, so that they can refuse an old copy.
        _startsAlone = _options.Members.Count <= 1 && restore.Configuration is { Members.Count: 1 };
    }

    private bool IsPeer(NodeIdentity node) => _versions.IsPeer(node.Name, node.SupportedVersion, _now);

    private void TakeHello(Hello hello)
    {
        if (!_membership.Take(hello, State, _now))
        {
            return;
        }

        if (!_exchange.Admits(hello.Sender, hello.History, State, _now))
        {
            // The sender needs this member's history, and nothing else of it applies there.
            Emit(new SendEffect(hello.Sender.RaftAddress, new HelloResponse(_identity, null, "")));
            return;
        }

        _versions.Heard(hello.Sender, Configuration, _now);
        RememberIfLost(hello.Sender);
        _hellos.Respond(hello, _identity, _node, _now);
        ClientUrlPublisher.Heard(hello.Sender, _node, Configuration);
        _blank?.Heard(hello, _now);
    }

    private void TakeResponse(HelloResponse response)
    {
        if (!_exchange.Admits(response.Sender, response.History, State, _now)
            || _membership.Take(response, State, _now) is not { } verdict)
        {
            return;
        }

        _versions.Heard(response.Sender, Configuration, _now);
        RememberIfLost(response.Sender);
        _blank?.Heard(response);
        if (verdict.Warning is not null)
        {
            Emit(new NoticeEffect(NoticeKind.Membership, true, verdict.Warning));
        }

        // A known removal is recorded first, and then stops the node.
        if (verdict.Stop is not null && _retirement.Step is null)
        {
            Emit(new StopEffect(verdict.Stop));
        }
        else
        {
            _blank?.Follow(verdict, response, _now);
        }
    }

    // A member that has lost its configuration with its store still has to find one that sends a copy.
    private void RememberIfLost(NodeIdentity peer)
    {
        if (_repair.IsLost && Configuration is null && peer.ClusterId == _identity.ClusterId)
        {
            _peers.Remember(peer);
        }
    }

    private void TakeFrame(PeerFrame frame, string? address, RaftNode node)
    {
        RaftMessage message = frame.Message;
        if (frame.History is null)
        {
            _history.HeardMatching(message, node);
        }
        else if (!_exchange.Admits(message.From, address, frame.History, State, _now))
        {
            return;
        }

        if (_membership.IsHeld && message is (Heartbeat or AppendEntries))
        {
            _membership.AddressedByLeader(State, _now);
        }

        if (IsHeld || (message is MemberRemoved && !Retirement.Accepts(QuorumOf(frame), State)))
        {
            return;
        }

        // A member that has joined serves after its first read index, so this makes it wait for the majority too.
        if (message is ReadIndexRequest && _majority.Reason is not null)
        {
            return;
        }

        _clients.Forwarded.Heard(frame, node);
        node.Step(message);
        _lag.Heard(frame);
        _leaseSwitch.Heard(frame, node);
        _sending.Heard(frame, node, _now);
        _monitor.Heard(frame, node, Configuration, _now);
        _fullPeers.Heard(frame, node, _now);
        _replay.Heard(frame, node, _now);
        if (!_stores.IsOvertaken(message))
        {
            _stores.Heard(frame, node, _now);
            _repair.Heard(frame, node, _now);
            if (frame.MayEvictThrough != LogIndex.Zero && message.Term == node.Term && !_writes.IsInstalling)
            {
                _evictions.Permitted(frame, node, State);
            }
        }

        _roles.Heard(message.From, node, _now);
        _isAuthEnabledOnLeader = frame.IsAuthEnabled ?? _isAuthEnabledOnLeader;
        if (node.HasLostEntries)
        {
            _exchange.ProbeMembers(message.From, _identity, node, _now);
        }
    }

    // A frame has no history once the logs are known to match.
    private static LiveQuorum? QuorumOf(PeerFrame frame) => frame.History is { } history
        ? LiveQuorum.Of(frame.ClusterId, history)
        : new LiveQuorum(frame.ClusterId, frame.Message.Term);

    private bool Admits(ulong clusterId, MemberId sender, MemberId receiver, string? address)
    {
        if (address is not null && clusterId == _identity.ClusterId
            && !_membership.Accepts(sender, address, Configuration, _now))
        {
            return false;
        }

        bool admits = _peers.Admits(
            _identity, Configuration, clusterId, sender, receiver, address, out string? refusal);
        if (refusal is not null)
        {
            _effects.Add(new NoticeEffect(NoticeKind.Refusal, true, refusal));
        }

        return admits;
    }

    // Every event ends here. Turns Raft's Ready into effects, in the order that Raft's guarantees require.
    private void Pump()
    {
        if (_node is not null)
        {
            _retention.Tick(_node, _now);
            _repair.Observe(_node, _space.IsFull, _evictions.Disk, _now);
            if (!IsHeld && !_writes.IsInstalling)
            {
                _repair.Continue(_node, _now);
            }

            if (_startsAlone && !IsHeld)
            {
                // It may have to apply its configuration first.
                _node.TryCampaignAlone();
                _startsAlone = _node.Role == Role.Follower;
            }
        }

        while (_node is { HasReady: true } && !IsHeld)
        {
            // A leader that removed itself steps down in the next call, so report its committed changes first.
            _changes.Settle(_node, Configuration);
            Ready ready = _node.TakeReady();
            if (!_node.WantsReadLease || ready.Snapshot is not null)
            {
                _unapplied = UnappliedWrites.Unknown;
            }
            else if (ready.Entries.Count > 0)
            {
                _unapplied = _unapplied.With(ready.Entries, _node.Applied);
            }

            // Messages that need not wait for the local write go first, since their path to a disk is longer (Raft
            // dissertation, section 10.2.1).
            Send(ready.Messages);
            if (_writes.Write(ready))
            {
                Persisted(ready.Number, ready.MessagesAfterFlush);
            }

            if (ready.CommittedEntries.Count > 0)
            {
                _effects.Add(new ApplyEffect(ready.CommittedEntries) { AreResultsAwaited = _clients.AnyBatch });
            }

            _sending.Begin(ready.SnapshotsToSend, _node, _now);
            for (int i = 0; i < ready.LogReads.Count; i++)
            {
                _effects.Add(new ReadLogEffect(ready.LogReads[i]) { Applied = _node.Applied });
            }

            _clients.Take(ready, _now);
        }

        if (_node is null)
        {
            return;
        }

        _lag.Observe(_node.Role, _node.Commit, _node.Applied, _now);
        _clients.Observe(_node, _now);
        _degraded.CompleteReads(_node);
        _changes.Settle(_node, Configuration);
        _versions.Settle(_node, Configuration);
        _receiving.Settle(_node, _writes.IsInstalling, _now);
        _roles.Announce(_node, Configuration, _now);

        // A node that stopped before it recorded its removal finds it in its log again.
        if (_node.IsRemoved || (Configuration?.WasRemoved(_node.Id) == true && State.IsConfigurationSettled))
        {
            _retirement.Removed(State.OwnQuorum, State);
        }
    }

    private void Persisted(IEnumerable<(ulong Number, IReadOnlyList<RaftMessage> Messages)> readys)
    {
        foreach ((ulong number, IReadOnlyList<RaftMessage> messages) in readys)
        {
            Persisted(number, messages);
        }
    }

    private void Persisted(ulong number, IReadOnlyList<RaftMessage> messages)
    {
        Send(messages);
        _node!.Persisted(number);
    }

    private void Send(IReadOnlyList<RaftMessage> messages)
    {
        for (int i = 0; i < messages.Count; i++)
        {
            Send(messages[i].To, Frame(messages[i]));
        }
    }

    private PeerFrame Frame(RaftMessage message) => new(_identity.ClusterId, message)
    {
        History = _history.Attachment(message, _node!),
        IncomingSnapshot = SnapshotReports.IsCarriedBy(message) ? _receiving.Progress(_now) : null,
        SupportedVersion = _identity.SupportedVersion,
        Progress = _monitor.Attachment(message),
        Receipt = _clients.Forwarded.Attachment(message),
        FullDisk = _evictions.ReportFullDisk(_node!),
        Applied = message is HeartbeatResponse ? _node!.Applied : LogIndex.Zero,
        ReadLease = message is HeartbeatResponse ? _leaseSwitch.Announcement : null,
        MayEvictThrough = _evictions.Permit(message, _node!, _now),
        Store = PeerStores.IsCarriedBy(message) ? _repair.Health : StoreHealth.Unknown,
        NeedsRoom = _repair.NeedsRoom,
        IsAuthEnabled = message is Heartbeat ? _isAuthEnabledOnLeader : null,
    };

    private void Send(MemberId to, IPeerMessage message)
    {
        string? address = Configuration?.Find(to) is { } member
            ? _membership.AddressOf(member, message, _node!)
            : _peers.FindOutsider(to, Configuration);
        if (address is not null && !_versions.IsTooOld(to))
        {
            Emit(new SendEffect(address, message));
        }
    }

    private string? FindUnlistedLeader() =>
        _node is { Role: Role.Follower, Leader: { IsNone: false } leader } && Configuration?.Find(leader) is null
        && _peers.FindOutsider(leader, Configuration) is { } address && _membership.MayContact(address)
            ? address
            : null;
}
