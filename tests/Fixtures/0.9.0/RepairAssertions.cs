using HarmonyDB.Client;
using Xunit;
using static HarmonyDB.Fixtures.ReleasedRepairs;

namespace HarmonyDB.Fixtures;

/// <summary>What the journal of <see cref="ReleasedRepairs"/> must hold, in the database and after an import.</summary>
internal static class RepairAssertions
{
    private static readonly (string, long, string, long, long, long, long)[] StepRecords =
    [
        (Unfinished, 4_006, "", 0, 0, 0, 0), (Unfinished, 4_006, Unfinished, 1, 2_507, 3_530, 1_024),
        (Finished, 4_008, "", 0, 0, 0, 0), (Finished, 4_008, Finished, 1, 7, 1_030, 1_024),
        (Finished, 4_008, Finished, 1_025, 1_031, 2_054, 1_024), (Finished, 4_008, Finished, 2_049, 2_055, 2_506, 452),
    ];

    private static readonly (string, long, string, long, long, long, long)[] RewriteRecords =
        [(Unfinished, 4_006, Unfinished, 1, 2_507, 3_530, 1_024), (Finished, 4_008, Finished, 1, 7, 4_008, 2_500)];

    /// <summary>Checks the skipped, unskipped and replaced events, their tags, and the snapshots.</summary>
    public static async Task AssertEventsAsync(IEventStreams streams)
    {
        Assert.Equal(
            [
                (1, "opened", false), (2, "twice", true), (3, "paid", false), (4, "card ****", false),
                (5, "right", true), (6, "shipped", false),
            ],
            await streams.ReadAsync(new() { Stream = Order, IncludeSkipped = true }).SelectMany(page => page)
                .Select(stored => (stored.Position, TextOf(stored), stored.IsSkipped)).ToArrayAsync());
        Assert.Equal(["opened", "paid", "card ****", "shipped"], await TextsAsync(streams, Order));
        Assert.Equal(["card ****"], await TextsAsync(streams, "masked"));
        Assert.Equal(1, (await streams.ListSnapshotsAsync(Order, new()).SingleAsync()).SequenceNumber);
        Assert.Equal(Rewritten(FinishedEvents, FinishedEvents), await TextsAsync(streams, Finished));
        Assert.Equal(Rewritten(EventsPerStep, UnfinishedEvents), await TextsAsync(streams, Unfinished));
    }

    /// <summary>Checks the release's records. Call it before any new repair.</summary>
    /// <param name="repairs">Those of the journal.</param>
    /// <param name="clusterVersion">The release's. From 9 on, a rewrite has one record instead of one per step.</param>
    public static async Task AssertRecordsAsync(JournalRepairs repairs, int clusterVersion)
    {
        RepairRecord[] records = await repairs.ListAsync().ToArrayAsync();
        (RepairRecord[] steps, RepairRecord[] singles) = (records[..^6], records[^6..]);

        Assert.Equal(
            clusterVersion < 9 ? Enumerable.Range(1, 12) : [2, .. Enumerable.Range(7, 7)],
            records.Select(record => (int)record.Number));
        Assert.All(records, record => Assert.Equal(new DateTime(2024, 1, 15), record.Time.UtcDateTime.Date));
        Assert.Equal(
            clusterVersion < 9 ? StepRecords : RewriteRecords,
            steps.Select(step => (step.Rewrite, step.RewriteThrough, step.Stream, step.SequenceNumber,
                step.Position, step.LastPosition, step.Events)));
        Assert.All(steps, step => Assert.Equal(
            (RepairKind.Replace, NewUnit.Reason, NewUnit.Operator), (step.Kind, step.Reason, step.Operator)));
        Assert.Equal(
            [
                (RepairKind.Skip, 2, "duplicate", "root", 0), (RepairKind.Skip, 3, "mistake", "root", 1),
                (RepairKind.Unskip, 3, "correct", "root", 0), (RepairKind.Replace, 4, "mask", "root", 0),
                (RepairKind.Skip, 5, "faulty", "root", 0), (RepairKind.Replace, 5, "corrected", "", 0),
            ],
            singles.Select(one => (one.Kind, one.SequenceNumber, one.Reason, one.User, one.DeletedSnapshots)));
        Assert.All(singles, one => Assert.Equal(
            ("", Order, one.SequenceNumber, 1), (one.Rewrite, one.Stream, one.Position, one.Events)));
    }

    /// <summary>Calls both rewrites twice. Only what the unfinished one had left may change, and only once.</summary>
    public static async Task AssertRewritesContinueAsync(IHarmonyDb database, string journal)
    {
        var repairs = new JournalRepairs(database, journal);
        IEventStreams streams = database.Streams(journal);
        for (int call = 0; call < 2; call++)
        {
            RepairResult finished =
                await repairs.RewriteAsync(Finished, Finished, AddPlus, NewUnit with { KeepsMeaning = true });
            RepairResult continued = await repairs.RewriteAsync(Unfinished, Unfinished, AddPlus, NewUnit);

            Assert.Equal((RepairOutcome.Done, FinishedEvents), (finished.Outcome, finished.Events));
            Assert.Equal((RepairOutcome.Done, UnfinishedEvents), (continued.Outcome, continued.Events));
            Assert.Equal(Rewritten(FinishedEvents, FinishedEvents), await TextsAsync(streams, Finished));
            Assert.Equal(Rewritten(UnfinishedEvents, UnfinishedEvents), await TextsAsync(streams, Unfinished));
        }
    }

    /// <summary>The payloads of the events that have a tag, and are not skipped.</summary>
    public static ValueTask<string[]> TextsAsync(IEventStreams streams, string tag) =>
        streams.ReadAsync(new() { Tag = tag }).SelectMany(page => page).Select(TextOf).ToArrayAsync();

    // The last event is the one that the rewrite does not cover.
    private static IEnumerable<string> Rewritten(int through, int covered) =>
        Enumerable.Range(1, covered + 1).Select(number => number <= through ? $"{number}+" : $"{number}");
}
