using System.Runtime.CompilerServices;

namespace HarmonyDB.Client;

/// <summary>
/// The events that a definition selects, with the deleted ones that are held. One with several of its tags counts once.
/// Thread-safe.
/// </summary>
internal sealed class ProjectionEvents(
    IHarmonyDb database, ProjectionDefinition definition, SharedBarrier? barrier = null)
{
    private readonly IEventStreams _streams =
        barrier?.Share(database.Streams(definition.Journal)) ?? database.Streams(definition.Journal);

    private readonly IReadOnlyList<string?> _tags = definition.Tags ?? (IReadOnlyList<string?>)[definition.Tag];

    /// <summary>The first event after a position; null if there is none.</summary>
    public async Task<StoredEvent?> FirstAsync(long after, CancellationToken cancellationToken) =>
        (await Task.WhenAll(OneOfEachTag(new() { After = after }, cancellationToken)).ConfigureAwait(false))
            .MinBy(found => found?.Position);

    /// <summary>The position of the last event in a range; null if there is none.</summary>
    public async Task<long?> LastAsync(long after, long through, CancellationToken cancellationToken) =>
        (await Task.WhenAll(OneOfEachTag(new() { After = after, Through = through, Last = 1 }, cancellationToken))
            .ConfigureAwait(false)).Max(found => found?.Position);

    /// <summary>Reads the events after a position in their order, and waits for more.</summary>
    /// <param name="after">The position.</param>
    /// <param name="missed">As <see cref="EventQuery.OnMissed"/>; it must be thread-safe.</param>
    /// <param name="cancellationToken">Ends the query.</param>
    public IAsyncEnumerable<IReadOnlyList<StoredEvent>> FollowAsync(
        long after, Action<long> missed, CancellationToken cancellationToken)
    {
        var query = new EventQuery { After = after, OnMissed = missed, IncludeHeld = true };
        return _tags is [var only]
            ? _streams.ReadAsync(query with { Tag = only, Follow = true }, cancellationToken)
            : new ProjectionEvents(database, definition, new SharedBarrier()).MergeAsync(query, cancellationToken);
    }

    // Live queries cannot be merged, since a quiet tag never says how far it is. Each round reads up to a fixed end.
    private async IAsyncEnumerable<IReadOnlyList<StoredEvent>> MergeAsync(
        EventQuery rest, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            await WaitForAnyAsync(rest, cancellationToken).ConfigureAwait(false);
            long end = (await _streams.StatisticsAsync(cancellationToken).ConfigureAwait(false)).Position;
            Dictionary<string, List<StoredEvent>> pages = _tags.ToDictionary(tag => tag!, _ => new List<StoredEvent>());
            while (rest.After < end)
            {
                foreach ((string tag, List<StoredEvent> page) in pages.Where(entry => entry.Value is []))
                {
                    page.AddRange(await _streams.ReadAsync(rest with { Tag = tag, Through = end }, cancellationToken)
                        .FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false) ?? []);
                    if (page is [])
                    {
                        pages.Remove(tag);
                    }
                }

                long through = pages.Values.Min(page => (long?)page[^1].Position) ?? end;
                List<StoredEvent> merged = [];
                foreach (List<StoredEvent> page in pages.Values)
                {
                    merged.AddRange(page.TakeWhile(stored => stored.Position <= through));
                    page.RemoveAll(stored => stored.Position <= through);
                }

                rest = rest with { After = through };
                if (merged is not [])
                {
                    yield return [.. merged.DistinctBy(stored => stored.Position).OrderBy(stored => stored.Position)];
                }
            }
        }
    }

    private async Task WaitForAnyAsync(EventQuery rest, CancellationToken cancellationToken)
    {
        using var found = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] waits = [.. OneOfEachTag(rest with { Follow = true }, found.Token)];
        Task first = await Task.WhenAny(waits).ConfigureAwait(false);
        await found.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(waits).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await first.ConfigureAwait(false);
    }

    private IEnumerable<Task<StoredEvent?>> OneOfEachTag(EventQuery query, CancellationToken cancellationToken) =>
        _tags.Select(async tag => (await _streams
            .ReadAsync(query with { Tag = tag, Limit = 1, IncludeHeld = true }, cancellationToken)
            .FirstOrDefaultAsync(cancellationToken).ConfigureAwait(false))?[0]);
}
