using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The position of the newest event that was swept from each journal, and from each of its tags. A reader that has not
/// passed a mark has missed an event. They are recorded from cluster version 3 on, in the system tree.
/// </summary>
/// <remarks>Tags share a bounded number of marks. Two that collide can only cause a false report.</remarks>
/// <param name="system">The tree <see cref="KeyspaceLayout.SystemTree"/>.</param>
internal sealed class DeletionMarks(TreeWriter system)
{
    private const long MarksForTags = 1 << 16;
    private const long MarkForAll = 0;

    private readonly Dictionary<long, long> _noted = [];

    /// <summary>Whether the cluster version allows them.</summary>
    public bool IsEnabled { get; set; }

    /// <summary>The mark of a tag, or of the whole journal if the tag is empty; zeros if there is none.</summary>
    public static DeletionMark Read(TreeView system, in StreamKey journal, ReadOnlySpan<byte> tag) =>
        ReadKey(system, KeyOf(journal, tag.IsEmpty ? MarkForAll : MarkOf(StreamLayout.HashOfTag(tag))));

    /// <summary>Notes a swept event, until <see cref="Write"/>. Positions must ascend.</summary>
    public void Note(long position, ReadOnlySpan<long> tagHashes)
    {
        if (IsEnabled)
        {
            _noted[MarkForAll] = position;
            foreach (long hash in tagHashes)
            {
                _noted[MarkOf(hash)] = position;
            }
        }
    }

    /// <summary>Raises the marks of a journal to what was noted.</summary>
    /// <param name="journal">The journal.</param>
    /// <param name="deletion">The <see cref="JournalRecord.Deletions"/> at which the noted events were deleted.</param>
    /// <param name="isPurge">Whether their stream was purged. That is an erasure, which no reader reports.</param>
    public void Write(in StreamKey journal, long deletion, bool isPurge)
    {
        Span<byte> value = stackalloc byte[3 * Varint.BytesMax];
        foreach ((long mark, long position) in _noted)
        {
            byte[] key = KeyOf(journal, mark);
            DeletionMark old = ReadKey(new TreeView(system), key);
            var raised = new DeletionMark(
                Math.Max(old.Position, position),
                Math.Max(old.Deletion, deletion),
                isPurge ? old.Missed : Math.Max(old.Missed, position));
            if (raised != old)
            {
                int length = Varint.Write(value, (ulong)raised.Position);
                length += Varint.Write(value[length..], (ulong)raised.Deletion);
                length += Varint.Write(value[length..], (ulong)raised.Missed);
                system.Put(key, value[..length]);
            }
        }

        _noted.Clear();
    }

    private static long MarkOf(long tagHash) => 1 + (tagHash % MarksForTags);

    private static byte[] KeyOf(in StreamKey journal, long mark) => [.. "deleted"u8, .. journal.With(mark).Span];

    private static DeletionMark ReadKey(TreeView system, byte[] key)
    {
        if (!system.TryGet(key, out ReadOnlySpan<byte> stored))
        {
            return default;
        }

        // Releases before 0.11.0 stored only the position.
        long position = (long)Varint.Read(ref stored);
        long deletion = stored.IsEmpty ? 0 : (long)Varint.Read(ref stored);
        return new(position, deletion, stored.IsEmpty ? position : (long)Varint.Read(ref stored));
    }
}

/// <summary>What was swept from a journal or a tag.</summary>
/// <param name="Position">That of the newest such event.</param>
/// <param name="Deletion">None was deleted at a higher <see cref="JournalRecord.Deletions"/>.</param>
/// <param name="Missed">The position of the newest that was deleted without a purge.</param>
internal readonly record struct DeletionMark(long Position, long Deletion, long Missed);
