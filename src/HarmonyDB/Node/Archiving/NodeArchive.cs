using System.Diagnostics.Metrics;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Messages;
using HarmonyDB.Replication;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>
/// Runs this member's archive jobs until the node stops, and reports their health. Each job has its own loop. So
/// restore points are still logged while the archive hangs, and the log is still uploaded during the upload of a base.
/// </summary>
internal sealed class NodeArchive
{
    /// <summary>How often the loops look for work.</summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(200);

    private static readonly TimeSpan PruneInterval = TimeSpan.FromHours(6);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LastPointTimeout = TimeSpan.FromSeconds(1);

    private readonly TaskCompletionSource _stopping = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _flushed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly string?[] _failures = new string?[Enum.GetValues<Job>().Length];
    private readonly LocalNode _node;
    private readonly ArchiveSource _source;
    private readonly ArchiveClock _clock;
    private readonly PointWriter _points;
    private readonly UploadMonitor _monitor;
    private readonly TimelineKeeper _timelines;
    private readonly LogUploader _log;
    private readonly BaseScheduler _bases;
    private readonly AutomaticRestore _restore;
    private TimeSpan _nextPrune;
    private TimeSpan _nextWarning;

    public NodeArchive(ArchiveSource source)
    {
        _source = source;
        _node = source.Node;
        _clock = new ArchiveClock(source);
        _points = new PointWriter(source, _clock);
        _monitor = new UploadMonitor(source, _clock);
        _timelines = new TimelineKeeper(source, _clock);
        _log = new LogUploader(source, _timelines, _clock);
        _bases = new BaseScheduler(source, _timelines, _clock);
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

    /// <summary>Whether the archive belongs to another cluster.</summary>
    public bool IsExcluded => _timelines.IsExcluded;

    /// <summary>What can be restored from that timeline; null if nothing, or if that is not known yet.</summary>
    public ArchiveRange? Restorable => _bases.Oldest is { } first
        && _monitor.State is { Record.HasBase: true, Progress: { Point: { } last } progress }
        && first.TimelineId == progress.TimelineId
        ? new ArchiveRange(first.Point.At, last.At, first.Point.Index, progress.Through)
        : null;

    /// <summary>What is wrong, with the remedy; null if nothing.</summary>
    public string? Problem => (_clock.Problem, BackupProblem) switch
    {
        ({ } clock, { } backup) => $"{clock} {backup}",
        var (clock, backup) => clock ?? backup,
    };

    // A follower's wrong clock affects no backup yet.
    private string? BackupProblem => _restore.Activity ?? Fault ?? (Restorable is null ? MissingBase : null);

    private string MissingBase => _monitor.State is { Record: { HasBase: false, LostIndex: > 0 } }
        ? "The archive has lost objects. The newest writes can be restored again once a new base is uploaded."
        : "No base of the archive is known yet, so nothing can be restored.";

    private bool IsInCharge => _node.View.IsLeader || _points.IsStandingIn;

    private bool CanUpload => _node.Serving.IsReadable && _node.Versions.KnownVersion >= ClusterVersion.Oldest;

    private string? Fault =>
        _node.Serving.IsReadable && _node.View.Configuration is { Version: < ClusterVersion.Oldest }
            ? "The archive waits for the upgrade. With auto-upgrade off, run: harmony upgrade finalize."
            : _timelines.Problem ?? _failures.FirstOrDefault(failure => failure is not null) ?? _monitor.Problem;

    /// <summary>
    /// Adds the archive's problems to the node's health. They make a serving node Degraded, but never Unhealthy.
    /// </summary>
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
            () => new Measurement<double>(_monitor.Age.TotalSeconds, _source.Log.Metrics.Tags),
            "s",
            "Age of the archive's newest restorable point; without one, the time since the node started.");
        meter.CreateObservableGauge(
            "harmonydb.archive.degraded",
            () => new Measurement<int>(BackupProblem is null ? 0 : 1, _source.Log.Metrics.Tags),
            null,
            "1 while the archive needs attention. The node's health and log say why.");
        CancellationToken token = stopping.Token;
        TimeSpan retry = _source.Options.UploadInterval;
        var auditor = new ArchiveAuditor(_source);
        var loops = Task.WhenAll(
            LoopAsync(Job.Restore, _restore.StepAsync, 2 * retry, token),
            LoopAsync(Job.Points, ObserveAsync, Tick, token),
            LoopAsync(Job.Log, stop => _log.StepAsync(IsInCharge, _monitor.IsStalled, stop), retry, token),
            LoopAsync(Job.Bases, _bases.StepAsync, _source.Patience, token),
            LoopAsync(Job.Audit, stop => auditor.StepAsync(IsInCharge, stop), retry, token),
            LoopAsync(Job.Pruning, PruneAsync, 10 * _source.SurveyInterval, token));
        await Task.WhenAny(_node.Completion, _stopping.Task).ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await loops.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!_node.Completion.IsCompleted && CanUpload && !_timelines.IsExcluded)
        {
            await UploadLastAsync().ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        _flushed.SetResult();
    }

    /// <summary>Ends the jobs and uploads all that is applied, before a graceful stop. It takes seconds.</summary>
    public async Task FlushAsync()
    {
        _stopping.TrySetResult();
        await _flushed.Task.WaitAsync(StopTimeout + LastPointTimeout)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Uploads a base from this member, and returns once it is restorable.</summary>
    /// <param name="token">Ends the wait, but not the upload.</param>
    /// <exception cref="ArchiveException">The archive cannot be written, or the node stops.</exception>
    public async Task<BaseObject> UploadBaseAsync(CancellationToken token)
    {
        if (_timelines.Timeline is null)
        {
            throw new ArchiveException(
                _timelines.IsExcluded ? ArchiveFailure.Conflict : ArchiveFailure.Unavailable,
                Fault ?? "This member has not found its timeline in the archive yet. Try again in a few seconds.");
        }

        Task<BaseObject> upload = _bases.RequestAsync();
        await Task.WhenAny(upload, _flushed.Task).WaitAsync(token).ConfigureAwait(false);
        return upload is { IsCompleted: true, IsCanceled: false }
            ? await upload.ConfigureAwait(false)
            : throw new ArchiveException(ArchiveFailure.Unavailable, "This member stops. Use another.");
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
                if (job == Job.Restore || CanUpload)
                {
                    await step(token).ConfigureAwait(false);
                    _failures[(int)job] = null;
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
            if (_node.Clock() >= _nextWarning && (_restore.Activity ?? _clock.Problem ?? Fault) is { } fault)
            {
                _nextWarning = _node.Clock() + WarningInterval;
                _source.Log.ArchiveDegraded(fault);
            }
        }
    }

    private Task ObserveAsync(CancellationToken token)
    {
        AppliedState state = _source.Read();
        _monitor.Observe(state);

        // A restored cluster's timeline may begin with its first entry.
        ulong through = state.Progress?.Through
            ?? (_node.View.Configuration?.Lineage.RestoredIndex is { } restored and > 0 ? restored : state.Index);

        Hold = _timelines.IsExcluded
            ? null
            : new LogHold(through + 1, _source.Options.MaxBacklogBytes) { IsFailing = Fault is not null };
        return _timelines.IsExcluded ? Task.CompletedTask : _points.StepAsync(isStopping: false, token);
    }

    private async Task UploadLastAsync()
    {
        using var timeout = new CancellationTokenSource(StopTimeout);
        using var pointTimeout = new CancellationTokenSource(LastPointTimeout);
        await _points.StepAsync(isStopping: true, pointTimeout.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        AppliedState state = _source.Read();
        Exception? failure = null;
        for (TimeSpan pause = TimeSpan.Zero; !timeout.IsCancellationRequested; pause = Tick)
        {
            await Task.Delay(pause).ConfigureAwait(false);
            Task upload = _log.FinishAsync(timeout.Token);
            await upload.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            failure = upload.Exception?.InnerException ?? failure;
            if (_log.Through >= state.Index || _timelines.IsExcluded || !state.HasUnarchivedWrites)
            {
                return;
            }

            // Only the leader can begin a timeline, which takes several steps.
            if (upload.IsFaulted ? StoreRequests.IsPermanent(failure?.InnerException) : !_node.View.IsLeader)
            {
                break;
            }
        }

        _source.Log.ArchiveIncomplete(
            Math.Max(_log.Through, state.Progress?.Through ?? 0) + 1,
            state.Index,
            failure?.Message ?? Fault ?? "The upload did not finish in time.");
    }

    private async Task PruneAsync(CancellationToken token)
    {
        if (_source.Options.Prune && IsInCharge && _node.Clock() >= _nextPrune
            && _timelines is { Timeline: not null, Problem: null })
        {
            await ArchivePruner.RunAsync(_source.Objects, _source.Options.Retention, token).ConfigureAwait(false);
            _nextPrune = _node.Clock() + PruneInterval;
        }
    }
}
