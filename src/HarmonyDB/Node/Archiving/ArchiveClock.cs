using HarmonyDB.Archive;

namespace HarmonyDB.Node;

/// <summary>
/// Compares this member's wall clock with the clock of the archive's object store. The store's time is carried forward
/// on the monotonic clock, so a jump of the wall clock is noticed without a request.
/// </summary>
/// <remarks>One call of <see cref="CompareIfDueAsync"/> at a time. The rest is thread-safe.</remarks>
internal sealed class ArchiveClock(ArchiveSource source)
{
    private static readonly TimeSpan MaxAge = TimeSpan.FromHours(1);

    private volatile StoreTime? _store;
    private bool _didMatch;

    /// <summary>The time by the store's clock; null until that was read.</summary>
    public DateTimeOffset? StoreNow => _store?.Now;

    /// <summary>How the clocks differ, with the remedy; null if they are not known to.</summary>
    public string? Problem => SkewAt(Read()) is { } skew && skew.Duration() > source.Options.MaxClockSkew
        ? $"This node's clock is {skew.Duration().TotalSeconds:f0} s {(skew > TimeSpan.Zero ? "ahead of" : "behind")} "
            + "that of the archive's store, so the writes that it leads cannot be restored by time. Correct it. If the "
            + "store's clock is the wrong one, set harmony.archive.max-clock-skew = off."
        : null;

    public Reading Read() => new(source.Options.WallClock(), TimeProvider.System.GetTimestamp());

    /// <summary>Whether a reading matches the store's clock; null until that was read.</summary>
    public bool? IsRight(Reading reading) => source.Options.MaxClockSkew switch
    {
        null => true,
        { } max => SkewAt(reading) is { } skew ? skew.Duration() <= max : null,
    };

    /// <summary>Reads the store's clock hourly, and sooner if the clocks differ. That writes an object.</summary>
    public async Task CompareIfDueAsync(CancellationToken token)
    {
        if (_store is not { } last || last.Age >= IntervalAfter(last))
        {
            _store = await source.Objects.ProbeAsync(token).ConfigureAwait(false);
            _didMatch = Problem is null;
        }
    }

    // A directory's clock may have stepped together with this one.
    private TimeSpan IntervalAfter(StoreTime last) => (_didMatch, Matches: Problem is null) switch
    {
        (true, false) => TimeSpan.Zero,
        (true, true) when last.RoundTrip <= LoggedPoint.Tolerance => MaxAge,
        _ => source.SurveyInterval,
    };

    private TimeSpan? SkewAt(Reading reading) => _store?.SkewOf(reading.Time, reading.Timestamp);

    /// <summary>The wall clock and the monotonic one, at one moment.</summary>
    internal readonly record struct Reading(DateTimeOffset Time, long Timestamp);
}
