namespace HarmonyDB.Client;

/// <summary>
/// Marks the requests of one call that has no promised order and may wait out a burst. All of them get the place of the
/// first, so work that has begun ends before new work begins. It is for one <see cref="Permits{T}"/>.
/// </summary>
/// <param name="lane">The lane of its small requests.</param>
/// <param name="patience">See <see cref="PermitRequest.Patience"/>.</param>
internal sealed class Ticket(Lane lane, TimeSpan patience)
{
    public TimeSpan Patience => patience;

    /// <summary>The arrival number of its first request; 0 before that.</summary>
    public long Number { get; set; }

    /// <summary>How long load has held its requests back.</summary>
    public TimeSpan Waited { get; set; }

    /// <summary>The lane of a request.</summary>
    public Lane LaneFor(long bytes) => lane < Lane.Bulk && bytes >= Budgets.LargeBytes ? Lane.Bulk : lane;
}
