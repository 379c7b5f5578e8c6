using HarmonyDB.Faults.Day.Shop;

namespace HarmonyDB.Faults.Day;

/// <summary>The kinds of operation, from the one that may disturb the application least.</summary>
internal enum PhaseKind
{
    /// <summary>A planned operation, or the time between two operations.</summary>
    Planned,

    /// <summary>Only the archive is down. The nodes may log errors, but the application must not notice.</summary>
    ArchiveOutage,

    /// <summary>One node is killed, frozen or cut off.</summary>
    Crash,

    /// <summary>Any other fault.</summary>
    Fault,
}

/// <summary>Counts calls.</summary>
internal readonly record struct Tally(int Count, int Failed, double LongestSeconds)
{
    public static Tally Sum(IEnumerable<Tally> tallies) => tallies.Aggregate(default(Tally), (a, b) => a.Plus(b));

    public Tally Plus(Tally other) =>
        new(Count + other.Count, Failed + other.Failed, Math.Max(LongestSeconds, other.LongestSeconds));

    public override string ToString() => $"{Count,6}, {Failed,3} failed, longest {LongestSeconds,5:F2} s";
}

/// <summary>What one operation may cost the application before the run fails.</summary>
internal sealed record Limits(int FailedCalls, int FailedRequests, int CallSeconds)
{
    /// <summary>The limit of every call and request, also on the victim of a crash.</summary>
    public const int AnyCallSeconds = 45;

    public static Limits Of(Phase phase) => phase.Kind switch
    {
        // Cluster Sharding may drop what is in flight to a shard that moves: in a rush, a deposit for each account.
        PhaseKind.Planned or PhaseKind.ArchiveOutage =>
            new(FailedCalls: 0, FailedRequests: 10 + (phase.Handovers * Account.Count), CallSeconds: 20),
        PhaseKind.Crash => new(FailedCalls: 60, FailedRequests: 200, CallSeconds: 20),
        _ => new(FailedCalls: 60, FailedRequests: 200, AnyCallSeconds),
    };
}

/// <summary>One operation, until the next begins. Its tallies leave out the victim.</summary>
internal sealed record Phase(string Name, PhaseKind Kind, string? Victim, long Began)
{
    public int Handovers { get; init; }

    public Tally Calls { get; init; }

    public Tally Requests { get; init; }
}
