namespace HarmonyDB.Raft;

/// <summary>
/// The settings of a <see cref="RaftNode"/>. Members may differ in all of them except what their election timeouts
/// promise each other. How timeouts relate to the network is in the Raft paper, section 5.6; bounds on memory have no
/// counterpart in the paper.
/// </summary>
public sealed record RaftOptions
{
    /// <summary>This member. Never <see cref="MemberId.None"/>.</summary>
    public required MemberId Id { get; init; }

    /// <summary>
    /// How often a leader proves that it is alive. Must be well below <see cref="ElectionTimeoutMinimum"/>.
    /// </summary>
    public TimeSpan HeartbeatInterval { get; init; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The shortest silence after which a follower campaigns. Too short a value deposes healthy leaders.
    /// </summary>
    public TimeSpan ElectionTimeoutMinimum { get; init; } = TimeSpan.FromMilliseconds(400);

    /// <summary>
    /// The longest such silence. Each timeout is drawn at random between the two, so that votes split rarely (Raft
    /// paper, section 5.2).
    /// </summary>
    public TimeSpan ElectionTimeoutMaximum { get; init; } = TimeSpan.FromMilliseconds(600);

    /// <summary>
    /// Whether a member requests pre-votes before it campaigns (Raft dissertation, section 9.6), so that one returning
    /// from a partition does not depose a healthy leader. May differ between members. Voters reject pre-votes in favour
    /// of a live leader only with <see cref="CheckQuorum"/>.
    /// </summary>
    public bool PreVote { get; init; } = true;

    /// <summary>
    /// Whether a leader steps down after <see cref="ElectionTimeoutMaximum"/> without a quorum, and a member that heard
    /// its leader within <see cref="ElectionTimeoutMinimum"/> ignores vote requests (Raft dissertation, sections 6.2
    /// and 4.2.3). Should be the same on all members.
    /// </summary>
    public bool CheckQuorum { get; init; } = true;

    /// <summary>
    /// Whether a leader serves reads under its lease, without asking a quorum (Raft dissertation, section 6.4.1).
    /// Linearizability then needs all clocks to stay within <see cref="ClockDriftBound"/>; a suspended machine can
    /// cause stale reads. Must be the same on all members, as must <see cref="ElectionTimeoutMinimum"/>. Needs
    /// <see cref="CheckQuorum"/>, and a host that calls <see cref="RaftNode.SetTime"/> before each message.
    /// </summary>
    public bool LeaseReads { get; init; }

    /// <summary>
    /// Whether a leader confirms reads with only the members that formed the last quorum, which saves the messages to
    /// the rest. If one of them stops responding, reads wait once for the next heartbeat, which goes to all members.
    /// Safety does not depend on it, and members with and without it work together. Off by default.
    /// </summary>
    public bool ThriftyReads { get; init; }

    /// <summary>
    /// The fraction of elapsed time by which any member's monotonic clock may drift, from 0 to below 1. Used only with
    /// <see cref="LeaseReads"/>.
    /// </summary>
    public double ClockDriftBound { get; init; } = 0.05;

    /// <summary>
    /// How long a lease lasts from the moment its heartbeats were sent. It is the shortest time for which a quorum
    /// withholds its votes, assuming that the followers' clocks run fast and the leader's runs slow.
    /// </summary>
    public TimeSpan LeaseDuration => ElectionTimeoutMinimum * ((1 - ClockDriftBound) / (1 + ClockDriftBound));

    /// <summary>The most bytes of entries in one AppendEntries; a single larger entry travels alone.</summary>
    public int MaximumAppendBytes { get; init; } = 256 * 1024;

    /// <summary>The largest payload that may be proposed.</summary>
    public int MaximumEntryBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The most AppendEntries with entries that may be unacknowledged by one peer.</summary>
    public int MaximumInflightAppends { get; init; } = 32;

    /// <summary>
    /// The most bytes of entries that may be unacknowledged by one peer; a single larger entry travels alone.
    /// </summary>
    public long MaximumInflightBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>
    /// The most bytes of durable entries kept in memory; older ones are read back from the log when they are needed.
    /// </summary>
    public long MaximumTailBytes { get; init; } = 16 * 1024 * 1024;

    /// <summary>
    /// The maximum uncommitted bytes on a leader. Proposals beyond it are rejected, so that a partitioned leader does
    /// not fill memory and disk (R59).
    /// </summary>
    public long MaximumUncommittedBytes { get; init; } = 64 * 1024 * 1024;

    /// <summary>
    /// The most entries a leader holds that are not yet committed; like <see cref="MaximumUncommittedBytes"/>, for many
    /// small ones.
    /// </summary>
    public int MaximumUncommittedEntries { get; init; } = 65_536;

    /// <summary>
    /// The maximum committed but unapplied entries on a leader. Commands beyond it are rejected, since they would only
    /// wait longer. If too low, a short stall is reported as an overload.
    /// </summary>
    public int MaximumUnappliedEntries { get; init; } = 5_000;

    /// <summary>
    /// The most bytes of committed entries handed out in one <see cref="Ready"/>; a single larger entry comes alone.
    /// </summary>
    public long MaximumCommittedBytesPerReady { get; init; } = 1024 * 1024;

    /// <summary>
    /// The most bytes of entries handed out and not yet reported as applied; this is the backpressure of a slow state
    /// machine.
    /// </summary>
    public long MaximumApplyingBytes { get; init; } = 4 * 1024 * 1024;

    /// <summary>The most reads that may wait for a read index at once.</summary>
    public int MaximumPendingReads { get; init; } = 4096;

    /// <summary>
    /// The maximum lag, in entries, of a learner to be promoted (Raft dissertation, section 4.2.1) or of a named target
    /// of a leadership transfer. If too high, commits may stall after the change until the member catches up. If too
    /// low, the change is rejected under load.
    /// </summary>
    public long MaximumPromotionLagEntries { get; init; } = 64;

    /// <summary>Reads configurations out of log entries.</summary>
    public required IConfigurationCodec ConfigurationCodec { get; init; }

    /// <summary>Checks that the settings can work together.</summary>
    /// <exception cref="ArgumentException">They cannot; the message names the setting.</exception>
    public void Validate()
    {
        Require(!Id.IsNone, "Id must name a member.");
        Require(ConfigurationCodec is not null, "ConfigurationCodec is missing.");
        Require(HeartbeatInterval > TimeSpan.Zero, "HeartbeatInterval must be positive.");
        Require(
            ElectionTimeoutMinimum >= 2 * HeartbeatInterval,
            "ElectionTimeoutMinimum must be at least twice HeartbeatInterval.");
        Require(
            ElectionTimeoutMaximum > ElectionTimeoutMinimum,
            "ElectionTimeoutMaximum must exceed ElectionTimeoutMinimum.");
        // Without check-quorum the members do not withhold their votes, so a lease would guarantee nothing (R23).
        Require(CheckQuorum || !LeaseReads, "LeaseReads needs CheckQuorum.");
        Require(ClockDriftBound is >= 0 and < 1, "ClockDriftBound must be at least 0 and below 1.");
        Require(MaximumAppendBytes > 0, "MaximumAppendBytes must be positive.");
        Require(MaximumEntryBytes > 0, "MaximumEntryBytes must be positive.");
        Require(MaximumInflightAppends > 0, "MaximumInflightAppends must be positive.");
        Require(
            MaximumInflightBytes >= MaximumAppendBytes, "MaximumInflightBytes must be at least MaximumAppendBytes.");
        Require(MaximumTailBytes > 0, "MaximumTailBytes must be positive.");
        Require(MaximumUncommittedBytes > 0, "MaximumUncommittedBytes must be positive.");
        Require(MaximumUncommittedEntries > 0, "MaximumUncommittedEntries must be positive.");
        Require(MaximumUnappliedEntries > 0, "MaximumUnappliedEntries must be positive.");
        Require(MaximumCommittedBytesPerReady > 0, "MaximumCommittedBytesPerReady must be positive.");
        Require(MaximumApplyingBytes > 0, "MaximumApplyingBytes must be positive.");
        Require(MaximumPromotionLagEntries >= 0, "MaximumPromotionLagEntries must not be negative.");
        Require(MaximumPendingReads > 0, "MaximumPendingReads must be positive.");
    }

    /// <summary>An election timeout at random between its bounds.</summary>
    internal TimeSpan DrawElectionTimeout(IRandomSource random)
    {
        var span = (ulong)(ElectionTimeoutMaximum - ElectionTimeoutMinimum).Ticks;
        return ElectionTimeoutMinimum + TimeSpan.FromTicks((long)(random.NextUInt64() % span));
    }

    private static void Require(bool condition, string message)
    {
        if (!condition)
        {
            throw new ArgumentException(message);
        }
    }
}
