using HarmonyDB.Client;
using static HarmonyDB.Persistence.Sql.MoveOutput;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Compares a SQL journal with one of HarmonyDB, whichever was copied from the other. Use it once.</summary>
internal sealed class JournalComparison(
    JournalReader reader, PluginStore store, MoveContext context, JournalFigures figures)
{
    private string? _difference;
    private long _events;
    private long _tags;

    /// <summary>
    /// Whether HarmonyDB has just got the events up to the last ordering, at those positions. Then no write to the
    /// tables explains one that is missing or different.
    /// </summary>
    public bool KeepsOffsets { get; init; }

    /// <summary>How a stored event differs from a row, apart from its tags and position; null if it does not.</summary>
    public static string? DifferenceOf(SqlEvent row, StoredEvent own)
    {
        if (row.Id != own.Stream || row.SequenceNumber != own.SequenceNumber)
        {
            return $"SQL has {row} where HarmonyDB has {NameOf(own)}";
        }

        var payload = StoredPayload.Decode(own.Data);
        if (row.Timestamp != own.Timestamp || !payload.HasContentOf(row.Payload))
        {
            return $"{row} has another payload or time";
        }

        // Not every layout has a column for the writer.
        bool hasSameWriter = row.Payload.WriterGuid is "" || row.Payload.WriterGuid == payload.WriterGuid;
        return hasSameWriter ? null : $"{row} has another writer";
    }

    /// <summary>Compares the events, their order and tags, and each id's highest number.</summary>
    /// <exception cref="MoveException">They differ in a way that no write explains.</exception>
    public async Task<Comparison> RunAsync(Dictionary<string, IdNumbers> numbers)
    {
        await CompareEventsAsync().ConfigureAwait(false);
        Dictionary<string, StreamInfo> streams = await store.StreamsAsync(context.Token).ConfigureAwait(false);
        foreach (string id in numbers.Keys.Union(streams.Keys))
        {
            long inSql = numbers.GetValueOrDefault(id)?.Highest ?? 0;
            long own = streams.GetValueOrDefault(id)?.HighestSequenceNumber ?? 0;
            if (inSql != own)
            {
                _difference ??= $"'{id}' goes up to event {inSql} in SQL, and to {own} in HarmonyDB";
            }
        }

        return new Comparison(
            $"{Count(_events, "event")}, {Count(_tags, "tag")}, {Count(numbers.Count, "persistence id")}", _difference);
    }

    private static string NameOf(StoredEvent own) => $"event {own.SequenceNumber} of '{own.Stream}'";

    private static bool HasSameTags(SqlEvent row, StoredEvent own) =>
        row.Tags.SequenceEqual(own.Tags) || row.Tags.ToHashSet().SetEquals(own.Tags);

    private async Task CompareEventsAsync()
    {
        IAsyncEnumerator<StoredEvent> stored = store.PagesAsync(new EventQuery(), context.Token)
            .SelectMany(page => page).GetAsyncEnumerator(context.Token);
        await using var disposal = stored.ConfigureAwait(false);
        bool hasStored = await stored.MoveNextAsync().ConfigureAwait(false);
        await foreach (List<SqlEvent> page in reader.PagesAsync(long.MinValue, figures.LastOrdering, context.Token)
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

                if (!Compare(row, hasStored ? stored.Current : null))
                {
                    return;
                }

                hasStored = await stored.MoveNextAsync().ConfigureAwait(false);
            }

            context.Output.Progress("Verifying", _events, figures.Events);
        }

        if (hasStored)
        {
            _difference ??= $"SQL lacks {NameOf(stored.Current)}";
        }
    }

    // Returns whether the comparison can go on.
    private bool Compare(SqlEvent row, StoredEvent? own)
    {
        bool isMissing = own is null || (KeepsOffsets && own.Position != row.Ordering);
        if ((isMissing ? $"HarmonyDB lacks {row}" : DifferenceOf(row, own!)) is { } difference)
        {
            _difference ??= difference;
            return KeepsOffsets ? throw Comparison.Failure(difference) : false;
        }

        if (!HasSameTags(row, own!))
        {
            _difference ??= $"{row} has other tags";
        }

        _events++;
        _tags += row.Tags.Length;
        return true;
    }
}
