using HarmonyDB.Watches;

namespace HarmonyDB.Configuration;

/// <summary><c>harmony.watch</c>.</summary>
internal sealed record WatchSettings
{
    /// <summary>The interval of progress notifications for idle watches that ask for them.</summary>
    public required TimeSpan ProgressInterval { get; init; }

    /// <summary>Most bytes of events that wait for all watchers of the node together.</summary>
    public required long TotalBytesMaximum { get; init; }

    internal static WatchSettings From(SettingsReader reader) => new()
    {
        ProgressInterval = reader.Duration(
            "harmony.watch.progress-interval", TimeSpan.FromMilliseconds(100), TimeSpan.FromDays(1)),
        TotalBytesMaximum = reader.Memory("harmony.watch.max-total-bytes", 1 << 10, 64L << 30, 64 << 20, 1 / 6.0),
    };

    internal WatchLimits ToLimits() => new() { TotalBytesMaximum = TotalBytesMaximum };
}
