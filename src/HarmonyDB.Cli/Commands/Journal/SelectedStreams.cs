using System.Runtime.CompilerServices;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>Some streams of a journal, or all.</summary>
/// <param name="streams">The journal.</param>
/// <param name="names">Distinct names; none for all streams.</param>
internal sealed class SelectedStreams(IEventStreams streams, IReadOnlyList<string> names)
{
    /// <summary>A merge holds a page of each stream. For more streams, the whole journal is read.</summary>
    public const int MaxMerged = 64;

    private const int EventsPerRead = 1024;

    public bool IsAll => names.Count == 0;

    public bool Contains(string name) => IsAll || names.Contains(name);

    /// <summary>Whether a stream with this prefix can be among them.</summary>
    public bool ContainsAny(string prefix) =>
        IsAll || names.Any(name => name.StartsWith(prefix, StringComparison.Ordinal));

    /// <summary>The streams, in the order of their names' list, or else of their creation.</summary>
    public IAsyncEnumerable<StreamInfo> ListAsync(CancellationToken cancellationToken) => IsAll
        ? streams.ListAsync(follow: false, cancellationToken)
        : ConcurrentReads.SelectAsync(names.ToAsyncEnumerable(), _ => 0, streams.GetAsync, cancellationToken);

    /// <summary>Their events up to a position, by ascending position.</summary>
    /// <param name="all">The query for all streams, with its end.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public IAsyncEnumerable<IReadOnlyList<StoredEvent>> ReadAsync(EventQuery all, CancellationToken cancellationToken)
    {
        if (IsAll)
        {
            return streams.ReadAsync(all, cancellationToken);
        }

        if (names.Count <= MaxMerged)
        {
            return MergeAsync(all, cancellationToken);
        }

        HashSet<string> wanted = [.. names];
        return streams.ReadAsync(all, cancellationToken)
            .Select(IReadOnlyList<StoredEvent> (page) => [.. page.Where(e => wanted.Contains(e.Stream))]);
    }

    private async IAsyncEnumerable<IReadOnlyList<StoredEvent>> MergeAsync(
        EventQuery all, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var pages = new PriorityQueue<Queue<StoredEvent>, long>();
        foreach (string name in names)
        {
            Add(await ReadPageAsync(name, after: 0));
        }

        while (pages.TryDequeue(out Queue<StoredEvent>? page, out long position) && position <= all.Through)
        {
            StoredEvent next = page.Dequeue();
            yield return [next];
            Add(page.Count > 0 ? page : await ReadPageAsync(next.Stream, next.SequenceNumber));
        }

        void Add(Queue<StoredEvent> page)
        {
            if (page.TryPeek(out StoredEvent? first))
            {
                pages.Enqueue(page, first.Position);
            }
        }

        // The query ends after one page: an open one would hold a node's memory while the other streams are read.
        async Task<Queue<StoredEvent>> ReadPageAsync(string name, long after)
        {
            var query = all with { Stream = name, After = after, Through = long.MaxValue, Limit = EventsPerRead };
            return new(await streams.ReadAsync(query, cancellationToken).FirstOrDefaultAsync(cancellationToken) ?? []);
        }
    }
}
