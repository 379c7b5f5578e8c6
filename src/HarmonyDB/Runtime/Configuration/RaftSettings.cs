namespace HarmonyDB.Configuration;

/// <summary><c>harmony.raft</c>.</summary>
internal sealed record RaftSettings
{
    /// <summary>Most AppendEntries in flight to one follower.</summary>
    public const int MaxInflightAppends = 64;

    /// <summary>
    /// How long a leader waits for more entries, after a write of its own client, before it sends the commit index
    /// alone. That delays watches and serializable reads on followers, but not their writes or linearizable reads.
    /// </summary>
    public static readonly TimeSpan CommitNoticeDelay = TimeSpan.FromMilliseconds(1);

    /// <summary>Time between a leader's heartbeats.</summary>
    public required TimeSpan HeartbeatInterval { get; init; }

    /// <summary>Whether a follower commits its own forwarded writes.</summary>
    internal bool DelegatesCommits { get; init; }

    /// <summary>Whether the lone reads of connected applications are confirmed by a follower.</summary>
    internal bool WitnessedReads { get; init; }

    /// <summary>Shortest time without a leader after which a follower asks for votes.</summary>
    public required TimeSpan ElectionTimeoutMinimum { get; init; }

    /// <summary>Longest such time.</summary>
    public required TimeSpan ElectionTimeoutMaximum { get; init; }

    /// <summary>Most bytes of entries in one AppendEntries.</summary>
    public required int AppendBytesMaximum { get; init; }

    /// <summary>Most bytes in flight to one follower.</summary>
    public required long InflightBytesMaximum { get; init; }

    /// <summary>Most bytes of recent entries in memory.</summary>
    public required long TailBytesMaximum { get; init; }

    /// <summary>Most bytes of proposals without a quorum.</summary>
    public required long UncommittedBytesMaximum { get; init; }

    /// <summary>Most proposals without a quorum.</summary>
    public required int UncommittedEntriesMaximum { get; init; }

    /// <summary>Most committed log entries that a leader may not have applied yet and still accept writes.</summary>
    public required int UnappliedEntriesMaximum { get; init; }

    /// <summary>Whether a member asks for pre-votes before it campaigns.</summary>
    public required bool PreVote { get; init; }

    /// <summary>
    /// Whether a leader without a quorum steps down, and members ignore vote requests while they hear a leader.
    /// </summary>
    public required bool CheckQuorum { get; init; }

    /// <summary>Which linearizable reads are served under a lease.</summary>
    public required LeaseReadMode LeaseReads { get; init; }

    /// <summary>By how many percent of elapsed time a member's clock may be wrong.</summary>
    public required int ClockDriftPercent { get; init; }

    /// <summary>How old a write of another node may be that a local read misses.</summary>
    public TimeSpan MaxReadStaleness { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a lease of <see cref="LeaseReadMode.Everywhere"/> lasts.</summary>
    public TimeSpan ReadLeaseDuration { get; init; } = TimeSpan.FromMilliseconds(150);

    /// <summary>The read leases that this member wants; null for none.</summary>
    internal Raft.ReadLeaseTerms? ReadLeases => LeaseReads == LeaseReadMode.Everywhere
        ? new((int)ReadLeaseDuration.TotalMilliseconds, ClockDriftPercent)
        : null;

    /// <summary>Whether the members follow the rules of leases, so that a leader has one.</summary>
    internal bool KeepsLeases => LeaseReads != LeaseReadMode.Off && CheckQuorum;

    internal static RaftSettings From(SettingsReader reader)
    {
        TimeSpan minute = TimeSpan.FromMinutes(1);
        TimeSpan heartbeat = reader.Duration(
            "harmony.raft.heartbeat-interval", TimeSpan.FromMilliseconds(5), TimeSpan.FromSeconds(10));
        return new RaftSettings
        {
            HeartbeatInterval = heartbeat,
            ElectionTimeoutMinimum = reader.Duration(
                "harmony.raft.election-timeout-min", TimeSpan.FromMilliseconds(15), minute),
            ElectionTimeoutMaximum = reader.Duration(
                "harmony.raft.election-timeout-max", TimeSpan.FromMilliseconds(15), minute),
            AppendBytesMaximum = (int)reader.Bytes("harmony.raft.max-append-bytes", 4 << 10, 1 << 20),
            InflightBytesMaximum = reader.Bytes("harmony.raft.max-inflight-bytes", 64 << 10, 1 << 30),
            TailBytesMaximum = reader.Memory("harmony.raft.max-tail-bytes", 1 << 20, 4L << 30, 8 << 20, 1 / 16.0),
            UncommittedBytesMaximum = reader.Bytes("harmony.raft.max-uncommitted-bytes", 1 << 20, 4L << 30),
            UncommittedEntriesMaximum = reader.Number("harmony.raft.max-uncommitted-entries", 16, 10_000_000),
            UnappliedEntriesMaximum = reader.Number("harmony.raft.max-unapplied-entries", 16, 10_000_000),
            PreVote = reader.Switch("harmony.raft.pre-vote"),
            CheckQuorum = reader.Switch("harmony.raft.check-quorum"),
            LeaseReads = ReadLeaseReads(reader),
            ReadLeaseDuration = reader.DurationOrAuto(
                "harmony.raft.read-lease-duration",
                TimeSpan.FromMilliseconds(10),
                TimeSpan.FromSeconds(3),
                auto: 3 * heartbeat),
            DelegatesCommits = reader.Switch("harmony.raft.delegate-commits"),
            WitnessedReads = reader.Switch("harmony.raft.witnessed-reads"),
            ClockDriftPercent = reader.Number("harmony.raft.max-clock-drift-percent", 1, 90),
            MaxReadStaleness = reader.Duration(
                "harmony.raft.max-read-staleness", TimeSpan.FromMilliseconds(20), TimeSpan.FromHours(1)),
        };
    }

    private static LeaseReadMode ReadLeaseReads(SettingsReader reader)
    {
        const string Path = "harmony.raft.lease-reads";
        string text = reader.Text(Path);
        switch (SettingValues.ParseSwitch(text))
        {
            case true:
                return LeaseReadMode.On;
            case null when text == "on-request":
                return LeaseReadMode.OnRequest;
            case null when text == "everywhere":
                return LeaseReadMode.Everywhere;
            case false:
                return LeaseReadMode.Off;
            default:
                reader.Problems.Add($"{Path} is \"{text}\"; it must be off, on-request, on or everywhere.");
                return LeaseReadMode.Off;
        }
    }
}
