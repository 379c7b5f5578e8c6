using System.Buffers.Binary;
using System.IO.Hashing;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// What restores and recoveries have recorded, so that no number of an earlier cluster is given out again: the floor
/// for new journals and sessions, and the positions that each journal has skipped.
/// </summary>
/// <remarks>
/// The records are in the system tree. Like the configuration they are outside the state hash, so a restore does not
/// change the hash of a database that has only keys.
/// </remarks>
/// <param name="system">The tree <see cref="KeyspaceLayout.SystemTree"/>.</param>
internal readonly struct RestoreMarks(TreeView system)
{
    // More than a cluster writes between two backups.
    private const long MinJump = 1L << 40;
    private const int SpreadBits = 46;

    private static ReadOnlySpan<byte> FloorKey => "restore-floor"u8;

    private static ReadOnlySpan<byte> GapPrefix => "restore-gap"u8;

    /// <summary>No earlier cluster has appended at a position above it. 0 if there was no restore.</summary>
    public long Floor => system.TryGet(FloorKey, out ReadOnlySpan<byte> stored) ? (long)Varint.Read(ref stored) : 0;

    /// <summary>
    /// How far a new cluster moves its numbers. It depends on the cluster's id, so members that are restored one by one
    /// agree, and two clusters that are made from one snapshot use different numbers.
    /// </summary>
    public static long JumpOf(ulong clusterId)
    {
        Span<byte> id = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(id, clusterId);
        return MinJump + (long)(XxHash3.HashToUInt64(id) >> (64 - SpreadBits));
    }

    /// <summary>Stores the floor.</summary>
    public static void WriteFloor(TreeWriter system, long floor) => Write(system, FloorKey, floor);

    /// <summary>Records that a journal has skipped the positions between two others.</summary>
    public static void WriteGap(TreeWriter system, in StreamKey journal, long keptThrough, long resumedAfter) =>
        Write(system, [.. GapPrefix, .. journal.With(resumedAfter).Span], keptThrough);

    /// <summary>The gap of the restore that has lost a position; null if none has.</summary>
    public SkippedPositions? FindLoss(in StreamKey journal, JournalRecord counters, long position)
    {
        // A journal that the last restore did not have records its gap with its first append.
        SkippedPositions? gap = counters.End < Floor
            ? new SkippedPositions { KeptThrough = counters.End, ResumedAfter = Floor }
            : null;

        // A position beyond the end comes from another cluster that was restored from the same history.
        return position > counters.End
            ? gap ?? FindGap(journal, long.MaxValue, isLast: true)
            : FindGap(journal, position + 1, isLast: false) is { } next && next.KeptThrough < position ? next : null;
    }

    private static void Write(TreeWriter system, ReadOnlySpan<byte> key, long number)
    {
        Span<byte> value = stackalloc byte[Varint.BytesMax];
        system.Put(key, value[..Varint.Write(value, (ulong)number)]);
    }

    // The journal's first gap that ends at or after a position, or its last one that ends at or before it.
    private SkippedPositions? FindGap(in StreamKey journal, long position, bool isLast)
    {
        if (system.IsEmpty)
        {
            return null;
        }

        byte[] key = [.. GapPrefix, .. journal.With(position).Span];
        using Cursor cursor = system.OpenCursor();
        bool isFound = isLast ? cursor.SeekFloor(key) : cursor.SeekCeiling(key);
        if (!isFound || !cursor.Key.StartsWith(GapPrefix)
            || !journal.TryReadNext(cursor.Key[GapPrefix.Length..], out long resumedAfter))
        {
            return null;
        }

        ReadOnlySpan<byte> value = cursor.Value;
        return new SkippedPositions { KeptThrough = (long)Varint.Read(ref value), ResumedAfter = resumedAfter };
    }
}
