using HarmonyDB.Faults.Day.Shop;

namespace HarmonyDB.Faults.Day;

/// <summary>The load during a handover: two nodes keep a deposit in flight for every account.</summary>
internal sealed class Rush(Fleet fleet, Timeline timeline)
{
    private const int EventsInFlight = 20;
    private const int Senders = 2;

    /// <summary>Returns when enough events are being written at once.</summary>
    /// <param name="leaving">The node that will hand over, which therefore sends none of the deposits.</param>
    public async Task BeginAsync(DayNode? leaving)
    {
        timeline.CountHandover();
        IEnumerable<int[]> shares = Enumerable.Range(0, Account.Count).Chunk(Account.Count / Senders);
        foreach ((DayNode node, int[] accounts) in fleet.Wanted.Where(node => node != leaving).Zip(shares))
        {
            await fleet.AskAsync(node, $"rush {string.Join(' ', accounts.Select(Account.Id))}");
        }

        int events = 0;
        await fleet.UntilAsync($"{EventsInFlight} events are in flight", () =>
        {
            events = timeline.OpenCalls.Count(call => call.Name == Account.PersistCall);
            return events >= EventsInFlight;
        });
        timeline.Say($"{events} events are in flight");
    }

    /// <summary>Stops new deposits. It does not wait for those in flight.</summary>
    public async Task EndAsync()
    {
        foreach (DayNode node in fleet.Wanted.Where(node => node.IsAdmitted))
        {
            await fleet.AskAsync(node, "rush");
        }
    }

    public async Task DuringAsync(DayNode? leaving, Func<Task> handover)
    {
        await BeginAsync(leaving);
        await handover();
        await EndAsync();
    }
}
