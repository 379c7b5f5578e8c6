using System.Diagnostics.Metrics;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>
/// Runs a member's share of the archive's work until the node stops, and reports its health. Each job has a loop of its
/// own, so restore points continue while the archive hangs, and the log while a base is uploaded.
/// </summary>
internal sealed class NodeArchive
{
    /// <summary>How often the loops look for work.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan PointInterval = TimeSpan.FromMilliseconds(900);
    private static readonly TimeSpan IdlePointInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PruneInterval = TimeSpan.FromHours(6);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource _flushed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string?[] _failures = new string?[Enum.GetValues<Job>().Length];
    private readonly LocalNode _node;
    private readonly ArchiveSource _source;
    private readonly TimelineKeeper _timelines;
    private readonly LogUploader _log;
    private readonly BaseUploader _bases;
    private readonly AutomaticRestore _restore;
    private volatile AppliedState? _state;
    private volatile bool _isStalled;
    private volatile bool _isStopping;
    private TimeSpan _advancedAt;
    private TimeSpan _pointAt;
    private TimeSpan _nextPrune;
    private TimeSpan _nextWarning;

    public NodeArchive(ArchiveSource source)
    {
        (_source, _node) = (source, source.Node);
        _timelines = new TimelineKeeper(source);
        _log = new LogUploader(source, _timelines);
        _bases = new BaseUploader(source);
        _restore = new AutomaticRestore(source);
        _nextPrune = 10 * source.SurveyInterval;
        Hold = new LogHold(0, source.Options.MaxBacklogBytes);
    }

    private enum Job
    {
        Restore,
        Points,
        Log,
        Bases,
        Audit,
        Pruning,
    }

    /// <summary>The part of the log that is kept for the archive; null for none.</summary>
    public LogHold? Hold { get; private set; }

    /// <summary>The number of this cluster's timeline; null if it has none.</summary>
    public int? Timeline => _timelines.Timeline?.Number;

    /// <summary>What can be restored from that timeline; null if nothing, or if that is not known yet.</summary>
    public ArchiveRange? Restorable => _bases.Oldest is { } first && BasedProgress is { Point: { } last } progress
        && first.TimelineId == progress.TimelineId
        ? new ArchiveRange(first.Point.At, last.At, first.Point.Index, progress.Through)
        : null;

    /// <summary>What is wrong, with the remedy; null if nothing.</summary>
    public string? Problem => _restore.Activity ?? Fault
        ?? (Restorable is null ? "No base of the archive is known yet, so nothing can be restored." : null);

    private ArchiveProgress? BasedProgress => _state is { Record.HasBase: true } state ? state.Progress : null;

    private string? Fault =>
        _node.Incarnation.IsServing && _node.View.Configuration is { Version: < ClusterVersion.V4 }
            ? "The archive needs cluster version 4. Upgrade all members, then run: harmony upgrade finalize."
            : _timelines.Problem ?? _failures.FirstOrDefault(failure => failure is not null) ?? Lag;

    private string? Lag => _state is { Progress.Point: { } uploaded } state
        && (_isStalled || state.Record.Point.At - uploaded.At > IdlePointInterval + _source.Patience)
            ? $"The archive lags: it ends at {ArchiveRange.Format(uploaded.At)}. See the leader's health."
            : null;

    /// <summary>Adds the archive to a node's health. It never takes a node that serves out of service.</summary>
    public Readiness Judge(ReplicaView view)
    {
        Readiness node = view.Readiness;
        if (view.AwaitsArchive)
        {
            string text = _restore.Activity ?? $"All data directories are empty. {Fault ?? "Reading the archive."}";
            return node with { IfNotReadable = new(HealthLevel.Unhealthy, text), KnowsDatabase = true };
        }

        return node.IfReadable.Level != HealthLevel.Unhealthy && Problem is { } problem
            ? node with { IfReadable = new(HealthLevel.Degraded, $"{node.IfReadable.Text} {problem}".TrimStart()) }
            : node;
    }

    /// <summary>Runs until the node has stopped.</summary>
    public async Task RunAsync()
    {
        using var stopping = new CancellationTokenSource();
        using var meter = new Meter(NodeMetrics.MeterName, null, [new("node", _node.Settings.Name)]);
        meter.CreateObservableGauge(
            "harmonydb.archive.age",
            () => new Measurement<double>(
                (TimeProvider.System.GetUtcNow() - BasedProgress?.Point?.At ?? _node.Clock()).TotalSeconds,
                _source.Log.Metrics.Tags),
            "s",
            "Age of the archive's newest restorable point; without one, the time since the node started.");
        meter.CreateObservableGauge(
            "harmonydb.archive.degraded",
            () => new Measurement<int>(Problem is null ? 0 : 1, _source.Log.Metrics.Tags),
            null,
            "1 while the archive needs attention. The node's health and log say why.");
        CancellationToken token = stopping.Token;
        TimeSpan retry = _source.Options.UploadInterval;
        var loops = Task.WhenAll(
            LoopAsync(Job.Restore, _restore.StepAsync, 2 * retry, token),
            LoopAsync(Job.Points, ObserveAsync, Tick, token),
            LoopAsync(Job.Log, UploadAsync, retry, token),
            LoopAsync(Job.Bases, stop => _bases.StepAsync(_timelines.Timeline, stop), _source.Patience, token),
            LoopAsync(Job.Audit, new ArchiveAuditor(_source).StepAsync, retry, token),
            LoopAsync(Job.Pruning, PruneAsync, 10 * _source.SurveyInterval, token));
        await _node.Completion.ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Uploads all that is applied, before a graceful stop. It gives up after a few seconds.</summary>
    public async Task FlushAsync()
    {
        if (_timelines.Timeline is not null && _failures[(int)Job.Log] is null)
        {
            using var timeout = new CancellationTokenSource(StopTimeout / 3);
            await SetPointAsync(isForced: true, timeout.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _isStopping = true;
            await _flushed.Task.WaitAsync(StopTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task LoopAsync(Job job, Func<CancellationToken, Task> step, TimeSpan retry, CancellationToken token)
    {
        BackgroundWork.Begin();
        for (TimeSpan pause = Tick; ; WarnIfDue())
        {
            await Task.Delay(pause, token).ConfigureAwait(false);
            pause = Tick;
            try
            {
                if (job == Job.Restore
                    || (_node.Incarnation.IsServing && _node.Versions.KnownVersion >= ClusterVersion.V4))
                {
                    await step(token).ConfigureAwait(false);
                    _failures[(int)job] = null;
                }
                else if (job == Job.Points && _node.View.Configuration is { Version: < ClusterVersion.V4 })
                {
                    Hold = null;
                }
            }
            catch (Exception e) when (e is HarmonyException or OperationCanceledException or ObjectDisposedException)
            {
                // The node has no leader, is rebuilding its store, or stops. Its own health says so.
            }
            catch (Exception e)
            {
                _failures[(int)job] = e is ArchiveException ? e.Message : $"The archive has failed: {e.Message}";
                pause = retry;
            }
        }
    }

    private void WarnIfDue()
    {
        lock (_failures)
        {
            if (_node.Clock() >= _nextWarning && (_restore.Activity ?? Fault) is { } fault)
            {
                _nextWarning = _node.Clock() + WarningInterval;
                _source.Log.ArchiveDegraded(fault);
            }
        }
    }

    private Task ObserveAsync(CancellationToken token)
    {
        (AppliedState state, TimeSpan now) = (_source.Read(), _node.Clock());
        _advancedAt = state.IsUploadDue && Equals(state.Progress, _state?.Progress) ? _advancedAt : now;
        (_state, _isStalled) = (state, now - _advancedAt > _source.Patience);

        // The free space falls as the log grows, so the log stops at half of what it could take.
        long maxBytes = Math.Min(_source.Options.MaxBacklogBytes, _node.Files.MeasureSpace().DiskFreeBytes);
        Hold = _timelines.IsExcluded ? null : new LogHold((state.Progress?.Through ?? state.Index) + 1, maxBytes);
        return SetPointAsync(isForced: false, token);
    }

    private async Task SetPointAsync(bool isForced, CancellationToken token)
    {
        if (!_node.View.IsLeader || _timelines.IsExcluded)
        {
            return;
        }

        (AppliedState state, TimeSpan now) = (_source.Read(), _node.Clock());
        if (isForced || state.Record.Point is not { } last || state.Record.FlushIndex > last.Index
            || now - _pointAt >= (state.Hash == last.Hash ? IdlePointInterval : PointInterval))
        {
            // The time is taken after the state, and rounded up: a point holds nothing that is later than its time.
            long time = TimeProvider.System.GetUtcNow().ToUnixTimeMilliseconds() + 1;
            var point = new RestorePoint { Index = state.Index, Hash = state.Hash, Time = time };
            await _source.MarkAsync(new MarkCommand { Point = point }, token).ConfigureAwait(false);
            _pointAt = now;
        }
    }

    private async Task UploadAsync(CancellationToken token)
    {
        bool isLast = _isStopping && !_flushed.Task.IsCompleted;
        await _log.StepAsync(_isStalled, isLast, token).ConfigureAwait(false);
        if (isLast)
        {
            _flushed.SetResult();
        }
    }

    private async Task PruneAsync(CancellationToken token)
    {
        if (_source.Options.Prune && _node.View.IsLeader && _node.Clock() >= _nextPrune
            && _timelines is { Timeline: not null, Problem: null })
        {
            await ArchivePruner.RunAsync(_source.Objects, _source.Options.Retention, token).ConfigureAwait(false);
            _nextPrune = _node.Clock() + PruneInterval;
        }
    }
}
