using System.Diagnostics.Metrics;
using System.Text.Json;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>
/// A node's state as observable instruments, which cost nothing until they are read. Each has the node's name as a tag.
/// </summary>
/// <remarks>Thread-safe. It reports nothing after it is disposed.</remarks>
internal sealed class NodeGauges : IDisposable
{
    private readonly Meter _meter;
    private readonly IReadOnlyList<KeyValuePair<string, object?>> _tags;
    private long _leaderChanges;

    /// <summary>Creates the instruments of a node.</summary>
    /// <param name="name">The node's name.</param>
    /// <param name="view">Its replica's view.</param>
    /// <param name="files">Its store; null while none is open.</param>
    /// <param name="failedWrites">How many of its writes have failed.</param>
    /// <param name="metrics">Has the database's tag.</param>
    public NodeGauges(
        string name, Func<ReplicaView> view, Func<NodeFiles?> files, Func<long> failedWrites, NodeMetrics metrics)
    {
        _tags = metrics.Tags;
        _meter = new Meter(NodeMetrics.MeterName, null, [new KeyValuePair<string, object?>("node", name)]);
        Gauge("harmonydb.raft.is_leader", () => view().IsLeader ? 1 : 0, null, "1 while this node leads.");
        Gauge(
            "harmonydb.raft.has_leader", () => view().Leader.IsNone ? 0 : 1, null, "1 while this node knows a leader.");
        Gauge("harmonydb.raft.term", () => (long)view().Term.Value, null, "The term of this node.");
        _meter.CreateObservableCounter(
            "harmonydb.raft.leader.changes",
            () => new Measurement<long>(Interlocked.Read(ref _leaderChanges), _tags),
            "{change}",
            "Leader changes seen by this node.");
        Gauge(
            "harmonydb.raft.proposals.committed",
            () => (long)view().Commit.Value,
            null,
            "Index of the last log entry known to be committed.");
        Gauge(
            "harmonydb.raft.proposals.applied",
            () => (long)view().Applied.Value,
            null,
            "Index of the last log entry applied.");
        Gauge(
            "harmonydb.raft.proposals.pending", () => Pending(view()), "{entry}",
            "Log entries of this node that are not known to be committed.");
        _meter.CreateObservableCounter(
            "harmonydb.raft.proposals.failed",
            () => new Measurement<long>(failedWrites(), _tags),
            "{write}",
            "Writes that were rejected by the leader, timed out, were canceled, or have an unknown outcome.");
        Gauge(
            "harmonydb.cluster.version", () => files()?.Keyspace.ClusterVersion ?? 0, null, "The cluster version.");
        Gauge(
            "harmonydb.cluster.members.down",
            () => view().Progress.Count(member => member.IsDown),
            "{member}",
            "Members that the leader reports as down.");
        Gauge(
            "harmonydb.revision",
            () => files()?.Keyspace.Revision ?? 0,
            null,
            "The revision that this node has applied.");
        Gauge("harmonydb.store.size", () => Store(files(), s => s.FileBytes), "By", "Length of the store's file.");
        Gauge(
            "harmonydb.store.size.in_use", () => Store(files(), s => (s.PageCount - s.FreePageCount) * s.PageSizeBytes),
            "By", "The part of the store's file that holds live pages.");
        _meter.CreateObservableGauge(
            "harmonydb.store.held",
            () => HeldBytes(files()),
            "By",
            "Deleted events that the store keeps until a projection has handled them.");
        _meter.CreateObservableGauge(
            "harmonydb.disk.free", () => FreeBytes(files()), "By", "Free space of the volume, without the reserve.");
        Gauge(
            "harmonydb.alarm.nospace",
            () => view().IsDiskFull || HasAlarm(files(), AlarmKind.NoSpace) ? 1 : 0,
            null,
            "1 while a member has a NOSPACE alarm, or this node's disk is full.");
        Gauge(
            "harmonydb.alarm.corrupt",
            () => HasAlarm(files(), AlarmKind.Corrupt) ? 1 : 0,
            null,
            "1 while a member has a CORRUPT alarm.");
    }

    /// <summary>The replica's view has changed.</summary>
    public void Changed(ReplicaView before, ReplicaView now)
    {
        if (now.Leader != before.Leader && !now.Leader.IsNone)
        {
            Interlocked.Increment(ref _leaderChanges);
        }
    }

    /// <summary>Reports the store's quota. Without one there is no series, so no alert divides by zero.</summary>
    public void ReportQuota(long bytes)
    {
        if (bytes > 0)
        {
            Gauge("harmonydb.store.quota", () => bytes, "By", "The size of the store's file that raises NOSPACE.");
        }
    }

    /// <summary>Reports the scrub. A store that is not scrubbed has no age.</summary>
    public void ReportScrub(TimeSpan interval, Func<long?> ageSeconds)
    {
        Gauge("harmonydb.store.scrub.interval", () => (long)interval.TotalSeconds, "s", "The time between scrubs.");
        _meter.CreateObservableGauge(
            "harmonydb.store.scrub.age",
            IEnumerable<Measurement<long>> () => ageSeconds() is { } age ? [new(age, _tags)] : [],
            "s",
            "Time since every page of the store was last verified on the disk.");
    }

    /// <summary>Reports whether the store is damaged.</summary>
    public void ReportDamage(Func<bool> isDamaged) =>
        Gauge("harmonydb.store.damaged", () => isDamaged() ? 1 : 0, null, "1 while this node's store awaits a repair.");

    /// <summary>Reports what the mirrors of applications cost this member.</summary>
    public void ReportFeeds(MirrorFeeds feeds)
    {
        Gauge("harmonydb.mirror.feeds", () => feeds.Count, "{feed}", "Mirrors that this member feeds.");
        _meter.CreateObservableCounter(
            "harmonydb.mirror.sent",
            () => new Measurement<long>(feeds.SentBytes, _tags),
            "By",
            "Bytes of loads and changes that this member has sent to mirrors.");
    }

    /// <summary>Reports this member's read lease.</summary>
    public void ReportReadLeases(Func<ReplicaView> view, LeaseReads reads)
    {
        Gauge("harmonydb.read_lease.held", () => reads.IsHolder ? 1 : 0, null, "1 while this node holds a read lease.");
        _meter.CreateObservableCounter(
            "harmonydb.read_lease.reads",
            () => Enum.GetValues<LeaseVerdict>().Select(verdict => new Measurement<long>(
                reads.CountOf(verdict),
                _tags.Append(new("outcome", JsonNamingPolicy.SnakeCaseLower.ConvertName($"{verdict}"))))),
            "{read}",
            "Linearizable reads that were local, and fallbacks by their cause.");
        _meter.CreateObservableCounter(
            "harmonydb.read_lease.commit_delay",
            () => view().Progress.Where(member => member.MemberId == view().Identity.MemberId)
                .Select(own => new Measurement<double>(own.ReadLease?.CommitDelay.TotalSeconds ?? 0, _tags)),
            "s",
            "Time that commits have waited for this node under the current leader.");
    }

    /// <inheritdoc/>
    public void Dispose() => _meter.Dispose();

    private void Gauge(string name, Func<long> read, string? unit, string description) =>
        _meter.CreateObservableGauge(name, () => new Measurement<long>(read(), _tags), unit, description);

    // Closed files have no series, since 0 would mean a full disk.
    private IEnumerable<Measurement<long>> FreeBytes(NodeFiles? files) =>
        files is null ? [] : [new Measurement<long>(files.MeasureFreeBytes(), _tags)];

    private IEnumerable<Measurement<long>> HeldBytes(NodeFiles? files)
    {
        try
        {
            using ReadTransaction? read = files?.BeginRead();
            return
            [
                .. from record in read is null ? [] : HoldRecord.All(read)
                   group record.Totals.Bytes by (record.Totals.Name, record.Totals.Version) into held
                   select new Measurement<long>(
                       held.Sum(), [.. _tags, new("projection", held.Key.Name), new("version", held.Key.Version)]),
            ];
        }
        catch (Exception e) when (e is ObjectDisposedException or HarmonyException or IOException)
        {
            // The node has stopped, or its store is damaged. Other gauges show that.
            return [];
        }
    }

    private static bool HasAlarm(NodeFiles? files, AlarmKind kind) =>
        files is not null && files.Keyspace.Alarms.All.Any(alarm => alarm.Kind == kind);

    private static long Pending(ReplicaView view) =>
        (long)(view.LastIndex.Value - Math.Min(view.LastIndex.Value, view.Commit.Value));

    private static long Store(NodeFiles? files, Func<StoreStatistics, long> read)
    {
        try
        {
            return files is null ? 0 : read(files.ReadStatistics());
        }
        catch (ObjectDisposedException)
        {
            // The node stopped during the observation, so its file is closed.
            return 0;
        }
    }
}
