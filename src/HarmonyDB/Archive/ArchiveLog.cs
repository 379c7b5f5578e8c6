using System.Runtime.CompilerServices;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Archive;

/// <summary>Streams the archived writes that may have happened in a period, oldest first.</summary>
internal sealed class ArchiveLog(ArchiveContent archive, DateTimeOffset? since, DateTimeOffset? until)
{
    // Even an idle leader sets a point each minute.
    private static readonly TimeSpan MaxPointInterval = TimeSpan.FromMinutes(2);

    /// <summary>Reads a timeline, or else the current one and those before it.</summary>
    /// <exception cref="ArchiveException">Writes are missing. For a gap, it follows the last write.</exception>
    public async IAsyncEnumerable<LoggedWrite> ReadAsync(int? number, [EnumeratorCancellation] CancellationToken token)
    {
        TimelineContent[] timelines = archive.Select(number);
        foreach ((TimelineReader reader, BaseRange range) in
            from timeline in Enumerable.Reverse(timelines)
            from based in timeline.Ranges.DistinctBy(each => each.LastChunk)
            where !(based.LastPoint.At + MaxPointInterval < since || based.Base.Point.At - MaxPointInterval > until)
            select (timeline.Reader, based))
        {
            await foreach (LoggedWrite write in ReadAsync(reader, range, token).ConfigureAwait(false))
            {
                yield return write;
            }
        }

        ArchiveException? problem = timelines.SelectMany(timeline => timeline.Reader.Problems).FirstOrDefault();
        if (problem is not null || timelines is not [{ Complete: not null }, ..])
        {
            throw new ArchiveException(
                problem?.Failure ?? ArchiveFailure.NotRestorable,
                $"{problem?.Message ?? "A timeline is listed only if it has a base."} {archive.Restorable}");
        }
    }

    // A point is logged some entries after its index, so a write waits for the first point that includes it.
    private async IAsyncEnumerable<LoggedWrite> ReadAsync(
        TimelineReader reader, BaseRange range, [EnumeratorCancellation] CancellationToken token)
    {
        var waiting = new Queue<LoggedWrite>();
        DateTimeOffset? before = null, latest = null;
        ulong first = await FirstChunkAsync(reader, range, token).ConfigureAwait(false);
        await foreach (ChunkObject chunk in reader.ReadChunksAsync(first, range.LastChunk, token).ConfigureAwait(false))
        {
            WritesIn(reader.Number, chunk).ToList().ForEach(waiting.Enqueue);
            foreach (RestorePoint point in chunk.Points)
            {
                // Points share a time while a leader's clock is behind, and a restore takes the last of them.
                (before, latest) = (point.At == latest ? before : latest, point.At);
                if (before > until)
                {
                    yield break;
                }

                while (waiting.TryPeek(out LoggedWrite? write) && write.Index <= point.Index)
                {
                    waiting.Dequeue();
                    if (!(point.At < since))
                    {
                        yield return write with { Before = before >= range.Base.Point.At ? before : null };
                    }
                }
            }
        }

        foreach (LoggedWrite write in waiting.Where(_ => !(latest > until)))
        {
            yield return write with { Before = latest };
        }
    }

    private async Task<ulong> FirstChunkAsync(TimelineReader reader, BaseRange range, CancellationToken token)
    {
        ulong oldest = range.Base.FirstChunk;
        ulong number = since is null ? oldest
            : await reader.SeekAsync(oldest, range.LastChunk, point => point.At < since, token).ConfigureAwait(false);

        // The writes after that chunk's first point begin in an earlier chunk.
        for (ulong? covered = null; number > oldest; number--)
        {
            ChunkObject chunk = await reader.ReadChunkAsync(number, token).ConfigureAwait(false);
            covered ??= chunk.Points.FirstOrDefault()?.Index;
            if (chunk.FirstIndex <= covered + 1)
            {
                break;
            }
        }

        return number;
    }

    private static IEnumerable<LoggedWrite> WritesIn(int timeline, ChunkObject chunk) =>
        from entry in chunk.Entries.Index()
        where entry.Item.Kind == (uint)EntryKind.Command
        let index = chunk.FirstIndex + (ulong)entry.Index
        from write in CommandBatchDecoder.Decode(index, entry.Item.Payload.Span).Commands.Select(LoggedWrite.Of)
        where write is not null
        select write with { Timeline = timeline, Index = index };
}
