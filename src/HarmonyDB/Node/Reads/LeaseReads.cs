using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>
/// Decides whether a read may skip the ReadIndex request because of the leader lease or a read lease. It also tracks
/// whether callers use those leases.
/// </summary>
/// <remarks>
/// Thread-safe. A read takes the replica's view first, and then reads the clocks. A member publishes its view before it
/// sends any message. So while the lease is valid, the view includes every entry that can have been committed.
/// </remarks>
internal sealed class LeaseReads(LocalNode node) : ILeaseReaders
{
    private static readonly TimeSpan UsePeriod = TimeSpan.FromSeconds(10);

    // Readers on all CPUs share the time of the last use, so it is written rarely.
    private static readonly TimeSpan Resolution = TimeSpan.FromSeconds(1);

    private static readonly LeaseVerdict[] Fallbacks = Enum.GetValues<LeaseVerdict>()[1..];

    private readonly LeaseReadMode _mode = node.Settings.Raft.LeaseReads;
    private readonly TimeOfDayCheck _timeOfDay = new();
    private readonly StripedCounts _counts = new();
    private long _leaderLeaseUsedUntil;
    private long _readLeaseUsedUntil;
    private volatile bool _isLeaving;

    /// <summary>The source of the time of day.</summary>
    public TimeProvider Time { get; set; } = TimeProvider.System;

    /// <summary>Whether the member has a read lease now.</summary>
    public bool IsHolder => node.Clock() < node.View.ReadLease?.Lease.Until;

    /// <inheritdoc/>
    public (long Local, long Fallbacks) Counts =>
        _mode == LeaseReadMode.Everywhere ? (CountOf(LeaseVerdict.Local), Fallbacks.Sum(CountOf)) : default;

    public long CountOf(LeaseVerdict verdict) => _counts.Sum((int)verdict);

    /// <summary>Counts a read, once.</summary>
    public void Count(LeaseVerdict verdict)
    {
        if (_mode == LeaseReadMode.Everywhere)
        {
            _counts.Increment((int)verdict);
        }
    }

    /// <summary>
    /// Whether reads rely on the leader lease: by the settings all do, or a caller has recently asked this leader for
    /// such a read.
    /// </summary>
    public bool AreInUse(TimeSpan now) =>
        _mode == LeaseReadMode.On || now.Ticks < Volatile.Read(ref _leaderLeaseUsedUntil);

    /// <inheritdoc/>
    public bool WantReadLease(TimeSpan now) => now.Ticks < Volatile.Read(ref _readLeaseUsedUntil) && !_isLeaving;

    /// <inheritdoc/>
    public bool IsBefore(TimeSpan? end) => end is { } time && _timeOfDay.IsBefore(time, Time.GetUtcNow());

    /// <summary>
    /// Records a reading of the clocks for the <see cref="TimeOfDayCheck"/>. Call it on Raft's thread, before a view is
    /// published to readers.
    /// </summary>
    public void Publishing(ReplicaView view) => _timeOfDay.Observe(
        Time.GetUtcNow(),
        node.Clock(),
        node.Settings.Raft.ElectionTimeoutMinimum + (view.Configuration?.ReadLeases?.Duration ?? TimeSpan.Zero));

    /// <summary>Stops asking for read leases, and waits until no commit can wait for this member.</summary>
    public Task LeaveAsync()
    {
        _isLeaving = true;
        return node.View.Configuration is { ReadLeases: { } terms, Members.Count: > 1 }
            ? Task.Delay(terms.Wait + node.Settings.Raft.HeartbeatInterval)
            : Task.CompletedTask;
    }

    /// <summary>
    /// Decides whether a lease makes a read of the local store linearizable if it begins now. Returns null for a read
    /// that may not use a lease.
    /// </summary>
    public LeaseVerdict? Judge(ReadConsistency consistency, in ReadScope read)
    {
        // Health checks and other background work neither trust clocks nor make a member a holder.
        ReplicaView view = node.View;
        bool wantsLeaderLease = consistency == ReadConsistency.Lease || _mode == LeaseReadMode.On;
        if (_mode == LeaseReadMode.Everywhere && (!wantsLeaderLease || view.Configuration?.ReadLeases is not null))
        {
            bool needsQuorum = read.Extent == ReadExtent.Quorum || (BackgroundWork.IsCurrent && !wantsLeaderLease);
            return needsQuorum ? null : JudgeByReadLease(view.ReadLease, read);
        }

        return wantsLeaderLease && view.IsLeader && HasLeaderLease(view) ? LeaseVerdict.Local : null;
    }

    // Returns whether it is the first use.
    private static bool NoteUse(ref long usedUntil, TimeSpan now) =>
        (now + UsePeriod).Ticks - Volatile.Read(ref usedUntil) > Resolution.Ticks
        && Interlocked.Exchange(ref usedUntil, (now + UsePeriod).Ticks) == 0;

    private LeaseVerdict JudgeByReadLease(ReadLeaseView? lease, in ReadScope read)
    {
        (bool runsByTimeOfDay, TimeSpan now) = (IsBefore(lease?.Lease.Until), node.Clock());
        NoteUse(ref _readLeaseUsedUntil, now);
        if (node.Incarnation is not { Serving.Mode: ServingMode.Current, OpenFiles: { } files })
        {
            return LeaseVerdict.Behind;
        }

        LeaseVerdict verdict = lease?.Judge(read, files.Keyspace.AppliedIndex, now) ?? LeaseVerdict.NoLease;
        return verdict == LeaseVerdict.Local && !runsByTimeOfDay ? LeaseVerdict.Clock : verdict;
    }

    // That needs all commits applied too (Raft dissertation, section 6.4.1).
    private bool HasLeaderLease(ReplicaView view)
    {
        (bool runsByTimeOfDay, TimeSpan now) = (IsBefore(view.LeaseUntil), node.Clock());
        if (node.Settings.Raft.KeepsLeases && NoteUse(ref _leaderLeaseUsedUntil, now)
            && node.Settings.Raft.DelegatesCommits && view.Configuration is { Members.Count: > 1 })
        {
            node.Log.LeaseReadsPauseDelegation(UsePeriod.TotalSeconds);
        }

        return now < view.LeaseUntil && runsByTimeOfDay && node.Incarnation.OpenFiles is { } files
            && files.Keyspace.AppliedIndex >= view.Commit.Value;
    }
}
