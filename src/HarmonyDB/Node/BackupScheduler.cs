using System.Diagnostics.Metrics;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Node;

/// <summary>
/// Backs up a node at intervals until it stops. A failed backup is logged and retried; the node keeps serving.
/// </summary>
internal sealed class BackupScheduler(LocalNode node, BackupSettings settings, NodeLog log)
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly TimeProvider _time = TimeProvider.System;
    private readonly NodeMaintenance _maintenance = new(node, node.Header);
    private readonly long _created = TimeProvider.System.GetTimestamp();

    // When the last good backup started, in ticks since the creation; negative for one of an earlier run.
    private long _lastGood;
    private long _failures;

    private TimeSpan Now => _time.GetElapsedTime(_created);

    private TimeSpan Age => Now - TimeSpan.FromTicks(Volatile.Read(ref _lastGood));

    /// <summary>Runs until the node has stopped.</summary>
    public async Task RunAsync()
    {
        using var stopping = new CancellationTokenSource();
        using var meter = new Meter(NodeMetrics.MeterName, null, [new("node", node.Settings.Name)]);
        meter.CreateObservableGauge(
            "harmonydb.backup.age",
            () => new Measurement<double>(Age.TotalSeconds, log.Metrics.Tags),
            "s",
            "Age of this node's last good backup; without one, the time since the node started.");
        meter.CreateObservableCounter(
            "harmonydb.backup.failures",
            () => new Measurement<long>(Volatile.Read(ref _failures), log.Metrics.Tags),
            "{backup}",
            "Backups that failed.");
        Task loop = Task.Run(() => LoopAsync(stopping.Token), stopping.Token);
        await node.Completion.ConfigureAwait(false);
        await stopping.CancelAsync().ConfigureAwait(false);
        await loop.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task LoopAsync(CancellationToken stopping)
    {
        await UntilAsync(() => node.View.Identity.ClusterId != 0, stopping).ConfigureAwait(false);
        var directory = new BackupDirectory(
            settings.Directory, node.Settings.Name, node.View.Identity.ClusterId, settings.Compress);
        bool hasBackup = FindLast(directory);
        await UntilAsync(
            () => node.Serving.IsStalled || (!node.View.Leader.IsNone && node.Serving.IsReadable), stopping)
            .ConfigureAwait(false);
        TimeSpan wait = hasBackup ? settings.Interval - Age : TimeSpan.Zero;
        while (true)
        {
            await Task.Delay(wait > TimeSpan.Zero ? wait : TimeSpan.Zero, _time, stopping).ConfigureAwait(false);
            try
            {
                await BackUpAsync(directory, stopping).ConfigureAwait(false);
                wait = settings.Interval - Age;
            }
            catch (Exception e) when (e is not NodeStoppedException && !stopping.IsCancellationRequested)
            {
                wait = settings.Interval < RetryInterval ? settings.Interval : RetryInterval;
                Interlocked.Increment(ref _failures);
                log.BackupFailed(settings.Directory, wait.TotalSeconds, e.Message);
            }
            catch (NodeStoppedException)
            {
                // The node is stopping, or rebuilding its store.
                wait = RetryInterval;
            }
        }
    }

    private async Task BackUpAsync(BackupDirectory directory, CancellationToken stopping)
    {
        (TimeSpan started, DateTimeOffset time) = (Now, _time.GetUtcNow());
        node.Serving.ThrowIfStalled();

        // A partitioned node must not replace good backups with copies of its stale state.
        await node.Barrier.ConfirmAsync(node.Settings.Limits.RequestTimeout, stopping).ConfigureAwait(false);
        SnapshotContent content =
            await directory.WriteAsync(time, _maintenance.SnapshotAsync(stopping), stopping).ConfigureAwait(false);
        Volatile.Write(ref _lastGood, started.Ticks);
        log.BackupSaved(
            directory.PathOf(time), content.Keys, content.Revision, content.FileBytes, (Now - started).TotalSeconds);
        try
        {
            directory.Prune(time, settings.Keep);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.BackupNotDeleted(settings.Directory, e.Message);
        }
    }

    private bool FindLast(BackupDirectory directory)
    {
        try
        {
            DateTimeOffset now = _time.GetUtcNow();
            DateTimeOffset[] earlier = [.. directory.List().Where(time => time <= now)];
            Volatile.Write(ref _lastGood, earlier is [var last, ..] ? (Now - (now - last)).Ticks : 0);
            return earlier.Length > 0;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The first backup reports what is wrong with the directory.
            return false;
        }
    }

    private async Task UntilAsync(Func<bool> condition, CancellationToken stopping)
    {
        while (!condition())
        {
            await Task.Delay(PollInterval, _time, stopping).ConfigureAwait(false);
        }
    }
}
