using System.Buffers.Binary;
using System.Text;

namespace HarmonyDB.DataFolder;

/// <summary>Reads the buckets of a bbolt database, the format of etcd's snapshots.</summary>
/// <remarks>
/// Only bbolt's meta pages have a checksum, so every offset, length and page number is checked before it is used. One
/// node is in memory at a time, and a walk reads no more pages than the file has. For one thread.
/// </remarks>
internal sealed class BoltFile
{
    /// <summary>The largest node that is read. bbolt keeps up to four values of any size in one.</summary>
    public const int MaxNodeBytes = 128 << 20;

    private const uint Magic = 0xED0CDAED;
    private const uint FormatVersion = 2;
    private const int MinPageBytes = 1 << 10;
    private const int MaxPageBytes = 1 << 16;
    private const int MaxDepth = 64;
    private const int HeaderBytes = 16;
    private const int ElementBytes = 16;
    private const int MetaBytes = 80;
    private const int BucketHeaderBytes = 16;
    private const ushort BranchKind = 1;
    private const ushort LeafKind = 2;

    private readonly Stream _file;
    private readonly Meta _meta;
    private byte[] _node = [];

    /// <summary>Reads the newest valid meta page.</summary>
    /// <param name="file">Seekable; the caller still owns it.</param>
    /// <exception cref="InvalidDataException">No meta page is valid, or the file is shorter than its pages.</exception>
    public BoltFile(Stream file)
    {
        _file = file;
        Meta? newest = ReadMeta(0);
        for (int pageBytes = MinPageBytes; pageBytes <= MaxPageBytes; pageBytes *= 2)
        {
            // The second meta page begins at the page size, which is unknown if the first one is torn.
            if ((newest is null || newest.PageBytes == pageBytes)
                && ReadMeta(pageBytes) is { } second && second.PageBytes == pageBytes
                && (newest is null || second.Transaction > newest.Transaction))
            {
                newest = second;
            }
        }

        _meta = newest ?? throw new InvalidDataException(
            "neither meta page is a little-endian one of bbolt's format 2 with a correct checksum");
        if (_meta.Pages > (ulong)(file.Length / _meta.PageBytes))
        {
            throw new InvalidDataException(
                $"it ends early: {file.Length} bytes are too few for {_meta.Pages} pages of {_meta.PageBytes} bytes");
        }
    }

    /// <summary>Receives an entry of a bucket. The spans are valid only during the call.</summary>
    public delegate void Visitor(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    private delegate void ElementVisitor(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, bool isBucket);

    /// <summary>The share of the pages in use that has been read, from 0 to 1. Free pages are never read.</summary>
    public double Progress => Math.Min(1, (double)PagesRead / Math.Max(1, _meta.Pages));

    private ulong PagesRead { get; set; }

    /// <summary>Whether a file begins with bbolt's magic number, in either byte order.</summary>
    public static bool HasMagic(Stream file)
    {
        Span<byte> head = stackalloc byte[HeaderBytes + sizeof(uint)];
        file.Position = 0;
        bool isWhole = file.ReadAtLeast(head, head.Length, throwOnEndOfStream: false) == head.Length;
        file.Position = 0;
        return isWhole
            && (U32(head, HeaderBytes) == Magic || BinaryPrimitives.ReadUInt32BigEndian(head[HeaderBytes..]) == Magic);
    }

    /// <summary>Visits the entries of a top-level bucket in key order. The visitor must not read this file.</summary>
    /// <returns>False if there is no such bucket.</returns>
    /// <exception cref="InvalidDataException">A page is corrupt.</exception>
    public bool Read(string bucket, Visitor visit)
    {
        byte[] name = Encoding.ASCII.GetBytes(bucket);
        byte[]? header = null;
        new Walk(this, "the list of buckets", (key, value, isBucket) =>
        {
            if (isBucket && key.SequenceEqual(name))
            {
                header = value.ToArray();
            }
        }).Page(_meta.Root, depth: 0);
        if (header is null)
        {
            return false;
        }

        new Walk(this, $"the bucket \"{bucket}\"", (key, value, isBucket) =>
        {
            if (isBucket)
            {
                throw new InvalidDataException(
                    $"the bucket \"{bucket}\" holds another bucket, which etcd never writes");
            }

            visit(key, value);
        }).Bucket(header);
        return true;
    }

    private static ushort U16(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt16LittleEndian(bytes[at..]);

    private static uint U32(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt32LittleEndian(bytes[at..]);

    private static ulong U64(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt64LittleEndian(bytes[at..]);

    private static ulong Fnv1a(ReadOnlySpan<byte> bytes)
    {
        ulong hash = 0xCBF29CE484222325;
        foreach (byte next in bytes)
        {
            hash = unchecked((hash ^ next) * 0x100000001B3);
        }

        return hash;
    }

    private Meta? ReadMeta(long offset)
    {
        if (offset + MetaBytes > _file.Length)
        {
            return null;
        }

        Span<byte> page = stackalloc byte[MetaBytes];
        _file.Position = offset;
        _file.ReadExactly(page);
        uint pageBytes = U32(page, 24);
        return U32(page, 16) == Magic && U32(page, 20) == FormatVersion && U64(page, 72) == Fnv1a(page[16..72])
            && pageBytes is >= MinPageBytes and <= MaxPageBytes && uint.IsPow2(pageBytes)
            ? new Meta((int)pageBytes, Root: U64(page, 32), Pages: U64(page, 56), Transaction: U64(page, 64))
            : null;
    }

    // Reads pages into the buffer, behind the first `have` of them.
    private Span<byte> ReadPages(ulong first, int have, int count)
    {
        int from = have * _meta.PageBytes, length = count * _meta.PageBytes;
        if (_node.Length < length)
        {
            Array.Resize(ref _node, Math.Clamp(2 * _node.Length, length, MaxNodeBytes));
        }

        _file.Position = ((long)first * _meta.PageBytes) + from;
        _file.ReadExactly(_node, from, length - from);
        PagesRead += (ulong)(count - have);
        return _node.AsSpan(0, length);
    }

    private sealed record Meta(int PageBytes, ulong Root, ulong Pages, ulong Transaction);

    // One pass over one tree.
    private sealed class Walk(BoltFile file, string tree, ElementVisitor visit)
    {
        private readonly ulong _pagesReadBefore = file.PagesRead;
        private byte[]? _lastKey;

        public void Bucket(ReadOnlySpan<byte> header)
        {
            ulong root = header.Length >= BucketHeaderBytes ? U64(header, 0) : throw Corrupt(0, "is cut short");
            if (root != 0)
            {
                Page(root, depth: 0);
                return;
            }

            // A small bucket has its only leaf inline.
            Leaf(0, header[BucketHeaderBytes..]);
        }

        public void Page(ulong number, int depth)
        {
            if (depth > MaxDepth || file.PagesRead - _pagesReadBefore > file._meta.Pages)
            {
                throw Corrupt(number, "is part of a cycle, or has several parents");
            }

            ReadOnlySpan<byte> node = Node(number);
            if (U16(node, 8) != BranchKind)
            {
                Leaf(number, node);
                return;
            }

            ulong[] children = new ulong[Count(number, node)];
            for (int i = 0; i < children.Length; i++)
            {
                children[i] = U64(node, HeaderBytes + (i * ElementBytes) + 8);
            }

            if (children.Length == 0)
            {
                throw Corrupt(number, "is a branch without children");
            }

            foreach (ulong child in children)
            {
                Page(child, depth + 1);
            }
        }

        private ReadOnlySpan<byte> Node(ulong number)
        {
            Meta meta = file._meta;
            if (number < 2 || number >= meta.Pages)
            {
                throw new InvalidDataException(
                    $"{tree} refers to page {number}, but data pages are 2 to {meta.Pages - 1}");
            }

            ReadOnlySpan<byte> first = file.ReadPages(number, have: 0, count: 1);
            ulong pages = U32(first, 12) + 1UL;
            if (U64(first, 0) != number)
            {
                throw Corrupt(number, $"has the header of page {U64(first, 0)}");
            }

            if (pages > meta.Pages - number)
            {
                throw Corrupt(number, "reaches beyond the last page");
            }

            if (pages > (ulong)(MaxNodeBytes / meta.PageBytes))
            {
                throw Corrupt(number, $"is over {MaxNodeBytes >> 20} MiB");
            }

            return file.ReadPages(number, have: 1, (int)pages);
        }

        private void Leaf(ulong number, ReadOnlySpan<byte> node)
        {
            int count = Count(number, node);
            if (U16(node, 8) != LeafKind)
            {
                throw Corrupt(number, $"is of kind {U16(node, 8)}, where a leaf is expected");
            }

            // Entries follow each other, so that the work for a node is bounded by its size.
            long end = HeaderBytes + (count * ElementBytes);
            ReadOnlySpan<byte> lastKey = _lastKey;
            for (int i = 0, at = HeaderBytes; i < count; i++, at += ElementBytes)
            {
                long start = at + (long)U32(node, at + 4);
                long keyBytes = U32(node, at + 8), valueBytes = U32(node, at + 12);
                if (start < end || start + keyBytes + valueBytes > node.Length)
                {
                    throw Corrupt(number, $"has its entry {i} out of bounds");
                }

                end = start + keyBytes + valueBytes;
                ReadOnlySpan<byte> key = node.Slice((int)start, (int)keyBytes);
                if (key.SequenceCompareTo(lastKey) <= 0)
                {
                    throw Corrupt(number, $"has its entry {i} out of order");
                }

                visit(key, node[(int)(start + keyBytes)..(int)end], isBucket: (U32(node, at) & 1) != 0);
                lastKey = key;
            }

            _lastKey = count > 0 ? lastKey.ToArray() : _lastKey;
        }

        private int Count(ulong number, ReadOnlySpan<byte> node) =>
            node.Length >= HeaderBytes && HeaderBytes + (U16(node, 10) * ElementBytes) <= node.Length
                ? U16(node, 10)
                : throw Corrupt(number, "is too short for its entries");

        private InvalidDataException Corrupt(ulong number, string problem) =>
            new($"{(number == 0 ? "the inline page" : $"page {number}")} of {tree} {problem}");
    }
}
