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

    /// <param name="numbers">The ids of which an earlier run has copied events.</param>
    /// <exception cref="MoveException">There are such events, and this run may not skip them.</exception>
    public async Task SkipAsync(IEnumerable<IdNumbers> numbers)
    {
        foreach (IdNumbers id in numbers.Where(id => id.HasGaps || id.LastLive < id.Highest))
        {
            HashSet<long> live = [.. await reader.LiveNumbersAsync(id.Id).ConfigureAwait(false)];
            var rest = new EventQuery { Stream = id.Id, After = live.DefaultIfEmpty(id.Highest).Min() };
            await foreach (StoredEvent copy in store.PagesAsync(rest, context.Token).SelectMany(page => page)
                .Where(copy => !live.Contains(copy.SequenceNumber)).ConfigureAwait(false))
            {
                await SkipAsync(copy).ConfigureAwait(false);
            }
        }
    }

    private async Task SkipAsync(StoredEvent copy)
    {
        string name = $"event {copy.SequenceNumber} of '{copy.Stream}'";

        // A repair takes a position, after which no more rows can be copied.
        if (!context.IsLastRun || !context.Skipped.Contains(SkipName))
        {
            throw new MoveException(
                $"HarmonyDB has {name}, which was deleted in SQL since an earlier run. To skip such events here too, "
                + $"run this with --last-run --skip {SkipName} while the application is stopped.");
        }

        var step = new RepairStep(RepairKind.Skip, [new(copy.Position, EventRepairRules.HashOf(copy), null)], Options);
        await ((IRepairableStreams)store.Streams).RepairAsync(step, context.Token).ConfigureAwait(false);
        context.Output.Line($"Skipped {name}, which was deleted in SQL.");
    }
}
