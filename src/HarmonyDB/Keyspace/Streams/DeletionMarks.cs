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

    /// <summary>The mark of a tag, or of the whole journal if the tag is empty; 0 if there is none.</summary>
    public static long Read(TreeView system, in StreamKey journal, ReadOnlySpan<byte> tag) =>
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
    public void Write(in StreamKey journal)
    {
        Span<byte> value = stackalloc byte[Varint.BytesMax];
        foreach ((long mark, long position) in _noted)
        {
            byte[] key = KeyOf(journal, mark);
            if (position > ReadKey(new TreeView(system), key))
            {
                system.Put(key, value[..Varint.Write(value, (ulong)position)]);
            }
        }

        _noted.Clear();
    }

    private static long MarkOf(long tagHash) => 1 + (tagHash % MarksForTags);

    private static byte[] KeyOf(in StreamKey journal, long mark) => [.. "deleted"u8, .. journal.With(mark).Span];

    private static long ReadKey(TreeView system, byte[] key) =>
        system.TryGet(key, out ReadOnlySpan<byte> stored) ? (long)Varint.Read(ref stored) : 0;
}
