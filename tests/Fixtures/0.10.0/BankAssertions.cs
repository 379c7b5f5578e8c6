using HarmonyDB.Client;
using Xunit;
using static HarmonyDB.Fixtures.ReleasedRepairs;

namespace HarmonyDB.Fixtures;

/// <summary>What the journal that 0.10.0 added must hold, in the database and after an import.</summary>
internal static class BankAssertions
{
    /// <summary>Checks the events, their tags and the snapshot.</summary>
    public static async Task AssertBankEventsAsync(IEventStreams streams)
    {
        StoredEvent[] events =
            await streams.ReadAsync(new() { IncludeSkipped = true }).SelectMany(page => page).ToArrayAsync();

        Assert.Equal(
            Enumerable.Range(1, 100).Select(number => $"{number} adopting {number}"), events[..100].Select(Show));
        Assert.Equal(
            [
                "101 finishing one", "102 finishing two", "103 forgotten one", "104 dropped seen", "105 dropped unseen",
                "106 active replayed", "107 active persisted", "108 active appended",
                "109 ada transfer 1: -30", "110 bob transfer 1: 30", "111 bob transfer 2: -5", "112 ada transfer 2: 5",
                "113 loan granted", "114 loan twice", "115 loan repaid", "120 savings opened", "121 savings paid in",
            ],
            events[100..].Select(Show));
        Assert.Equal([107, 114], events.Where(stored => stored.IsSkipped).Select(stored => stored.Position));
        Assert.Equal([1, 1, 2, 2], events[108..112].Select(stored => stored.SequenceNumber));
        Assert.All(events[108..112], stored => Assert.Equal(["forgotten", "kept", "transfer"], stored.Tags.Order()));
        Assert.Equal(1, (await streams.ListSnapshotsAsync("savings", new()).SingleAsync()).SequenceNumber);

        static string Show(StoredEvent stored) => $"{stored.Position} {stored.Stream} {TextOf(stored)}";
    }

    /// <summary>Checks the records, and that only the forgotten rewrite runs again.</summary>
    public static async Task AssertBankRepairsAsync(JournalRepairs repairs)
    {
        Assert.Equal(
            [(1, "duplicate", "", 1), (2, "test", "", 1), (5, "kept", "kept", 4), (8, "forgotten", "", 4)],
            await repairs.ListAsync().Select(record => (record.Number, record.Reason, record.Rewrite, record.Events))
                .ToArrayAsync());
        await repairs.RewriteAsync("kept", "transfer", _ => throw new InvalidOperationException(), new("again"));
        RepairResult forgotten = await repairs.RewriteAsync(
            "forgotten", "transfer", old => new(old.Data) { Tags = ["transfer"] }, new("again"));
        Assert.Equal(4, forgotten.Events);
    }
}
