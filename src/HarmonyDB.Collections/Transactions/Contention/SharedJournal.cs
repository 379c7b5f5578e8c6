using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>
/// Reads a journal for the bodies of a <see cref="SharedCommit"/>: the stored events, once, followed by those of the
/// earlier bodies. One call at a time.
/// </summary>
/// <param name="name">The journal.</param>
/// <param name="stored">Reads the stored events, and collects their guards.</param>
/// <param name="appends">The events of the earlier bodies.</param>
/// <param name="margin">The positions that other writers may take until the commit.</param>
internal sealed class SharedJournal(string name, JournalReader stored, SharedAppends appends, long margin)
{
    private readonly Dictionary<(string Name, bool IsTag), (long After, List<StoredEvent> Events)> _read = [];
    private JournalGuard[]? _guards;
    private long _position;

    public string Name => name;

    /// <summary>Those of all reads so far.</summary>
    public JournalGuard[] Guards => _guards ??= [.. stored.Guards.All];

    /// <inheritdoc cref="SharedAppends.FirstPosition"/>
    public long FirstPosition { get; private set; }

    /// <summary>About the size of the stored events that it holds.</summary>
    public long Bytes { get; private set; }

    /// <summary>Reads as if the earlier bodies had committed.</summary>
    public async ValueTask<EventFetch> ReadAsync(
        EventQuery query, Func<StoredEvent, long> sizeOf, CancellationToken token)
    {
        stored.SizeOf = sizeOf;
        List<StoredEvent> events = await ReadStoredAsync(query, token).ConfigureAwait(false);
        JournalGuard guard = stored.Guards.Find(query)!;
        if (query.Stream is { } stream)
        {
            guard = guard with { Highest = AddEarlier(events, stream, guard.Highest, query) };
            return EventFetch.Of(guard, events);
        }

        List<StoredEvent> earlier = [];
        foreach (string tagged in StreamsWith(query.Tag!))
        {
            var highest = new EventQuery { Stream = tagged, After = long.MaxValue };
            await ReadStoredAsync(highest, token).ConfigureAwait(false);
            AddEarlier(earlier, tagged, stored.Guards.Find(highest)!.Highest, query);
        }

        events.AddRange(earlier.Where(e => e.Position > query.After).OrderBy(e => e.Position));
        return EventFetch.Of(guard, events);
    }

    private IEnumerable<string> StreamsWith(string tag) => appends.All
        .Where(each => each.Append.Events.Any(e => e.Tags.Contains(tag))).Select(each => each.Append.Stream).Distinct();

    // Returns the stream's highest number after the earlier bodies.
    private long AddEarlier(List<StoredEvent> events, string stream, long highest, EventQuery query)
    {
        foreach ((AppendRequest append, int before) in appends.Of(stream))
        {
            long offset = append.IsRelative ? highest : 0;
            for (int i = 0; i < append.Events.Count; i++)
            {
                StreamEvent e = append.Events[i];
                long number = offset + e.SequenceNumber;
                if (query.Tag is { } tag ? e.Tags.Contains(tag) : number > query.After)
                {
                    // A body may store an event's position, so the commit must keep to it.
                    FirstPosition = FirstPosition != 0 ? FirstPosition : _position + margin + 1;
                    events.Add(new(stream, FirstPosition + before + i, number, e.Timestamp, [.. e.Tags], e.Data));
                }
            }

            highest = offset + (append.LastSequenceNumber ?? append.Events[^1].SequenceNumber);
        }

        return highest;
    }

    // The caller may change the list.
    private async ValueTask<List<StoredEvent>> ReadStoredAsync(EventQuery query, CancellationToken token)
    {
        bool isTag = query.Stream is null;
        (string Name, bool IsTag) key = (query.Stream ?? query.Tag!, isTag);
        if (!isTag && stored.Guards.Find(query)?.Highest <= query.After)
        {
            return [];
        }

        if (!_read.TryGetValue(key, out (long After, List<StoredEvent> Events) known) || known.After > query.After)
        {
            EventFetch fetch = (await stored.ReadAsync([query], token).ConfigureAwait(false))[0];
            _read[key] = known = (query.After, fetch.Events);
            _guards = null;
            _position = Math.Max(_position, fetch.Point?.Position ?? 0);
            Bytes += fetch.Events.Sum(e => (long)e.Data.Length);
        }

        return known.Events.FindAll(e => (isTag ? e.Position : e.SequenceNumber) > query.After);
    }
}
