using HarmonyDB.Configuration;
using HarmonyDB.Storage.Tools;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Paces a node's <see cref="Scrubber"/>. A pass begins one scan interval after the last has ended, or after a crash,
/// which may have been due to a bad sector. It takes at most half an interval, if the disk keeps up.
/// </summary>
/// <remarks>One thread calls <see cref="Tick"/>. Any may read <see cref="AgeSeconds"/>.</remarks>
internal sealed class StoreScrub(
    NodeFiles files, string directory, HashCheckSettings settings, TimeProvider time, CancellationToken stopping)
{
    // Of one read transaction, and the least of a second.
    private const int StepBytes = 1 << 20;

    private volatile ScrubProgress _progress = ScrubProgress.Read(directory);
    private volatile bool _isOff = !settings.Enabled;
    private bool _isDue = files.Store.WasInterrupted;
    private Task<ScrubProgress?>? _reading;

    /// <summary>The time since the last pass ended; null if the settings exclude this store.</summary>
    public long? AgeSeconds => _isOff ? null : Math.Abs(Now - _progress.FinishedAt);

    private long Now => time.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>Takes the result of the last reads, and starts those of one more second on another thread.</summary>
    /// <exception cref="StoreDamagedException">They have found a corrupt page.</exception>
    public void Tick()
    {
        if (_reading is { IsCompleted: false })
        {
            return;
        }

        if (_reading?.GetAwaiter().GetResult() is { } progress)
        {
            // The rest of an earlier pass does not replace the whole one after a crash.
            _isDue &= !_progress.Tree.IsEmpty;
            Save(progress);
        }

        _reading = null;
        StoreStatistics store = files.ReadStatistics();
        long usedBytes = store.UsedPageCount * store.PageSizeBytes;
        double interval = settings.ScanInterval.TotalSeconds;
        _isOff = !settings.Enabled || usedBytes > settings.ScrubMaxBytes;
        if (_isOff && !_progress.Tree.IsEmpty)
        {
            // The position is a key of the user, which may be erased later.
            Save(_progress with { Tree = default, Key = default });
        }
        else if (!_isOff && (_isDue || !_progress.Tree.IsEmpty || AgeSeconds >= interval))
        {
            _reading = Task.Factory.StartNew(
                () => Read(Math.Max(StepBytes, (long)(2 * usedBytes / interval))),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
        }
    }

    private void Save(ScrubProgress progress) => (_progress = progress).Write(directory);

    // Null if the next tick has to try again.
    private ScrubProgress? Read(long bytes)
    {
        Store store = files.Store;
        var scrubber = new Scrubber(store) { Position = (_progress.Tree, _progress.Key) };
        try
        {
            while (scrubber.Report is { PassCount: 0, Damage: [] } report && report.VerifiedBytes < bytes
                && !stopping.IsCancellationRequested)
            {
                scrubber.Step(StepBytes);
            }
        }
        catch (Exception e) when (e is ObjectDisposedException or TooManyReadersException)
        {
            return null;
        }

        if (scrubber.Report.Damage is [var damage, ..] && !stopping.IsCancellationRequested)
        {
            throw new StoreDamagedException(store.Path, damage.Page, damage.Reason);
        }

        long finishedAt = scrubber.Report.PassCount > 0 ? Now : _progress.FinishedAt;
        return stopping.IsCancellationRequested ? null : new(finishedAt, scrubber.Position.Tree, scrubber.Position.Key);
    }
}
