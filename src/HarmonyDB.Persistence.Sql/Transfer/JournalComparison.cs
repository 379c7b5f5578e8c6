using HarmonyDB.Client;
using static HarmonyDB.Persistence.Sql.MoveOutput;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Compares a SQL journal with one of HarmonyDB, whichever was copied from the other. Use it once.</summary>
internal sealed class JournalComparison(
    JournalReader reader, PluginStore store, MoveContext context, JournalFigures figures, SqlPlugin plugin)
{
    private static readonly TimeSpan FreeingPause = TimeSpan.FromMilliseconds(20);

    private Dictionary<string, StreamInfo> _streams = [];
    private string? _difference;
    private long _events;
    private long _tags;
    private long _gone;

    /// <summary>
    /// Whether HarmonyDB has got the events up to the last ordering, at those positions. Then no write to the tables
    /// explains one that is missing or different.
    /// </summary>
    public bool KeepsOffsets { get; init; }

    /// <summary>The position through which events are only counted; 0 to compare all.</summary>
    public long CountedThrough { get; init; }

    /// <summary>How a stored event differs from a row, apart from its tags and position; null if it does not.</summary>
    public static string? DifferenceOf(SqlEvent row, StoredEvent own, MoveContext context)
    {
        if (row.Id != own.Stream || row.SequenceNumber != own.SequenceNumber)
        {
            return $"SQL has {row} where HarmonyDB has {NameOf(own)}";
        }

        var payload = StoredPayload.Decode(own.Data);
        if (row.Timestamp != own.Timestamp || !context.HasPayload(row.Payload, payload))
        {
            return $"{row} has another payload or time";
        }

        // Not every layout has a column for the writer, and the way back fills in a missing one.
        bool hasSameWriter =
            row.Payload.WriterGuid is "" || payload.WriterGuid is "" || row.Payload.WriterGuid == payload.WriterGuid;
        return hasSameWriter ? null : $"{row} has another writer";
    }

    /// <summary>Compares the events, their order and tags, and each id's highest number.</summary>
    /// <exception cref="MoveException">They differ in a way that no write explains.</exception>
    public async Task<Comparison> RunAsync(Dictionary<string, IdNumbers> numbers)
    {
        _streams = await store.StreamsAsync(context.Token).ConfigureAwait(false);
        await CompareEventsAsync().ConfigureAwait(false);
        foreach (string id in numbers.Keys.Union(_streams.Keys))
        {
            long inSql = numbers.GetValueOrDefault(id)?.Highest ?? 0;
            long own = _streams.GetValueOrDefault(id)?.HighestSequenceNumber ?? 0;
            bool isPurged = context.AllowsPurges && !_streams.ContainsKey(id);
            bool mayHaveMovedOn = context.IsAfterSwitch && (own > inSql || isPurged);
            if (inSql != own && !mayHaveMovedOn)
            {
                _difference ??= $"'{id}' goes up to event {inSql} in SQL, and to {own} in HarmonyDB";
            }
        }

        if (CountedThrough > 0)
        {
            _difference ??= await CompareCountsAsync(numbers.Values).ConfigureAwait(false);
        }

        string compared =
            $"{Count(_events, "event")}, {Count(_tags, "tag")}, {Count(numbers.Count, "persistence id")}";
        return new Comparison(compared, _difference) { NotCompared = DescribeRest() };
    }

    private static string NameOf(StoredEvent own) => $"event {own.SequenceNumber} of '{own.Stream}'";

    private static bool HasSameTags(SqlEvent row, StoredEvent own) =>
        row.Tags.SequenceEqual(own.Tags) || row.Tags.ToHashSet().SetEquals(own.Tags);

    private string? DescribeRest()
    {
        if (CountedThrough > 0)
        {
            return $"the payloads, times, tags and writers of {Count(figures.Events - _events, "event")} up to offset "
                + $"{CountedThrough}, which an earlier run has copied. Their ids, numbers and count are equal";
        }

        return _gone > 0 ? $"{Count(_gone, "event")} that HarmonyDB has deleted or purged" : null;
    }

    private async Task CompareEventsAsync()
    {
        IAsyncEnumerator<StoredEvent> stored = store
            .PagesAsync(new EventQuery { After = CountedThrough }, context.Token)
            .SelectMany(page => page).GetAsyncEnumerator(context.Token);
        await using var disposal = stored.ConfigureAwait(false);
        bool hasStored = await stored.MoveNextAsync().ConfigureAwait(false);
        long after = CountedThrough > 0 ? CountedThrough : long.MinValue;
        await foreach (List<SqlEvent> page in reader.PagesAsync(after, figures.LastOrdering, context.Token)
            .ConfigureAwait(false))
        {
            foreach (SqlEvent row in page)
            {
                // The application may have deleted these since they were copied.
                while (KeepsOffsets && hasStored && stored.Current.Position < row.Ordering)
                {
                    _difference ??= $"SQL lacks {NameOf(stored.Current)}";
                    hasStored = await stored.MoveNextAsync().ConfigureAwait(false);
                }

                StoredEvent? own =
                    hasStored && (!KeepsOffsets || stored.Current.Position == row.Ordering) ? stored.Current : null;
                if (own is null && context.IsAfterSwitch && await IsGoneAsync(row).ConfigureAwait(false))
                {
                    _gone++;
                    continue;
                }

                if (!Compare(row, own))
                {
                    return;
                }

                hasStored = await stored.MoveNextAsync().ConfigureAwait(false);
            }

            context.Output.Progress("Verifying", _events + _gone, figures.Events);
        }

        if (hasStored && !context.IsAfterSwitch)
        {
            _difference ??= $"SQL lacks {NameOf(stored.Current)}";
        }
    }

    // An id that HarmonyDB lacks may never have arrived, so only the operator can say that it was purged.
    private async ValueTask<bool> IsGoneAsync(SqlEvent row)
    {
        if (_streams.GetValueOrDefault(row.Id) is not { HighestSequenceNumber: > 0 } listed)
        {
            return context.AllowsPurges;
        }

        if (listed.DeletedThrough >= row.SequenceNumber)
        {
            return true;
        }

        // The application may have deleted it since the streams were listed.
        StreamInfo now = await store.GetAsync(row.Id, context.Token).ConfigureAwait(false);
        _streams[row.Id] = now;
        if (now.DeletedThrough >= row.SequenceNumber || !context.AllowsPurges)
        {
            return now.DeletedThrough >= row.SequenceNumber;
        }

        // An id that was purged has no copied event, also if it has begun again.
        StoredEvent? first = await store.FirstAsync(row.Id, 0, context.Token).ConfigureAwait(false);
        return (first is null || first.Position > figures.LastOrdering) && _streams.Remove(row.Id);
    }

    // Returns whether the comparison can go on.
    private bool Compare(SqlEvent row, StoredEvent? own)
    {
        if ((own is null ? $"HarmonyDB lacks {row}" : DifferenceOf(row, own, context)) is { } difference)
        {
            _difference ??= difference;
            return KeepsOffsets && !context.IsAfterSwitch ? throw Comparison.Failure(difference, plugin) : false;
        }

        if (context.KeepsOffsets && own!.Position != row.Ordering)
        {
            _difference ??= $"{row} has the ordering {row.Ordering}, and not its offset {own.Position}";
        }

        if (!HasSameTags(row, own!))
        {
            _difference ??= $"{row} has other tags";
        }

        _events++;
        _tags += row.Tags.Length;
        return true;
    }

    // An id without gaps cannot have more events in HarmonyDB. So if the others and the totals agree, all ids do.
    private async Task<string?> CompareCountsAsync(IEnumerable<IdNumbers> numbers)
    {
        foreach (IdNumbers id in numbers.Where(id => id.HasGaps || id.LastLive < id.Highest))
        {
            long own = await store.PagesAsync(new EventQuery { Stream = id.Id }, context.Token)
                .Select(page => (long)page.Count).SumAsync(context.Token).ConfigureAwait(false);
            if (own != id.Figures.Events)
            {
                return $"'{id.Id}' has {Count(id.Figures.Events, "event")} in SQL, and {own} in HarmonyDB";
            }
        }

        // Deleted events count until their space is free.
        JournalStatistics counters = await store.StatisticsAsync(context.Token).ConfigureAwait(false);
        while (counters.Pending > 0)
        {
            await Task.Delay(FreeingPause, context.Token).ConfigureAwait(false);
            counters = await store.StatisticsAsync(context.Token).ConfigureAwait(false);
        }

        // The counter includes skipped events, and those that a projection holds.
        long events = counters.Holds is [] && counters.Events == figures.Events
            ? counters.Events
            : await store.PagesAsync(new EventQuery(), context.Token)
                .Select(page => (long)page.Count).SumAsync(context.Token).ConfigureAwait(false);
        return events == figures.Events
            ? null
            : $"SQL has {Count(figures.Events, "event")}, and HarmonyDB {events}; verify names the first";
    }
}
