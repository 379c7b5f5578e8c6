using HarmonyDB.Configuration;

namespace HarmonyDB.Housekeeping;

/// <summary>
/// Decides the revision to compact to, as etcd's auto-compaction does. By time: once per retention period, or every
/// hour if that is shorter, to the revision of one period ago. By revision: every five minutes, keeping the configured
/// number of revisions. Every node records the times, so that a new leader has them; only a leader proposes. Pure.
/// </summary>
internal sealed class AutoCompaction
{
    private const int SamplesPerInterval = 10;
    private static readonly TimeSpan PeriodicIntervalMaximum = TimeSpan.FromHours(1);
    private static readonly TimeSpan RevisionInterval = TimeSpan.FromMinutes(5);

    private readonly CompactionSettings _settings;
    private readonly TimeSpan _interval;
    private readonly Timeline _revisions;
    private TimeSpan? _proposedAt;

    /// <summary>Starts with no samples.</summary>
    /// <param name="settings">What is kept.</param>
    public AutoCompaction(CompactionSettings settings)
    {
        _settings = settings;
        _interval = settings.Mode == CompactionMode.Revision ? RevisionInterval
            : settings.Retention < PeriodicIntervalMaximum ? settings.Retention
            : PeriodicIntervalMaximum;
        _revisions = new Timeline(settings.Retention, _interval / SamplesPerInterval);
    }

    /// <summary>Whether it ever compacts.</summary>
    public bool IsOn => _settings.Mode != CompactionMode.Off;

    /// <summary>Records the newest revision. Every node calls it periodically.</summary>
    public void Observe(TimeSpan now, long revision)
    {
        if (_settings.Mode == CompactionMode.Periodic)
        {
            _revisions.Observe(now, revision);
        }

        _proposedAt ??= now;
    }

    /// <summary>The revision to compact to; null when there is nothing to do.</summary>
    /// <param name="now">The time.</param>
    /// <param name="revision">The newest revision.</param>
    /// <param name="compactedRevision">The newest revision that a compaction was requested for.</param>
    public long? Due(TimeSpan now, long revision, long compactedRevision)
    {
        // Queried every time, so that old samples are dropped.
        long? target = _settings.Mode switch
        {
            CompactionMode.Periodic => _revisions.SpanAgo(now),
            CompactionMode.Revision => revision - _settings.RetentionRevisions,
            _ => null,
        };
        return target > compactedRevision && now - _proposedAt >= _interval ? target : null;
    }

    /// <summary>
    /// Records a proposed compaction. The compacted revision shows whether it took effect; if not, it is due again
    /// after the next interval.
    /// </summary>
    public void Proposed(TimeSpan now) => _proposedAt = now;
}
