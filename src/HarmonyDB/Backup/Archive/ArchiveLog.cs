using System.Runtime.CompilerServices;
using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>Streams the archived writes that may have happened in a period, oldest first.</summary>
internal sealed class ArchiveLog(ArchiveContent archive, DateTimeOffset? since, DateTimeOffset? until)
{
    /// <summary>Reads a timeline, or else the current one and those before it.</summary>
    /// <exception cref="ArchiveException">Writes are missing. For a gap, it follows the last write.</exception>
    public async IAsyncEnumerable<LoggedWrite> ReadAsync(int? number, [EnumeratorCancellation] CancellationToken token)
    {
        TimelineContent[] timelines = archive.Select(number);
        foreach ((TimelineReader reader, BaseRange range) in
            from timeline in Enumerable.Reverse(timelines)
            from based in timeline.Spans
            where based.LastChunk > 0 && !(based.Base.Point.At - TimeSearch.MaxPointInterval > until)
            where based.EndsUndated || !(based.LastPoint.At + TimeSearch.MaxPointInterval < since)
            select (timeline.Reader, based))
        {
            await foreach (LoggedWrite write in ReadAsync(reader, range, token).ConfigureAwait(false))
            {
                yield return write;
            }
        }

        if (timelines is [{ Complete: not null } newest, ..] && since >= newest.Spans.Last().Base.Point.At)
        {
            // Any damage is before the period.
            yield break;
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
        DateTimeOffset? before = null;
        ulong first = await FirstChunkAsync(reader, range, token).ConfigureAwait(false);
        await foreach (ChunkObject chunk in reader.ReadChunksAsync(first, range.LastChunk, token).ConfigureAwait(false))
        {
            LoggedWrite.AllIn(reader.Number, chunk).ToList().ForEach(waiting.Enqueue);
            foreach (LoggedPoint logged in LoggedPoint.AllIn(chunk))
            {
                RestorePoint point = logged.Point;
                if (before > until)
                {
                    yield break;
                }

                while (waiting.TryPeek(out LoggedWrite? write) && write.Index <= point.Index)
                {
                    waiting.Dequeue();
                    if (!(logged.IsDated && point.At < since))
                    {
                        yield return write with { Before = before >= range.Base.Point.At ? before : null };
                    }
                }

                before = logged.IsDated ? point.At : before;
            }
        }

        foreach (LoggedWrite write in waiting.Where(_ => !(before > until)))
        {
            yield return write with { Before = before };
        }
    }

    private async Task<ulong> FirstChunkAsync(TimelineReader reader, BaseRange range, CancellationToken token)
    {
        ulong oldest = range.Base.FirstChunk;
        ulong number = since is null ? oldest
            : await reader.SeekAsync(oldest, range.LastChunk, point => point.At < since, token).ConfigureAwait(false);

        // The writes after the last dated point before the period begin in an earlier chunk.
        for (ulong? covered = null; number > oldest; number--)
        {
            ChunkObject chunk = await reader.ReadChunkAsync(number, token).ConfigureAwait(false);
            covered ??= LoggedPoint.AllIn(chunk).FindLast(p => p.IsDated && p.Point.At < since)?.Point.Index;
            if (chunk.FirstIndex <= covered + 1)
            {
                break;
            }
        }

        return number;
    }
}
