using HarmonyDB.Messages;

namespace HarmonyDB.Archive;

/// <summary>Finds how far each base of a timeline can be replayed, from the listings and a few objects.</summary>
/// <remarks>
/// A size that differs from the recorded one only raises suspicion, since a store may list sizes of its own. Reading
/// the object decides.
/// </remarks>
internal sealed class TimelineScan(TimelineReader reader, List<ListedChunk> chunks, CancellationToken token)
{
    private readonly Dictionary<ulong, ChunkSummary?> _read = [];

    /// <param name="reader">The timeline. It collects the problems.</param>
    /// <param name="source">The timeline that it builds on; null to find only its own bases.</param>
    /// <param name="token">Cancels it.</param>
    public static async Task<TimelineContent> RunAsync(
        TimelineReader reader, TimelineContent? source, CancellationToken token)
    {
        // Manifests first: they are written after the parts and chunks that they need.
        List<ArchiveObject> manifests =
            await reader.Objects.ListAsync(ObjectNames.Bases(reader.Number), token).ConfigureAwait(false);
        List<ListedChunk> chunks = await reader.ListChunksAsync(token).ConfigureAwait(false);
        var scan = new TimelineScan(reader, chunks, token);
        BaseRange?[] ranges =
        [
            await scan.InheritAsync(source, hasBases: manifests.Count > 0).ConfigureAwait(false),
            .. await scan.FollowAllAsync(manifests).ConfigureAwait(false),
        ];
        ulong newest = manifests.Select(manifest => ObjectNames.NumberOf(manifest.Name)).DefaultIfEmpty().Max();
        return new TimelineContent(reader, [.. ranges.OfType<BaseRange>()], chunks, newest);
    }

    private async Task<List<BaseRange?>> FollowAllAsync(List<ArchiveObject> manifests)
    {
        List<ArchiveObject> parts = manifests is []
            ? []
            : await reader.Objects.ListAsync(ObjectNames.Parts(reader.Number), token).ConfigureAwait(false);
        Dictionary<string, long> sizes = parts.DistinctBy(part => part.Name).ToDictionary(p => p.Name, p => p.Bytes);
        List<BaseRange?> ranges = [];
        foreach ((BaseObject manifest, ArchiveObject stored) in
            await reader.ReadAllAsync(manifests, BaseObject.Parser, token).ConfigureAwait(false))
        {
            if (await HasAllPartsAsync(manifest, sizes).ConfigureAwait(false))
            {
                ranges.Add(await FollowAsync(manifest, stored.CreatedAt).ConfigureAwait(false));
            }
        }

        return ranges;
    }

    // The source's state stands in for a base, until pruning expires the beginning of this timeline.
    private async Task<BaseRange?> InheritAsync(TimelineContent? content, bool hasBases)
    {
        if (reader.Record.Source is not { } source || content?.BaseOf(source.Index) is not { } inherited
            || await reader.Objects.AnyAsync(ObjectNames.Expiries(reader.Number), token).ConfigureAwait(false))
        {
            return null;
        }

        var start = new RestorePoint { Index = source.StartIndex, Time = source.Time };
        var manifest = new BaseObject
        {
            TimelineId = reader.Record.Id,
            Index = start.Index,
            FirstChunk = 1,
            Point = start,
        };
        if (chunks is [] && !reader.Record.IsLive)
        {
            return null;
        }

        if (chunks is [] && !hasBases && !reader.Record.HasLog)
        {
            return new BaseRange(manifest, inherited.CreatedAt, 0, start.Index, start);
        }

        // Release 0.4.0 begins its log later.
        if (await SummarizeAsync(1).ConfigureAwait(false) is not { } first || first.FirstIndex > start.Index + 1)
        {
            return null;
        }

        BaseRange? range = await FollowAsync(manifest, inherited.CreatedAt).ConfigureAwait(false);
        for (ulong number = 1; number <= range?.LastChunk && !range.HasPoints; number++)
        {
            ChunkSummary? chunk = await SummarizeAsync(number).ConfigureAwait(false);
            if (chunk?.Points.FirstOrDefault(point => point.Index >= start.Index) is { } earliest)
            {
                start.Time = earliest.Time;
                manifest.PointChunk = number;
            }
        }

        return range;
    }

    private async Task<bool> HasAllPartsAsync(BaseObject manifest, Dictionary<string, long> sizes)
    {
        string? suspect = null;
        for (int i = 0; i < (int)manifest.Parts; i++)
        {
            string name = ObjectNames.Part(reader.Number, manifest, (ulong)i + 1);
            if (!sizes.TryGetValue(name, out long bytes))
            {
                reader.Problems.Add(ArchiveException.Damaged(name, "is missing"));
                return false;
            }

            if (i < manifest.PartBytes.Count ? bytes != manifest.PartBytes[i] : bytes < ObjectCodec.MinBytes)
            {
                suspect ??= name;
            }
        }

        return suspect is null
            || await reader.TolerateAsync(reader.Objects.ReadAsync(suspect, token)).ConfigureAwait(false) is not null;
    }

    private async Task<BaseRange?> FollowAsync(BaseObject manifest, DateTimeOffset createdAt)
    {
        ulong last = chunks.Aggregate(manifest.FirstChunk - 1, (end, c) => c.Number == end + 1 ? c.Number : end);
        if (last < Math.Max(chunks.LastOrDefault().Number, manifest.PointChunk))
        {
            reader.Problems.Add(ArchiveException.Damaged(ObjectNames.Chunk(reader.Number, last + 1), "is missing"));
        }

        while (last >= Math.Max(manifest.FirstChunk, manifest.PointChunk))
        {
            if (await SummarizeAsync(last).ConfigureAwait(false) is not { } end)
            {
                last--;
            }
            else if (await FindSuspectAsync(manifest.FirstChunk, last, end).ConfigureAwait(false) is { } suspect
                && await SummarizeAsync(suspect).ConfigureAwait(false) is null)
            {
                last = suspect - 1;
            }
            else
            {
                RestorePoint point = end.Points.LastOrDefault() ?? manifest.Point;
                return new BaseRange(manifest, createdAt, last, end.LastIndex, point)
                {
                    EndsUndated = await EndsUndatedAsync(manifest.FirstChunk, last).ConfigureAwait(false),
                };
            }
        }

        return null;
    }

    // The last chunks may log no point, as when a follower uploads its last entries before it stops.
    private async Task<bool> EndsUndatedAsync(ulong first, ulong last)
    {
        for (ulong after = last + 1; after > first; after--)
        {
            if (await SummarizeAsync(after - 1).ConfigureAwait(false) is { LastLogged: { } point })
            {
                return !point.IsDated;
            }
        }

        return false;
    }

    // Each chunk has the size of those before it, so a bisection finds where the listing begins to differ.
    private async Task<ulong?> FindSuspectAsync(ulong first, ulong last, ChunkSummary end)
    {
        if (chunks.Find(c => c.Number >= first && c.Number < last && c.Bytes < ObjectCodec.MinBytes)
            is { Number: > 0 } empty)
        {
            return empty.Number;
        }

        ulong from = Math.Max(first, end.SizeBefore?.FromChunk ?? last);
        if (await SummarizeAsync(from).ConfigureAwait(false) is not { } start)
        {
            return from;
        }

        bool Matches(ulong number, ChunkSummary? chunk) => chunk is not null
            && (chunk.SizeBefore?.Bytes ?? 0) - (start.SizeBefore?.Bytes ?? 0)
                == chunks.Where(c => c.Number >= from && c.Number < number).Sum(c => c.Bytes);

        if (Matches(last, end))
        {
            return null;
        }

        return 1 + await Bisection.LastAsync(
            from, last - 1, async n => Matches(n, await SummarizeAsync(n).ConfigureAwait(false))).ConfigureAwait(false);
    }

    private async Task<ChunkSummary?> SummarizeAsync(ulong number)
    {
        if (!_read.TryGetValue(number, out ChunkSummary? summary))
        {
            ChunkObject? chunk = await reader.TryReadChunkAsync(number, token).ConfigureAwait(false);
            _read[number] = summary = chunk is null ? null : new ChunkSummary(
                chunk.FirstIndex,
                chunk.LastIndex,
                chunk.Points,
                chunk.SizeBefore,
                LoggedPoint.AllIn(chunk).LastOrDefault());
        }

        return summary;
    }

    private sealed record ChunkSummary(
        ulong FirstIndex, ulong LastIndex, IList<RestorePoint> Points, LogSize? SizeBefore, LoggedPoint? LastLogged);
}
