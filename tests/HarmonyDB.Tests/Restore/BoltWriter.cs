using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace HarmonyDB.Tests.DataFolder;

/// <summary>Writes a bbolt database, with few entries in a node so that small ones have deep trees.</summary>
internal sealed class BoltWriter(int pageBytes = 4096)
{
    private const int Fanout = 5;

    private readonly SortedDictionary<string, List<(byte[] Key, byte[] Value)>> _buckets = new(StringComparer.Ordinal);

    /// <summary>The entries of a bucket, to be added in key order.</summary>
    public List<(byte[] Key, byte[] Value)> this[string bucket] =>
        _buckets.TryGetValue(bucket, out var entries) ? entries : _buckets[bucket] = [];

    /// <summary>The database as a snapshot: with its SHA-256 behind it.</summary>
    public static byte[] WithHash(byte[] database) => [.. database, .. SHA256.HashData(database)];

    /// <summary>The database. Page 0 is the newer meta page.</summary>
    public byte[] ToArray()
    {
        using var file = new MemoryStream();
        file.Write(new byte[2 * pageBytes]);
        List<(byte[] Key, byte[] Value)> buckets = [];
        foreach (var (name, entries) in _buckets)
        {
            bool isInline = entries.Count <= 2 && entries.Sum(entry => entry.Value.Length) < pageBytes / 8;
            byte[] header = new byte[16];
            BinaryPrimitives.WriteUInt64LittleEndian(header, isInline ? 0 : Tree(file, entries, flags: 0));
            buckets.Add(
                (Encoding.ASCII.GetBytes(name), isInline ? [.. header, .. Leaf([.. entries], flags: 0)] : header));
        }

        ulong root = Tree(file, buckets, flags: 1);
        byte[] database = file.ToArray();
        for (int page = 0; page < 2; page++)
        {
            using var meta = new BinaryWriter(new MemoryStream(database, page * pageBytes, pageBytes));
            uint[] words =
            [
                (uint)page, 0, 4, 0, 0xED0CDAED, 2, (uint)pageBytes, 0, (uint)root, 0, 0, 0, uint.MaxValue,
                uint.MaxValue,
                (uint)(database.Length / pageBytes), 0, (uint)(9 - page), 0,
            ];
            Array.ForEach(words, meta.Write);
            meta.Write(database.Skip((page * pageBytes) + 16).Take(56)
                .Aggregate(0xCBF29CE484222325, (hash, next) => unchecked((hash ^ next) * 0x100000001B3)));
        }

        return database;
    }

    private static byte[] Leaf((byte[] Key, byte[] Value)[] entries, int flags) =>
        Node(kind: 2, entries, (node, position, entry) =>
        {
            node.Write(flags);
            node.Write(position);
            node.Write(entry.Key.Length);
            node.Write(entry.Value.Length);
        });

    private static byte[] Branch((byte[] Key, ulong Page)[] children) =>
        Node(kind: 1, [.. children.Select(child => (child.Key, Array.Empty<byte>()))], (node, position, entry) =>
        {
            node.Write(position);
            node.Write(entry.Key.Length);
            node.Write(children.First(child => child.Key == entry.Key).Page);
        });

    private static byte[] Node(
        ushort kind, (byte[] Key, byte[] Value)[] entries,
        Action<BinaryWriter, int, (byte[] Key, byte[] Value)> element)
    {
        using var bytes = new MemoryStream();
        using var node = new BinaryWriter(bytes);
        node.Write(0UL);
        node.Write(kind);
        node.Write((ushort)entries.Length);
        node.Write(0);
        int position = 16 * entries.Length;
        foreach (var entry in entries)
        {
            element(node, position, entry);
            position += entry.Key.Length + entry.Value.Length - 16;
        }

        foreach (var (key, value) in entries)
        {
            node.Write(key);
            node.Write(value);
        }

        return bytes.ToArray();
    }

    private ulong Tree(MemoryStream file, List<(byte[] Key, byte[] Value)> entries, int flags)
    {
        (byte[] Key, ulong Page)[] level =
            [.. entries.Chunk(Fanout).Select(leaf => (leaf[0].Key, Append(file, Leaf(leaf, flags))))];
        while (level.Length > 1)
        {
            level = [.. level.Chunk(Fanout).Select(branch => (branch[0].Key, Append(file, Branch(branch))))];
        }

        return level[0].Page;
    }

    private ulong Append(MemoryStream file, byte[] node)
    {
        ulong number = (ulong)(file.Length / pageBytes);
        int overflow = (node.Length - 1) / pageBytes;
        Array.Resize(ref node, (overflow + 1) * pageBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(node, number);
        BinaryPrimitives.WriteInt32LittleEndian(node.AsSpan(12), overflow);
        file.Write(node);
        return number;
    }
}
