using Akka.Actor;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Actors;

/// <summary>
/// Periodically reads the whole store and compares its content with its recorded hash. It runs in
/// <see cref="HousekeepingActor"/>, and scans a snapshot on the thread pool while entries are applied.
/// </summary>
/// <param name="settings">The settings.</param>
/// <param name="owner">Gets <see cref="ScanDone"/> or <see cref="Status.Failure"/> after each scan.</param>
/// <param name="log">The node's log.</param>
internal sealed class HashScanner(HousekeepingSettings settings, IActorRef owner, NodeLog log)
{
    private bool _isScanning;
    private bool _isSecondScan;
    private TimeSpan _scannedAt = settings.Clock();

    /// <summary>Starts a scan if one is due, unless the store is too large.</summary>
    public void ScanIfDue(TimeSpan now)
    {
        if (!settings.HashCheck.Enabled || _isScanning || now - _scannedAt < settings.HashCheck.ScanInterval)
        {
            return;
        }

        _scannedAt = now;
        if (settings.Space().UsedBytes <= settings.HashCheck.ScanMaxBytes)
        {
            Start();
        }
    }

    /// <summary>Starts a scan, unless one is running.</summary>
    public void Start()
    {
        if (settings.HashCheck.Enabled && !_isScanning)
        {
            _isScanning = true;
            Task.Run(Scan).PipeTo(owner);
        }
    }

    /// <summary>Takes a scan's result. Returns a failure if two scans in a row found a mismatch.</summary>
    public PartFailed? Scanned(ScanDone scan)
    {
        _isScanning = false;
        if (scan.Recorded.Value == scan.Computed.Value)
        {
            _isSecondScan = false;
            return null;
        }

        string computed = $"{scan.Computed.Value:x16}";
        string recorded = $"{scan.Recorded.Value:x16}";
        if (_isSecondScan)
        {
            return new PartFailed("The store does not match its recorded hash", new StateDivergedException(
                $"After entry {scan.Index} its content hashes to {computed}, and its record says {recorded}."));
        }

        // A snapshot from the leader may have replaced the store meanwhile, or a bit may have flipped in memory.
        // Corruption in the store shows again.
        _isSecondScan = true;
        log.ContentDoubted(scan.Index, computed, recorded);
        Start();
        return null;
    }

    /// <summary>Takes a scan's exception. Returns a failure unless the scan was cancelled or could not read.</summary>
    public PartFailed? ScanFailed(Exception cause)
    {
        if (cause is StoreDamagedException damage)
        {
            _isScanning = false;
            settings.ReportDamage(damage);
            return null;
        }

        if (cause is TooManyReadersException)
        {
            _isScanning = false;
            MakeDue();
            return null;
        }

        return cause is OperationCanceledException
            ? null
            : new PartFailed("The background scan of the store failed", cause);
    }

    private void MakeDue() => _scannedAt = settings.Clock() - settings.HashCheck.ScanInterval;

    private ScanDone Scan()
    {
        using ReadTransaction read = settings.BeginRead();
        return new ScanDone(read.Mark, KeyspaceReader.Hash(read), KeyspaceReader.ComputeHash(read, settings.Stopping));
    }
}
