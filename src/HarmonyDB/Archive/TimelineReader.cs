using System.Runtime.CompilerServices;
using Google.Protobuf;
using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>Reads the bases, chunks and marks of one timeline.</summary>
internal sealed class TimelineReader(ArchiveObjects objects, TimelineRecord record)
{
    public TimelineRecord Record => record;

    public int Number => record.Number;

    /// <summary>The missing and unreadable objects that were passed over.</summary>
    public List<ArchiveException> Problems { get; } = [];

    /// <summary>The readable manifests, oldest first.</summary>
    public Task<List<(BaseObject Content, ArchiveObject Stored)>> BasesAsync(CancellationToken token) =>
        ReadAllAsync(ObjectNames.Bases(Number), BaseObject.Parser, token);

    /// <summary>The readable named marks.</summary>
    public Task<List<(MarkObject Content, ArchiveObject Stored)>> MarksAsync(CancellationToken token) =>
        ReadAllAsync(ObjectNames.Marks(Number), MarkObject.Parser, token);

    /// <summary>The readable objects under a prefix, sorted by name.</summary>
    public async Task<List<(T Content, ArchiveObject Stored)>> ReadAllAsync<T>(
        string prefix, MessageParser<T> parser, CancellationToken token)
        where T : class, IMessage<T>
    {
        List<(T, ArchiveObject)> all = [];
        foreach (ArchiveObject stored in await objects.ListAsync(prefix, token).ConfigureAwait(false))
        {
            if (await TolerateAsync(objects.ReadAsync(stored.Name, parser, token)).ConfigureAwait(false) is { } content)
            {
                all.Add((content, stored));
            }
        }

        return all;
    }

    /// <summary>The chunks, in order.</summary>
    public async Task<List<(ulong Number, DateTimeOffset CreatedAt)>> ListChunksAsync(CancellationToken token)
    {
        List<(ulong Number, DateTimeOffset)> chunks = await objects.ListAsync(
            ObjectNames.Chunks(Number),
            all => all.Select(chunk => (Number: ObjectNames.NumberOf(chunk.Name), chunk.CreatedAt)),
            token).ConfigureAwait(false);
        chunks.RemoveAll(chunk => chunk.Number == 0);
        chunks.Sort();
        return chunks;
    }

    /// <summary>Finds how far each base can be replayed, from the listings and the last chunks.</summary>
    public async Task<TimelineContent> ScanAsync(CancellationToken token)
    {
        // Bases first: a manifest is written after the chunks that it needs.
        var bases = await BasesAsync(token).ConfigureAwait(false);
        var chunks = await ListChunksAsync(token).ConfigureAwait(false);
        (ulong newest, DateTimeOffset changedAt) = chunks.LastOrDefault();
        List<BaseRange> ranges = [];
        foreach ((BaseObject manifest, ArchiveObject stored) in bases)
        {
            ulong last = chunks.Aggregate(manifest.FirstChunk - 1, (end, c) => c.Number == end + 1 ? c.Number : end);
            if (last < Math.Max(newest, manifest.PointChunk))
            {
                Problems.Add(ArchiveException.Damaged(ObjectNames.Chunk(Number, last + 1), "is missing"));
            }

            for (; last >= manifest.PointChunk; last--)
            {
                if (await TolerateAsync(ReadChunkAsync(last, token)).ConfigureAwait(false) is { } end)
                {
                    ranges.Add(new BaseRange(manifest, stored.CreatedAt, last, end.LastIndex, end.Points[^1]));
                    break;
                }
            }
        }

        return new TimelineContent(this, ranges, newest, changedAt);
    }

    public async Task<ChunkObject> ReadChunkAsync(ulong number, CancellationToken token)
    {
        string name = ObjectNames.Chunk(Number, number);
        return Parse(name, await objects.ReadAsync(name, token).ConfigureAwait(false), previous: null);
    }

    /// <summary>Reads consecutive chunks, and checks that each continues the one before.</summary>
    public async IAsyncEnumerable<ChunkObject> ReadChunksAsync(
        ulong first, ulong last, [EnumeratorCancellation] CancellationToken token)
    {
        ChunkObject? previous = null;
        IEnumerable<string> names = Enumerable.Sequence(first, last, 1UL).Select(n => ObjectNames.Chunk(Number, n));
        await foreach ((string name, byte[] content) in objects.ReadAheadAsync(names, token).ConfigureAwait(false))
        {
            yield return previous = Parse(name, content, previous);
        }
    }

    /// <summary>Whether all parts of a base are listed.</summary>
    public async Task<bool> HasAllPartsAsync(BaseObject manifest, CancellationToken token)
    {
        string prefix = ObjectNames.Parts(Number) + ObjectNames.Attempt(manifest);
        List<ArchiveObject> parts = await objects.ListAsync(ObjectNames.Parts(Number), token).ConfigureAwait(false);
        return parts.Count(part => part.Name.StartsWith(prefix, StringComparison.Ordinal)) >= (int)manifest.Parts;
    }

    /// <summary>Reads the parts of a base.</summary>
    public IAsyncEnumerable<byte[]> ReadPartsAsync(BaseObject manifest, CancellationToken token) => objects
        .ReadAheadAsync(
            Enumerable.Sequence(1UL, manifest.Parts, 1UL).Select(n => ObjectNames.Part(Number, manifest, n)), token)
        .Select(part => part.Content);

    /// <summary>
    /// Finds by bisection the last readable chunk whose first point meets a condition, or else the first chunk.
    /// </summary>
    public async Task<ulong> SeekAsync(
        ulong first, ulong last, Func<RestorePoint, bool> isEarly, CancellationToken token)
    {
        while (first < last)
        {
            // A damaged chunk counts as late, so it does not prevent a restore to a time before it.
            ulong middle = last - ((last - first) / 2);
            ChunkObject? chunk = await TolerateAsync(ReadChunkAsync(middle, token)).ConfigureAwait(false);
            (first, last) =
                chunk is not null && chunk.Points.Take(1).All(isEarly) ? (middle, last) : (first, middle - 1);
        }

        return first;
    }

    private ChunkObject Parse(string name, byte[] content, ChunkObject? previous)
    {
        ChunkObject chunk = ChunkObject.Parser.ParseFrom(content);
        return chunk.TimelineId == record.Id && (previous is null || previous.Id == chunk.PreviousId)
            ? chunk
            : throw ArchiveException.Damaged(name, "belongs to another history");
    }

    private async Task<T?> TolerateAsync<T>(Task<T> read)
        where T : class
    {
        try
        {
            return await read.ConfigureAwait(false);
        }
        catch (ArchiveException e) when (e.Failure != ArchiveFailure.Unavailable && Problems.Count < 100)
        {
            Problems.Add(e);
            return null;
        }
    }
}

/// <summary>What a timeline holds.</summary>
/// <param name="Reader">Reads it.</param>
/// <param name="Ranges">Its usable bases, oldest first.</param>
/// <param name="LastChunk">The highest number of a chunk; 0 for none.</param>
/// <param name="ChangedAt">When that chunk was written, by the store's clock.</param>
internal sealed record TimelineContent(
    TimelineReader Reader, IReadOnlyList<BaseRange> Ranges, ulong LastChunk, DateTimeOffset ChangedAt)
{
    /// <summary>The newest base, if its log reaches the end of the timeline.</summary>
    public BaseRange? Complete => Ranges.LastOrDefault(range => range.LastChunk == LastChunk);
}

/// <summary>A base, and the end of the unbroken log after it.</summary>
internal sealed record BaseRange(
    BaseObject Base, DateTimeOffset CreatedAt, ulong LastChunk, ulong LastIndex, RestorePoint LastPoint);
