using System.Buffers.Binary;

namespace HarmonyDB.Storage.Tree;

/// <summary>
/// The names of nested trees in the tree of trees: a marker, each ancestor's name after its length, two zero bytes, and
/// the tree's own name. So a nested tree is an ordinary one to every tool, and the file's format is unchanged.
/// </summary>
internal static class NestedName
{
    /// <summary>The tree that maps the stored name of a tree to its sequence.</summary>
    internal static readonly byte[] Sequences = [.. Marker, 0, 0, .. "sequences"u8];

    private static ReadOnlySpan<byte> Marker => "\0harmony.nested\0"u8;

    internal static bool IsReserved(ReadOnlySpan<byte> stored) => stored.StartsWith(Marker);

    /// <summary>The prefix of the stored names of all trees below a tree.</summary>
    internal static byte[] Descendants(ReadOnlySpan<byte> stored)
    {
        ReadOnlySpan<byte> ancestors = Marker;
        ReadOnlySpan<byte> own = stored;
        if (IsReserved(stored))
        {
            int end = Marker.Length;
            while (BinaryPrimitives.ReadUInt16BigEndian(stored[end..]) is > 0 and var length)
            {
                end += sizeof(ushort) + length;
            }

            ancestors = stored[..end];
            own = stored[(end + sizeof(ushort))..];
        }

        return [.. ancestors, (byte)(own.Length >> 8), (byte)own.Length, .. own];
    }

    /// <summary>The stored name of a tree's child; with an empty name, the prefix of all its children.</summary>
    internal static byte[] Child(ReadOnlySpan<byte> parent, ReadOnlySpan<byte> name) =>
        [.. Descendants(parent), 0, 0, .. name];

    /// <summary>The keys of the tree of trees that start with a prefix, without it.</summary>
    internal static List<byte[]> List(Cursor treeOfTrees, ReadOnlySpan<byte> prefix)
    {
        List<byte[]> names = [];
        try
        {
            for (bool found = prefix.IsEmpty ? treeOfTrees.SeekFirst() : treeOfTrees.SeekCeiling(prefix);
                found && treeOfTrees.Key.StartsWith(prefix);
                found = treeOfTrees.Next())
            {
                names.Add(treeOfTrees.Key[prefix.Length..].ToArray());
            }
        }
        finally
        {
            treeOfTrees.Dispose();
        }

        return names;
    }

    /// <summary>Decodes a value of <see cref="Sequences"/>.</summary>
    internal static ulong ReadSequence(ReadOnlySpan<byte> value) => value.Length == sizeof(ulong)
        ? BinaryPrimitives.ReadUInt64LittleEndian(value)
        : throw new InvalidDataException($"The stored sequence of a tree has {value.Length} bytes instead of 8.");
}
