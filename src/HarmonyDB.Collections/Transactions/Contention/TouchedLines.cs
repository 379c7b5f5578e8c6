using System.Numerics;
using System.Runtime.InteropServices;

namespace HarmonyDB.Collections;

/// <summary>What a transaction does with the entry, stream or tag of a line.</summary>
[Flags]
internal enum LineUse
{
    None = 0,
    Reads = 1,
    Writes = 2,
    Updates = Reads | Writes,

    /// <summary>The line stands for a whole collection. A scan reads it, and every write writes it.</summary>
    Wide = 4,
}

/// <summary>The range of tickets in which transactions wait for an entry, a stream or a tag, and its use.</summary>
internal readonly record struct Line(KeyRange Tickets, LineUse Use)
{
    public bool IsRead => (Use & LineUse.Reads) != 0;

    public bool IsWritten => (Use & LineUse.Writes) != 0;

    public bool IsWide => (Use & LineUse.Wide) != 0;

    /// <summary>The line of a key, under a prefix. Keys with the same hash share one.</summary>
    public static Line Of(ReadOnlySpan<byte> key, byte[] prefix, LineUse use = LineUse.Updates) =>
        Of(HashOf(key), prefix, use);

    public static Line Of(uint hash, byte[] prefix, LineUse use) =>
        new(KeyRange.Of([.. prefix, .. KeyEncoding.Encode(hash)]), use);

    public static uint HashOf(ReadOnlySpan<byte> key)
    {
        uint hash = 0;
        foreach (byte next in key)
        {
            hash = BitOperations.Crc32C(hash, next);
        }

        return hash;
    }

    /// <summary>Whether another transaction's use of the line may outdate this one's reads, or the reverse.</summary>
    public bool ConflictsWith(LineUse other) =>
        (IsWritten && (other & LineUse.Reads) != 0) || (IsRead && (other & LineUse.Writes) != 0);
}

/// <summary>The lines of what an attempt has read and written. Their keys are built only under contention.</summary>
internal sealed class TouchedLines
{
    private const int MaxLines = 8192;

    private Dictionary<(byte[] Prefix, uint Hash), LineUse>? _uses;
    private byte[][] _written = [];
    private List<uint>? _updated;

    public bool IsEmpty => _uses is null;

    /// <summary>The prefixes under which it writes a line.</summary>
    public IReadOnlyList<byte[]> WrittenPrefixes => _written;

    /// <summary>The hashes of the entries, streams and tags that it both reads and writes.</summary>
    public ReadOnlySpan<uint> Updated => CollectionsMarshal.AsSpan(_updated);

    public IEnumerable<Line> All => _uses?.Select(use => Line.Of(use.Key.Hash, use.Key.Prefix, use.Value)) ?? [];

    public void Add(ReadOnlySpan<byte> key, byte[] prefix, LineUse use) => Add(Line.HashOf(key), prefix, use);

    public void Add(TouchedLines other)
    {
        foreach (((byte[] prefix, uint hash), LineUse use) in other._uses ?? [])
        {
            Add(hash, prefix, use);
        }
    }

    private void Add(uint hash, byte[] prefix, LineUse use)
    {
        if ((_uses ??= []).Count < MaxLines)
        {
            ref LineUse known = ref CollectionsMarshal.GetValueRefOrAddDefault(_uses, (prefix, hash), out _);
            if (known != LineUse.Updates && (known | use) == LineUse.Updates)
            {
                (_updated ??= []).Add(hash);
            }

            known |= use;
        }

        if ((use & LineUse.Writes) != 0 && Array.IndexOf(_written, prefix) < 0)
        {
            _written = [.. _written, prefix];
        }
    }
}
