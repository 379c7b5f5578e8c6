namespace HarmonyDB.Server.Metrics;

/// <summary>Repeats a node's series under the names and labels that etcd's dashboards and alert rules read.</summary>
internal static class EtcdMetrics
{
    private static readonly Alias[] Aliases =
    [
        new("etcd_server_has_leader", "harmonydb.raft.has_leader"),
        new("etcd_server_is_leader", "harmonydb.raft.is_leader"),
        new("etcd_server_leader_changes_seen_total", "harmonydb.raft.leader.changes"),
        new("etcd_server_proposals_committed_total", "harmonydb.raft.proposals.committed"),
        new("etcd_server_proposals_applied_total", "harmonydb.raft.proposals.applied"),
        new("etcd_server_proposals_pending", "harmonydb.raft.proposals.pending"),
        new("etcd_server_proposals_failed_total", "harmonydb.raft.proposals.failed"),
        new("etcd_server_quota_backend_bytes", "harmonydb.store.quota"),
        new("etcd_debugging_mvcc_current_revision", "harmonydb.revision"),
        new("etcd_mvcc_db_total_size_in_bytes", "harmonydb.store.size"),
        new("etcd_mvcc_db_total_size_in_use_in_bytes", "harmonydb.store.size.in_use"),
        new("etcd_disk_wal_fsync_duration_seconds", "harmonydb.log.flush.duration"),
        new("etcd_disk_backend_commit_duration_seconds", "harmonydb.store.flush.duration"),
        new("etcd_network_peer_round_trip_time_seconds", "harmonydb.peer.round_trip", "To"),
        new("etcd_network_peer_sent_failures_total", "harmonydb.peer.failures", "To"),
        new("etcd_network_peer_sent_bytes_total", "harmonydb.peer.sent", "To"),
        new("etcd_network_peer_received_bytes_total", "harmonydb.peer.received", "From"),
    ];

    /// <param name="text">The page.</param>
    /// <param name="all">The series of the process, which may run several nodes.</param>
    /// <param name="node">The name of the node that is meant.</param>
    /// <param name="database">The name of its database; null for the unnamed one.</param>
    public static void Write(PrometheusText text, IEnumerable<MeterSeries> all, string? node, string? database)
    {
        // A series without one of these tags belongs to the whole process, unless the node has one of its own.
        ILookup<string, MeterSeries> own = all
            .Where(series => (series.Tag("node") ?? node) == node && (series.Tag("database") ?? database) == database)
            .OrderBy(series => series.Tag("database") is null)
            .ToLookup(series => series.Instrument.Name);
        foreach ((string name, string instrument, string? peerLabel) in Aliases)
        {
            MeterSeries[] found = [.. own[instrument].DistinctBy(series => series.Tag("peer"))];
            if (found is [var first, ..])
            {
                string type = name.EndsWith("_total", StringComparison.Ordinal) ? PrometheusText.Counter : first.Type;
                text.Family(name, type, first.Instrument.Description);
            }

            foreach (MeterSeries series in found)
            {
                string labels = peerLabel is null ? "" : PrometheusText.WithLabel("", peerLabel, series.Tag("peer"));
                series.Write(text, name, labels);
            }
        }
    }

    private sealed record Alias(string Name, string Instrument, string? PeerLabel = null);
}
