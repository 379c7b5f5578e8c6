using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>Describes failed attempts, and spaces them.</summary>
internal static class Attempts
{
    private const int MaxErrorLength = 1000;
    private const int MaxCauses = 8;
    private const string Separator = " ---> ";
    private static readonly TimeSpan FirstDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(30);

    public static TimeSpan DelayAfter(int attempts) =>
        TimeSpan.FromTicks(Math.Min(MaxDelay.Ticks, FirstDelay.Ticks << Math.Clamp(attempts - 1, 0, 16)));

    /// <summary>Describes an attempt. <paramref name="stored"/> is null if it is not one event's.</summary>
    public static ProjectionFailure Describe(Exception error, StoredEvent? stored, int attempts)
    {
        // Each gets a share, so that a long message does not push its cause out.
        string[] causes = [.. CausesOf(error).Take(MaxCauses).Select(e => $"{e.GetType().Name}: {e.Message}")];
        int share = ((MaxErrorLength + Separator.Length) / causes.Length) - Separator.Length;
        string text = string.Join(Separator, causes) is { Length: <= MaxErrorLength } whole
            ? whole
            : string.Join(Separator, causes.Select(cause => cause[..Math.Min(cause.Length, share)]));
        return new ProjectionFailure(text, attempts, DateTimeOffset.UtcNow)
        {
            Position = stored?.Position ?? 0,
            PersistenceId = stored?.Stream,
            SequenceNumber = stored?.SequenceNumber ?? 0,
        };
    }

    /// <summary>Whether the handler has met an unavailable HarmonyDB, through any service.</summary>
    public static bool IsOutage(Exception error) => CausesOf(error).Any(cause =>
        cause is HarmonyException { IsTransient: true } or NodeStoppedException or DiskSpaceException);

    private static IEnumerable<Exception> CausesOf(Exception? error) => error switch
    {
        null => [],
        AggregateException { InnerExceptions: [_, ..] all } => all.SelectMany(CausesOf),
        _ => [error, .. CausesOf(error.InnerException)],
    };
}
