using HarmonyDB.Client;

namespace HarmonyDB.Persistence;

/// <summary>
/// Tells a journal's health check of projections that keep many deleted events in the store. The journal reports them,
/// because no program may have such a projection any more.
/// </summary>
internal static class HeldEventsCheck
{
    /// <summary>Far more than a projection that keeps up ever holds, and far less than a store has room for.</summary>
    private const long MaxHealthyBytes = 8 << 20;

    /// <summary>What an event takes in indexes, roughly.</summary>
    private const int OverheadBytes = 96;

    /// <summary>The problem with its remedy; null if there is none.</summary>
    public static string? ProblemOf(JournalStatistics journal)
    {
        string[] problems =
        [
            .. from hold in journal.Holds
               where hold.Bytes + (OverheadBytes * hold.Events) > MaxHealthyBytes
               select $"The projection {hold.Name} (version {hold.Version}) {Describe(hold.Events, hold.Bytes)} Let it "
                   + $"catch up. If it is retired, run: harmony projections drop {hold.Name} {hold.Version}",
        ];
        return problems is [] ? null : string.Join('\n', problems);
    }

    /// <summary>The end of a sentence about a projection.</summary>
    public static string Describe(long events, long bytes) =>
        $"keeps {events} deleted events of {bytes} bytes in the store, until it has handled them.";
}
