using HarmonyDB.Configuration;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Paces a node's <see cref="ScrubPass"/>. One begins a scan interval after the last has ended, or after a crash,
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
    private ScrubPass? _pass;
    private Task? _reading;

    /// <summary>Has the store's writer replace a corrupt meta page or space map. Called on any thread.</summary>
    public Action RewriteMetadata { get; init; } = () => { };

    /// <summary>The time since the last pass ended; null if the settings exclude this store.</summary>
    public long? AgeSeconds => _isOff ? null : Math.Abs(Now - _progress.FinishedAt);

    private long Now => time.GetUtcNow().ToUnixTimeSeconds();

    /// <summary>Takes the result of the last reads, and starts those of one more second on another thread.</summary>
    /// <exception cref="Storage.Files.DeviceFailedException">The device has failed to write.</exception>
    public void Tick()
    {
        if (_reading is { IsCompleted: false })
        {
            return;
        }

        _reading?.GetAwaiter().GetResult();
        if (_reading is not null && _pass is { } pass)
        {
            Save(new(pass.IsDone ? Now : _progress.FinishedAt, pass.Position.Tree, pass.Position.Key));
            _pass = pass.IsDone ? null : pass;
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
        else if (!_isOff && _pass is null && (_isDue || !_progress.Tree.IsEmpty || AgeSeconds >= interval))
        {
            // The rest of an earlier pass does not replace the whole one after a crash.
            _pass = new ScrubPass(files, RewriteMetadata, (_progress.Tree, _progress.Key));
            _isDue &= !_pass.IsWhole;
        }

        _pass = _isOff ? null : _pass;
        if (_pass is not null || files.Findings.Damage is { IsLost: false })
        {
            _reading = Task.Factory.StartNew(
                () => Read(Math.Max(StepBytes, (long)(2 * (usedBytes + files.LogUpkeep.FlushedBytes) / interval))),
                CancellationToken.None,
                TaskCreationOptions.LongRunning,
                TaskScheduler.Default);
        }
    }

    private void Save(ScrubProgress progress) => (_progress = progress).Write(directory);

    private void Read(long bytes)
    {
        // A finding that is gone may have hidden others.
        _isDue |= files.Findings.TryRefute();
        while (bytes > 0 && !stopping.IsCancellationRequested && _pass?.Step(StepBytes) is > 0 and long verified)
        {
            bytes -= verified;
        }
    }
}
