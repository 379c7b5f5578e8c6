using HarmonyDB.Archive;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Node;

/// <summary>The end of a cluster's log in the archive, and whether this member's log agrees with it.</summary>
/// <param name="Timeline">The timeline that has the last readable chunk.</param>
/// <param name="Chunk">That chunk.</param>
/// <param name="IsOwnHistory">
/// Whether this member's log has the same entry as the chunk's last one; null if the log no longer reaches back that
/// far.
/// </param>
internal sealed record TimelineEnd(TimelineRecord Timeline, StoredChunk Chunk, bool? IsOwnHistory)
{
    private const int MaxDamagedChunks = 32;

    public ulong Index => Chunk.Content.LastIndex;

    /// <summary>Finds the end of a timeline or, if it is empty, of those that its cluster wrote before.</summary>
    /// <returns>Null if there is no readable chunk.</returns>
    public static async Task<TimelineEnd?> FindAsync(
        ArchiveSource source, Catalog catalog, TimelineRecord? last, CancellationToken token)
    {
        foreach (TimelineRecord timeline in catalog.HistoryOf(last).TakeWhile(t => t.ClusterId == last?.ClusterId))
        {
            var reader = new TimelineReader(source.Objects, timeline);
            List<ListedChunk> chunks = await reader.ListChunksAsync(token).ConfigureAwait(false);
            foreach (ListedChunk listed in chunks.TakeLast(MaxDamagedChunks).Reverse())
            {
                if (await reader.FindChunkAsync(listed.Number, token).ConfigureAwait(false) is { } chunk)
                {
                    return new(timeline, chunk, await IsInLogAsync(source, chunk.Content, token).ConfigureAwait(false));
                }
            }
        }

        return null;
    }

    // By Raft's log matching, an equal entry means an equal history before it.
    private static async Task<bool?> IsInLogAsync(ArchiveSource source, ChunkObject chunk, CancellationToken token)
    {
        await source.CatchUpAsync(token).ConfigureAwait(false);
        if (chunk.LastIndex > source.Read().Index)
        {
            return false;
        }

        List<Entry> own = await source.ReadLogAsync(chunk.LastIndex, chunk.LastIndex, 1, token).ConfigureAwait(false);
        return own is [var entry] ? ChunkObject.ToStored(entry).Equals(chunk.Entries[^1]) : null;
    }
}
