using System.Buffers.Binary;
using System.Security.Cryptography;
using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Housekeeping;
using HarmonyDB.Keyspace;
using HarmonyDB.Leases;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Storage.Tree;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Node;

/// <summary>Connects the actors of one incarnation to its files, its settings and its node.</summary>
internal sealed class ActorWiring(LocalNode node, NodeLifecycle lifecycle, NodeIncarnation incarnation) : IClientHost
{
    private static readonly TimeSpan RaftTick = TimeSpan.FromMilliseconds(1);

    private readonly NodeFiles _files = incarnation.Files;
    private readonly Func<string, ICanTell> _clients = node.Paths.Part("client");

    ISpaceAdmission IClientHost.Space => field ??= new SpaceAdmission(node, _files);

    HeldReads IClientHost.HeldReads => node.Gateway.HeldReads;

    private NodeSettings Settings => node.Settings;

    /// <summary>What the supervisor needs to start the actors.</summary>
    /// <param name="restore">The replica's state as read from the data directory.</param>
    public NodeParts Parts(ReplicaRestore restore)
    {
        _files.AuthObserver = node.Auth;
        return new NodeParts(
            Log: () => LogActor.Props(_files, Settings.LogStallThreshold, () => node.Archive?.Hold),
            Storage: () => StorageActor.Props(_files, Settings.Store, Settings.LogStallThreshold),
            Snapshots: () => SnapshotActor.Props(_files, incarnation.Stopping, Settings.HashCheck.Enabled),
            Members: () => MembershipActor.Props(ClusterId, node.Clock, node.Paths.Part("members")),
            Client: () => ClientActor.Props(Settings, this),
            Leases: LeaseProps,
            Housekeeping: HousekeepingProps,
            Raft: parts => RaftProps(parts, restore),
            Watch: storage =>
                WatchActor.Props(_files, storage, Settings.Watch.ProgressInterval, Settings.Watch.ToLimits()),
            Started: Started,
            Stopped: lifecycle.Stopped)
        {
            Stopping = incarnation.Stop,
            RebuildBlocker = lifecycle.RebuildBlocker,
            Rebuild = lifecycle.RebuildAsync,
            Cluster = Settings.Discovery.IsOn ? ClusterProps : null,
        };
    }

    TimeSpan IClientHost.Clock() => node.Clock();

    ICanTell IClientHost.Locate(string address) => _clients(address);

    NodeFacts IClientHost.Describe(TimeSpan now)
    {
        // A delegated commit suspends the leader's lease.
        bool delegates = Settings.Raft.DelegatesCommits && !node.LeaseReads.AreInUse(now);
        ReplicaView view = node.View;
        return new NodeFacts(
            view.Identity.ClusterId,
            incarnation.Serving,
            view.Configuration?.Version ?? ClusterVersion.V1,
            delegates ? new MemberId(view.Identity.MemberId) : MemberId.None);
    }

    private Props LeaseProps(IActorRef client)
    {
        var lessor = new LessorOptions(Settings.LeaseCheckpointInterval, Settings.Raft.ElectionTimeoutMaximum);
        var settings = new LeaseActorSettings(
            lessor, Settings.Limits, ClusterId, node.Clock, node.Paths.Part("leases"), ReadLeases)
        {
            WasFoundCorrupt = WasFoundCorrupt,
            MeasureLease = MeasureLease,
            ReportDamage = damage => _files.Findings.Confirm(damage),
        };
        return LeaseActor.Props(settings, client);
    }

    private Props HousekeepingProps(IActorRef client)
    {
        StoreScrub scrub = incarnation.Scrub =
            new(_files, Settings.DataDirectory, Settings.HashCheck, TimeProvider.System, incarnation.Stopping)
            {
                RewriteMetadata = RewriteMetadata,
            };
        var settings = new HousekeepingSettings(
            Settings.Compaction, Settings.SessionsExpireAfter, Settings.HashCheck, node.Clock, _files.BeginRead, Voters)
        {
            CompactsByDefault = () => node.View.Configuration is { CompactsByDefault: true },
            Health = Health,
            Space = _files.MeasureSpace,
            QuotaBytes = Settings.Store.QuotaBytes,
            ShrinkStore = new Defragmentation(node).ShrinkAsync,
            UploadTimeout = Settings.UploadTimeout,
            ReportDamage = damage => _files.Findings.Confirm(damage),
            IsStoreDamaged = () => _files.Findings.Damage is not null,
            CheckDisk = () =>
            {
                _files.CheckWriteBack();
                scrub.Tick();
            },
            StopServing = () =>
            {
                node.Gateway.Suspend();
                incarnation.StopServing();
            },
            Stopping = incarnation.Stopping,
        };
        return HousekeepingActor.Props(settings, client);
    }

    private Props RaftProps(PartRefs parts, ReplicaRestore restore)
    {
        DateTimeOffset epoch = TimeProvider.System.GetUtcNow() - node.Clock();
        ReplicaOptions options = Settings.ToReplicaOptions() with { Epoch = epoch };
        ulong seed = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong)));
        var random = new SeededRandomSource(seed);
        return RaftActor.Props(new RaftActorSettings(
            now => new Replica(options, restore, random, now),
            node.Clock,
            RaftTick,
            node.Paths.Part("raft"),
            parts,
            view => lifecycle.Publish(incarnation, view))
        {
            LateTickThreshold = Settings.Raft.ElectionTimeoutMinimum / 2,
            CommitNoticeDelay = RaftSettings.CommitNoticeDelay,
            Readers = node.LeaseReads,
            IsLeaderKnownAlive = () => node.IsLeaderKnownAlive(),
        });
    }

    private Props ClusterProps(IActorRef raft) => ClusterMembershipActor.Props(
        Settings.Discovery.Role, raft, nodes => new ClusterView(nodes, UsedBytes(), node.IsLeaving));

    private void Started(PartRefs parts, IActorRef watch)
    {
        _files.Findings.Subscribe(damage =>
        {
            if (_files.Findings.Cause is { } cause && node.StopsOnDamage)
            {
                node.Fail(new PartFailed("The store is corrupt", cause));
                return;
            }

            parts.Raft.Tell(new StoreDamageChanged(damage));
            parts.Storage.Tell(new StoreDamageChanged(damage));
        });
        incarnation.Started(new NodeActors(parts, watch));
        node.Gateway.Connect(parts.Client);
    }

    private void RewriteMetadata()
    {
        if (incarnation.Actors is { IsCompletedSuccessfully: true, Result.Parts: var parts })
        {
            node.Log.Recovery(
                LogLevel.Warning, "A meta page or the space map is corrupt, and is written again. Check the disk.");
            parts.Storage.Tell(new CoreMessage(new RewriteMetadataEffect()), parts.Raft);
        }
    }

    private ulong ClusterId() => node.View.Identity.ClusterId;

    private bool WasFoundCorrupt() => incarnation.Serving.Mode == ServingMode.Corrupt;

    private long UsedBytes()
    {
        StoreStatistics store = _files.ReadStatistics();
        return store.UsedPageCount * store.PageSizeBytes;
    }

    private (LogIndex Applied, IReadOnlyList<(long Id, LeaseRecord Record)> Leases) ReadLeases()
    {
        using ReadTransaction read = _files.BeginRead();
        return (new LogIndex(read.Mark), LeaseReader.All(read));
    }

    private LeaseSize MeasureLease(long lease, LeaseSize limit)
    {
        using ReadTransaction read = _files.BeginRead();
        return LeaseReader.Measure(read, lease, limit);
    }

    private MemberHealth Health()
    {
        ReplicaView view = node.View;
        return new MemberHealth(
            view.IsDiskFull,
            incarnation.HasCorruptState,
            [.. view.Configuration?.Members.Select(m => m.Id.Value) ?? []]);
    }

    private (ulong Self, IReadOnlyCollection<ulong> Voters) Voters()
    {
        ReplicaView view = node.View;
        IEnumerable<ClusterMember> voters = view.Configuration?.Members.Where(m => !m.IsLearner) ?? [];
        return (view.Identity.MemberId, [.. voters.Select(m => m.Id.Value)]);
    }
}
