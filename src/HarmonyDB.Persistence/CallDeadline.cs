namespace HarmonyDB.Persistence;

/// <summary>Decides how long a call that has a time limit is repeated. Thread-safe.</summary>
/// <param name="settings">The plugin's section. Only a default timeout is extended by an automatic restore.</param>
/// <param name="awaitsRestore">Whether the database's requests wait for an automatic restore now.</param>
/// <param name="time">The clock.</param>
internal sealed class CallDeadline(PluginSettings settings, Func<bool> awaitsRestore, TimeProvider time)
{
    private const long Never = long.MinValue;

    private long _restoreSeenAt = Never;

    /// <summary>The timestamp of a call that begins now.</summary>
    public long Start()
    {
        Observe();
        return time.GetTimestamp();
    }

    /// <summary>Whether a call may make another attempt.</summary>
    public bool HasTime(long started)
    {
        Observe();

        // The restore may have lasted for one more attempt after it was seen. A whole timeout follows that.
        long seenAt = Volatile.Read(ref _restoreSeenAt);
        return time.GetElapsedTime(started) < settings.CallTimeout
            || (seenAt != Never && time.GetElapsedTime(seenAt) < 2 * settings.CallTimeout);
    }

    private void Observe()
    {
        if (settings.HasDefaultTimeout && awaitsRestore())
        {
            Volatile.Write(ref _restoreSeenAt, time.GetTimestamp());
        }
    }
}
