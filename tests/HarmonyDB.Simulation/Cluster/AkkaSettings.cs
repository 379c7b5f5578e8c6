namespace HarmonyDB.Simulation;

/// <summary>The settings of a seed whose members come from Akka.Cluster.</summary>
/// <param name="Voters">How many members are to vote.</param>
/// <param name="ReplaceAfter">How long a member may be silent before it is removed.</param>
/// <param name="HasZones">Whether the nodes are spread over three zones.</param>
/// <param name="UnreachableAfterTicks">The failure detector's timeout.</param>
/// <param name="StableAfterTicks">How long a view must stay the same before the resolver decides.</param>
internal sealed record AkkaSettings(
    int Voters, TimeSpan ReplaceAfter, bool HasZones, long UnreachableAfterTicks, long StableAfterTicks)
{
    /// <summary>Draws them. The timeouts are shorter than Akka.NET's, so that random faults outlast them.</summary>
    public static AkkaSettings Draw(SimulatedRandom random, int nodes) => new(
        nodes >= 7 ? 5 : 3,
        TimeSpan.FromSeconds(random.Pick([20, 600])),
        random.Chance(500),
        random.Ticks(1000, 3000),
        random.Ticks(2500, 7000));
}
