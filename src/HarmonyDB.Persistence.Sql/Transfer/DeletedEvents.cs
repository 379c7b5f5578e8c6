using HarmonyDB.Client;

namespace HarmonyDB.Persistence.Sql;

/// <summary>
/// Skips the copies of events that were deleted in SQL since an earlier run, while older ones of their id remain. A
/// delete of HarmonyDB would take those too.
/// </summary>
internal sealed class DeletedEvents(JournalReader reader, PluginStore store, MoveContext context)
{
    /// <summary>The name after <c>--skip</c> that allows it.</summary>
    public const string SkipName = "deleted-events";

    // The snapshots stay in SQL too.
    private static readonly RepairOptions Options =
        new("It was deleted in SQL during the move.") { Snapshots = RepairSnapshots.Keep };

    private readonly List<EventChange> _found = [];

    /// <summary>Whether there are any.</summary>
    public bool Exist => _found.Count > 0;

    /// <param name="numbers">The ids of which an earlier run has copied events.</param>
    /// <exception cref="MoveException">There are such events, and this run may not skip them.</exception>
    public async Task FindAsync(IEnumerable<IdNumbers> numbers)
    {
        foreach (IdNumbers id in numbers.Where(id => id.HasGaps || id.LastLive < id.Highest))
        {
            HashSet<long> live = [.. await reader.LiveNumbersAsync(id.Id).ConfigureAwait(false)];
            var rest = new EventQuery { Stream = id.Id, After = live.DefaultIfEmpty(id.Highest).Min() };
            await foreach (StoredEvent copy in store.PagesAsync(rest, context.Token).SelectMany(page => page)
                .Where(copy => !live.Contains(copy.SequenceNumber)).ConfigureAwait(false))
            {
                Add(copy);
            }
        }
    }

    /// <summary>Skips them. A repair takes a position, so no further row can be copied afterwards.</summary>
    public async Task SkipAsync()
    {
        foreach (EventChange change in _found)
        {
            await store.Streams.Own()
                .RepairAsync(new RepairStep(RepairKind.Skip, [change], Options), context.Token).ConfigureAwait(false);
        }

        context.Output.Line(
            $"Skipped {MoveOutput.Count(_found.Count, "event")} that SQL has deleted. No further run can copy events.");
    }

    private void Add(StoredEvent copy)
    {
        if (!context.IsLastRun || !context.Skipped.Contains(SkipName))
        {
            throw new MoveException(
                $"HarmonyDB has event {copy.SequenceNumber} of '{copy.Stream}', which was deleted in SQL since an "
                + $"earlier run. To skip such events here too, run this with --last-run --skip {SkipName} once the "
                + "application has stopped for good: no further run can copy events.");
        }

        _found.Add(new EventChange(copy.Position, EventRepairRules.HashOf(copy), null));
    }
}
