namespace HarmonyDB.DataFolder;

/// <summary>
/// Logs the progress of opening a large log and of replaying it into the store: one line a second, after the first
/// second.
/// </summary>
internal sealed class RecoveryProgress
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Action<string> _tell;
    private readonly TimeProvider _time;
    private readonly long _startedAt;
    private long _reportedAt;

    /// <summary>Starts measuring now.</summary>
    /// <param name="tell">Takes the lines.</param>
    /// <param name="time">Source of timestamps.</param>
    public RecoveryProgress(Action<string> tell, TimeProvider time)
    {
        _tell = tell;
        _time = time;
        _startedAt = time.GetTimestamp();
        _reportedAt = _startedAt;
    }

    /// <summary>This much of the log was read and verified.</summary>
    public void Report(long doneBytes, long totalBytes)
    {
        if (_time.GetElapsedTime(_reportedAt) >= Interval)
        {
            _reportedAt = _time.GetTimestamp();
            _tell($"Verifying the log: {100 * doneBytes / Math.Max(1, totalBytes)} % of {totalBytes >> 20} MiB.");
        }
    }

    /// <summary>Entries up to this one are in the store.</summary>
    /// <param name="applied">The last one.</param>
    /// <param name="first">The first entry that was unapplied at the start.</param>
    /// <param name="last">The last entry of the log at the start.</param>
    public void ReportApplied(ulong applied, ulong first, ulong last)
    {
        TimeSpan elapsed = _time.GetElapsedTime(_startedAt);
        if (applied >= last)
        {
            if (elapsed >= Interval)
            {
                _tell($"Applied entries {first} to {last} of the log to the store in {elapsed.TotalSeconds:F1} s.");
            }
        }
        else if (_time.GetElapsedTime(_reportedAt) >= Interval)
        {
            _reportedAt = _time.GetTimestamp();
            _tell(
                $"Applying the log to the store: entry {applied} of {last}, "
                + $"{100 * (applied - first + 1) / (last - first + 1)} %.");
        }
    }
}
