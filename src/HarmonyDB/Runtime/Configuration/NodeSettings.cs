using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using Akka.Configuration;
using HarmonyDB.Archive;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;

namespace HarmonyDB.Configuration;

/// <summary>
/// The settings under <c>harmony</c>, read once and checked as a whole. <c>hocon/reference.conf</c> says what each
/// means.
/// </summary>
internal sealed partial record NodeSettings
{
    /// <summary>The most members that a cluster can start with.</summary>
    internal const int MaxListedMembers = 7;

    private static readonly TimeSpan Millisecond = TimeSpan.FromMilliseconds(1);

    private NodeSettings()
    {
    }

    /// <summary><c>harmony.name</c>.</summary>
    public required string Name { get; init; }

    /// <summary><c>harmony.data-dir</c>, as a full path.</summary>
    /// <remarks>In the settings of a running temporary database, it is the directory that was made for it.</remarks>
    public required string DataDirectory { get; init; }

    /// <summary><c>harmony.temporary</c>: whether the database starts empty, and is deleted when it stops.</summary>
    public bool IsTemporary { get; private init; }

    /// <summary>Name of the ActorSystem on every node.</summary>
    public required string ActorSystemName { get; init; }

    /// <summary>The configured members, in order.</summary>
    public required IReadOnlyList<MemberSettings> Members { get; init; }

    /// <summary>The entry of the list that is this node.</summary>
    public required MemberSettings Self { get; init; }

    /// <summary>Whether and how the members follow Akka.Cluster.</summary>
    public required DiscoverySettings Discovery { get; init; }

    /// <summary>How often an uninitialized node probes its peers.</summary>
    public required TimeSpan BirthProbeInterval { get; init; }

    /// <summary><c>harmony.raft</c>.</summary>
    public required RaftSettings Raft { get; init; }

    /// <summary>Size of a log segment, in bytes.</summary>
    /// <remarks>With <c>auto</c> this is the upper bound: a small database has smaller segments.</remarks>
    public required long LogSegmentBytes { get; init; }

    /// <summary>Whether that size is <c>auto</c>.</summary>
    internal bool GrowsSegments { get; init; }

    /// <summary>Whether this node, while uninitialized, joins an existing cluster.</summary>
    public required bool Joins { get; init; }

    /// <summary><c>harmony.cluster.id</c>: the only database that this node joins or serves; 0 for any.</summary>
    public ulong ClusterId { get; private init; }

    /// <summary>Whether this node lets the cluster version rise as soon as all members support a newer one.</summary>
    public bool AutoUpgrade { get; init; } = true;

    /// <summary>How long an outgoing snapshot may pin its state of the store without making progress.</summary>
    public required TimeSpan SnapshotPinTimeout { get; init; }

    /// <summary>How often a lease's remaining time is replicated.</summary>
    public required TimeSpan LeaseCheckpointInterval { get; init; }

    /// <summary>How long an unused session lives.</summary>
    public required TimeSpan SessionsExpireAfter { get; init; }

    /// <summary><c>harmony.compaction</c>.</summary>
    public required CompactionSettings Compaction { get; init; }

    /// <summary><c>harmony.hash-check</c>.</summary>
    public required HashCheckSettings HashCheck { get; init; }

    /// <summary><c>harmony.backup</c>; null if the node makes no backups.</summary>
    public BackupSettings? Backup { get; init; }

    /// <summary><c>harmony.archive</c>; null without an archive.</summary>
    internal ArchiveOptions? Archive { get; init; }

    /// <summary>What a starting node has found of its database outside the store; null for nothing.</summary>
    internal EarlierDatabase? Earlier { get; init; }

    /// <summary>The size below which the log is not truncated, in bytes.</summary>
    /// <remarks>With <c>auto</c> this is the upper bound: a small store or volume retains less.</remarks>
    public required long LogRetainBytes { get; init; }

    /// <summary>The size in bytes up to which the log keeps entries that a live follower lacks.</summary>
    /// <remarks>With <c>auto</c> this is the upper bound: a small volume retains less.</remarks>
    public required long LogRetainForFollowersBytes { get; init; }

    /// <summary>Which of those two sizes are <c>auto</c>.</summary>
    internal AutoRetention AutoRetention { get; init; }

    /// <summary>How long a log write or flush may take before it is logged and counted as a stall.</summary>
    public required TimeSpan LogStallThreshold { get; init; }

    /// <summary>
    /// How long a write or linearizable read may take before it is logged with its stages; null for never.
    /// </summary>
    public required TimeSpan? SlowOperationThreshold { get; init; }

    /// <summary>Whether a node with a corrupt log quarantines its files and rejoins under a new member id.</summary>
    public required bool RejoinsWhenDamaged { get; init; }

    /// <summary>How long such a node waits for the others to have a quorum without it before it stops.</summary>
    public required TimeSpan RecoveryQuorumTimeout { get; init; }

    /// <summary>The minimum time between two automatic rebuilds of a diverged store; null to never rebuild.</summary>
    public required TimeSpan? RefetchInterval { get; init; }

    /// <summary><c>harmony.store</c>.</summary>
    public required StoreSettings Store { get; init; }

    /// <summary><c>harmony.limits</c>.</summary>
    public required LimitSettings Limits { get; init; }

    /// <summary>Watches.</summary>
    public required WatchSettings Watch { get; init; }

    /// <summary><c>harmony.mirror.max-bytes</c>.</summary>
    internal long MaxMirrorBytes { get; init; }

    /// <summary><c>harmony.server</c>.</summary>
    public required ServerSettings Server { get; init; }

    /// <summary><c>harmony.peer</c>.</summary>
    public PeerSettings Peer { get; private init; } = new();

    /// <summary>How long a starting node waits for its own host names to resolve.</summary>
    public TimeSpan ResolveTimeout { get; private init; }

    /// <summary>The database's name under <c>harmony.databases</c>; null for the unnamed database.</summary>
    public string? DatabaseName { get; internal init; }

    /// <summary>The thread pool's minimum is raised to this many threads; 0 leaves it alone.</summary>
    public int MinPoolThreads { get; private init; }

    /// <summary>How long a large write to an event stream may stall before its chunks are dropped.</summary>
    public TimeSpan UploadTimeout { get; private init; }

    /// <summary>Settings that were accepted but may be mistakes. A node logs them when it starts.</summary>
    public IReadOnlyList<string> Warnings { get; private init; } = [];

    /// <summary>Reads the settings.</summary>
    /// <param name="config">A configuration with a <c>harmony</c> section; defaults need not be in it.</param>
    /// <exception cref="ConfigurationProblemException">With every problem that was found.</exception>
    public static NodeSettings From(Config config) => From(config, null);

    /// <summary>Reads and checks the settings, with changes to the archive's before they are checked.</summary>
    internal static NodeSettings From(Config config, Func<ArchiveOptions, ArchiveOptions>? archive)
    {
        ArgumentNullException.ThrowIfNull(config);
        if (ConnectionStrings.IsInForce(config))
        {
            throw new ConfigurationProblemException(
                $"{ConnectionStrings.Path} is set, but these settings are for a node that holds the data, such as a "
                + "server. Remove it. An application passes it to WithHarmonyDb, or to ActorSystem.Create and "
                + "HarmonyDb.Connect.");
        }

        var reader = new SettingsReader(config.WithFallback(HarmonyConfig.Reference)) { ConfigureArchive = archive };
        SettingNames.Check(config, reader.Problems);
        NodeSettings settings = Read(reader);
        return reader.Problems.Count == 0
            ? settings
            : throw new ConfigurationProblemException([.. reader.Problems.Distinct()]);
    }

    /// <summary>Reads the settings, with stand-ins for those that the reader notes as problems.</summary>
    internal static NodeSettings Read(SettingsReader reader)
    {
        // A list or a section must not pass for no connection string.
        _ = reader.Text(ConnectionStrings.Path);
        string name = reader.Text("harmony.name");
        IReadOnlyList<MemberSettings> members = reader.Members("harmony.cluster.members");
        var discovery = DiscoverySettings.From(reader);
        if (discovery.IsOn)
        {
            (name, members) = discovery.NameByAddress(reader.Problems, name, members);
        }

        string[] clientUrls = reader.ClientUrls("harmony.server.client-urls");
        members =
        [
            .. members.Select(m => m.Name == name && m.ClientUrls.Count == 0 ? m with { ClientUrls = clientUrls } : m),
        ];
        MemberSettings self = CheckMembers(reader, name, members);
        long? segment = reader.BytesOrAuto("harmony.log.segment-bytes", 64 << 10, 1 << 30);
        long? retained = reader.BytesOrAuto("harmony.log.retain-bytes", 1 << 20, long.MaxValue);
        long? forFollowers = reader.BytesOrAuto("harmony.log.retain-for-followers-bytes", 1 << 20, long.MaxValue);
        var raft = RaftSettings.From(reader);
        var settings = new NodeSettings
        {
            Name = name,
            DataDirectory = ReadDataDirectory(reader),
            IsTemporary = reader.Switch("harmony.temporary"),
            ActorSystemName = ReadActorSystemName(reader),
            Members = members,
            Self = self,
            Discovery = discovery,
            BirthProbeInterval = reader.DurationOrAuto(
                "harmony.cluster.birth-probe-interval",
                50 * Millisecond,
                TimeSpan.FromSeconds(10),
                auto: Math.Min(5 * raft.HeartbeatInterval.TotalMilliseconds, 250) * Millisecond),
            Joins = reader.Switch("harmony.cluster.join"),
            ClusterId = ReadClusterId(reader),
            AutoUpgrade = reader.Switch("harmony.cluster.auto-upgrade"),
            SnapshotPinTimeout = reader.Duration(
                "harmony.snapshot.pin-timeout", TimeSpan.FromSeconds(10), TimeSpan.FromHours(24)),
            LeaseCheckpointInterval = reader.Duration(
                "harmony.leases.checkpoint-interval", TimeSpan.FromSeconds(1), TimeSpan.FromHours(24)),
            SessionsExpireAfter = reader.Duration(
                "harmony.sessions.expire-after", TimeSpan.FromSeconds(10), TimeSpan.FromDays(30)),
            Compaction = CompactionSettings.From(reader),
            HashCheck = HashCheckSettings.From(reader),
            Raft = raft,
            LogSegmentBytes = segment ?? 64 << 20,
            GrowsSegments = segment is null,
            LogRetainBytes = retained ?? (1L << 30),
            LogRetainForFollowersBytes = forFollowers ?? (4L << 30),
            AutoRetention = new AutoRetention(ForAll: retained is null, ForFollowers: forFollowers is null),
            LogStallThreshold = reader.DurationOrAuto(
                "harmony.log.stall-threshold",
                10 * Millisecond,
                TimeSpan.FromMinutes(10),
                auto: Math.Max(raft.ElectionTimeoutMaximum.TotalMilliseconds, 1000) * Millisecond),
            SlowOperationThreshold = reader.DurationOrOff(
                "harmony.slow-operation-threshold", Millisecond, TimeSpan.FromMinutes(10)),
            RejoinsWhenDamaged = reader.Switch("harmony.recovery.rejoin-when-damaged"),
            RecoveryQuorumTimeout = reader.Duration(
                "harmony.recovery.quorum-timeout", TimeSpan.FromSeconds(1), TimeSpan.FromHours(24)),
            RefetchInterval = reader.DurationOrOff(
                "harmony.recovery.refetch-interval", TimeSpan.FromSeconds(1), TimeSpan.FromDays(365)),
            Store = StoreSettings.From(reader),
            Limits = LimitSettings.From(reader),
            Watch = WatchSettings.From(reader),
            MaxMirrorBytes = reader.Bytes("harmony.mirror.max-bytes", 64 << 10, 64L << 30),
            Server = ServerSettings.From(reader, self),
            Peer = PeerSettings.From(reader, self, reader.Switch("harmony.server.insecure")),
            MinPoolThreads = reader.IsOff("harmony.min-pool-threads")
                ? 0
                : reader.Number("harmony.min-pool-threads", 1, 4096),
            UploadTimeout = reader.Duration(
                "harmony.streams.upload-timeout", TimeSpan.FromSeconds(1), TimeSpan.FromHours(1)),
            ResolveTimeout = reader.Duration("harmony.resolve-timeout", Millisecond, TimeSpan.FromHours(24)),
        };

        // A temporary database would add to the real one's backups and archive, and prune them.
        settings = settings.IsTemporary ? settings : settings with
        {
            Backup = BackupSettings.From(reader, settings.DataDirectory),
            Archive = ArchiveOptions.From(reader, settings),
        };
        settings.CheckTogether(reader.Problems);
        return settings with { Warnings = [.. reader.Warnings.Select(ConfigurationProblemException.Printable)] };
    }

    /// <summary>Whether a host can be reached from this machine alone.</summary>
    internal static bool IsLoopback(string host) =>
        host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out IPAddress? address) && IPAddress.IsLoopback(address));

    /// <summary>Whether this node may discard its files and rejoin, and knows which peers to contact.</summary>
    internal bool CanRejoin => RejoinsWhenDamaged && (Members.Count > 1 || Discovery.IsOn);

    /// <summary>The settings that the replica needs.</summary>
    internal ReplicaOptions ToReplicaOptions() => new(
        [.. Members.Select(m => new NodeIdentity(m.Name, m.RaftAddress, m.ClientUrls, default, 0, 0))],
        BirthProbeInterval,
        id => new RaftOptions
        {
            Id = id,
            HeartbeatInterval = Raft.HeartbeatInterval,
            ElectionTimeoutMinimum = Raft.ElectionTimeoutMinimum,
            ElectionTimeoutMaximum = Raft.ElectionTimeoutMaximum,
            MaximumAppendBytes = Raft.AppendBytesMaximum,
            MaximumEntryBytes = Limits.RequestBytesMaximum + LimitSettings.RequestOverheadBytes,
            MaximumInflightAppends = RaftSettings.MaxInflightAppends,
            MaximumInflightBytes = Raft.InflightBytesMaximum,
            MaximumTailBytes = Raft.TailBytesMaximum,
            MaximumUncommittedBytes = Raft.UncommittedBytesMaximum,
            MaximumUncommittedEntries = Raft.UncommittedEntriesMaximum,
            MaximumUnappliedEntries = Raft.UnappliedEntriesMaximum,
            PreVote = Raft.PreVote,
            CheckQuorum = Raft.CheckQuorum,
            LeaseReads = Raft.KeepsLeases,
            ThriftyReads = true,
            ClockDriftBound = Raft.ClockDriftPercent / 100.0,
            ConfigurationCodec = new ClusterConfigurationCodec(),
        })
    {
        RetainLogBytes = LogRetainBytes,
        RetainLogForFollowersBytes = LogRetainForFollowersBytes,
        AutoRetention = AutoRetention,
        AutoUpgrade = AutoUpgrade,
        Joins = Joins,
        Earlier = Earlier,
        HasArchive = Archive is not null,
        RestoresIfEmpty = Archive is { RestoreIfEmpty: true },
        PinnedClusterId = ClusterId,
        MayEvict = CanRejoin,
        Discovery = Discovery.IsOn
            ? new DiscoveryOptions(Discovery.ExpectedMembers, Discovery.ReplaceAfter)
            {
                Zone = Discovery.Zone,
                ReadyNeedsJoin = Discovery.ReadyNeedsJoin,
            }
            : null,
        SnapshotPinTimeout = SnapshotPinTimeout,
        RejoinTimeout = RecoveryQuorumTimeout,
        ReadsByLease = Raft.LeaseReads == LeaseReadMode.On,
        ReadLeases = Raft.ReadLeases,
    };

    // The names that Akka.NET accepts for an ActorSystem.
    [GeneratedRegex("^[a-zA-Z0-9][a-zA-Z0-9-_]*$")]
    private static partial Regex ActorSystemNamePattern();

    private static string ReadDataDirectory(SettingsReader reader)
    {
        if (reader.Text("harmony.data-dir").Length == 0 && !reader.Switch("harmony.temporary"))
        {
            reader.Problems.Add("harmony.data-dir is not set. Name the directory that keeps this node's data.");
        }

        return reader.FilePath("harmony.data-dir") is { Length: > 0 } directory ? Path.GetFullPath(directory) : "";
    }

    private static ulong ReadClusterId(SettingsReader reader)
    {
        string text = reader.Text("harmony.cluster.id");
        bool isId = ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            && id != 0;
        if (!isId && text.Length > 0)
        {
            reader.Problems.Add(
                $"harmony.cluster.id is \"{text}\"; it must be up to 16 hexadecimal digits and not 0, as the log and "
                + "\"harmony status --cluster\" print it. JSON output has the id in decimal.");
        }

        return id;
    }

    private static string ReadActorSystemName(SettingsReader reader)
    {
        string name = reader.Text("harmony.cluster.actor-system");
        if (!ActorSystemNamePattern().IsMatch(name))
        {
            reader.Problems.Add(
                $"harmony.cluster.actor-system is \"{name}\"; it must be letters, digits, '-' and '_', "
                + $"the first one a letter or digit.");
        }

        return name;
    }

    private static MemberSettings CheckMembers(
        SettingsReader reader, string name, IReadOnlyList<MemberSettings> members)
    {
        if (members.Count is 0 or > MaxListedMembers)
        {
            reader.Problems.Add(
                $"harmony.cluster.members lists {members.Count} members; it must list 1 to 7, this node among them.");
        }

        foreach (IGrouping<string, MemberSettings> twice in members.GroupBy(m => m.Name).Where(g => g.Count() > 1))
        {
            reader.Problems.Add($"harmony.cluster.members lists the name \"{twice.Key}\" more than once.");
        }

        foreach (IGrouping<string, MemberSettings> twice in
            members.GroupBy(m => m.RaftAddress, StringComparer.OrdinalIgnoreCase).Where(g => g.Count() > 1))
        {
            reader.Problems.Add($"harmony.cluster.members lists the raft-address \"{twice.Key}\" more than once.");
        }

        if (name.Length == 0)
        {
            reader.Problems.Add("harmony.name is not set. Name this node as harmony.cluster.members does.");
        }

        MemberSettings? self = members.FirstOrDefault(m => m.Name == name);
        if (self is null && name.Length > 0 && members.Count > 0)
        {
            reader.Problems.Add(
                $"harmony.name is \"{name}\", which is not among harmony.cluster.members "
                + $"({string.Join(", ", members.Select(m => m.Name))}). Use one of them, or add it.");
        }

        return self ?? new MemberSettings(name, "localhost:1", []);
    }

    private void CheckTogether(List<string> problems)
    {
        if (Raft.ElectionTimeoutMinimum < 3 * Raft.HeartbeatInterval)
        {
            problems.Add(
                "harmony.raft.election-timeout-min must be at least 3 times harmony.raft.heartbeat-interval, "
                + "or one late heartbeat starts an election.");
        }

        if (IsTemporary && (Joins || ClusterId != 0))
        {
            problems.Add(
                "harmony.temporary starts a new database, which harmony.cluster.id or harmony.cluster.join "
                + "(AllowBootstrap = false) forbids. Remove one of the settings.");
        }
        else if (Joins && !Discovery.IsOn && Members.Count < 2)
        {
            problems.Add(
                "harmony.cluster.join is on, but harmony.cluster.members lists no other member. "
                + "List at least one of the cluster that this node is to join. For a single local node, remove the "
                + "setting, or AllowBootstrap = false, which turns it on.");
        }

        if (Raft.ElectionTimeoutMaximum <= Raft.ElectionTimeoutMinimum)
        {
            problems.Add("harmony.raft.election-timeout-max must be larger than election-timeout-min, or split votes "
                + "repeat.");
        }

        if (Raft.LeaseReads == LeaseReadMode.On && !Raft.CheckQuorum)
        {
            problems.Add(
                "harmony.raft.lease-reads = on needs harmony.raft.check-quorum = on: "
                + "without it members vote against a leader whose lease still runs.");
        }

        if (Raft.ReadLeases?.Duration < 2 * Raft.HeartbeatInterval
            && !problems.Any(problem => problem.Contains("read-lease-duration", StringComparison.Ordinal)))
        {
            problems.Add("harmony.raft.read-lease-duration must be at least twice harmony.raft.heartbeat-interval, "
                + $"since each heartbeat renews the lease. Set it to {3 * Raft.HeartbeatInterval.TotalMilliseconds}ms, "
                + "or lower the interval.");
        }

        if (Raft.InflightBytesMaximum < Raft.AppendBytesMaximum)
        {
            problems.Add("harmony.raft.max-inflight-bytes must be at least harmony.raft.max-append-bytes, or no "
                + "append could be sent.");
        }

        if (LogSegmentBytes < Limits.RequestBytesMaximum + (64 << 10))
        {
            problems.Add("harmony.log.segment-bytes must hold harmony.limits.max-request-bytes and 64KiB more.");
        }
    }
}

/// <summary>A member of the configured list.</summary>
/// <param name="Name">Its name.</param>
/// <param name="RaftAddress"><c>host:port</c> of its remoting.</param>
/// <param name="ClientUrls">Where clients reach it.</param>
internal sealed record MemberSettings(string Name, string RaftAddress, IReadOnlyList<string> ClientUrls);
