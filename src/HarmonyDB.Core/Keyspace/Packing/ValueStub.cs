using System.Buffers.Binary;
using System.IO.Hashing;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>What a <see cref="PackedTree"/> holds in place of a split value.</summary>
/// <param name="Length">The length of the value.</param>
/// <param name="Start">The keys of its fragments are from this offset on.</param>
/// <param name="End">They are below this offset.</param>
/// <param name="Checksum">Of the value. Pages have their own, but a salvaged store can mix pages of two states.</param>
internal readonly record struct ValueStub(int Length, long Start, long End, uint Checksum)
{
    /// <summary>The longest stored form. The store keeps a value of this size in its leaf, whatever the key.</summary>
    public const int MaxBytes = 20;

    private const int MaxLength = 4 * StoreLimits.PageBytesMaximum;

    // Every record of a packed tree begins with a varint in its shortest form. This is a longer form of 0.
    private static ReadOnlySpan<byte> Marker => [0x80, 0];

    /// <summary>Whether a packed tree's stored value is a stub.</summary>
    public static bool IsStub(ReadOnlySpan<byte> stored) => stored.Length <= MaxBytes && stored.StartsWith(Marker);

    /// <summary>The stub under a cursor, if there is one. A large value is not read.</summary>
    public static ValueStub? At(Cursor cursor) =>
        cursor.ValueLength <= MaxBytes && IsStub(cursor.Value) ? Read(cursor.Value) : null;

    public static uint ChecksumOf(ReadOnlySpan<byte> value) => (uint)XxHash3.HashToUInt64(value);

    /// <summary>Writes the key of the fragment at an offset into 8 bytes, and returns them.</summary>
    public static ReadOnlySpan<byte> KeyOf(long offset, Span<byte> key)
    {
        BinaryPrimitives.WriteInt64BigEndian(key, offset);
        return key;
    }

    /// <exception cref="KeyspaceCorruptException">It is truncated or invalid.</exception>
    public static ValueStub Read(ReadOnlySpan<byte> stored)
    {
        ReadOnlySpan<byte> rest = stored[Marker.Length..];
        ulong length = Varint.Read(ref rest);
        long start = (long)Varint.Read(ref rest);
        ulong extent = Varint.Read(ref rest);
        return length <= MaxLength && extent <= 2 * MaxLength && start >= 0 && rest.Length == sizeof(uint)
            ? new((int)length, start, start + (long)extent, BinaryPrimitives.ReadUInt32LittleEndian(rest))
            : throw new KeyspaceCorruptException($"The stub {Convert.ToHexString(stored)} of a value is invalid.");
    }

    /// <summary>Writes the stored form into <see cref="MaxBytes"/>, and returns the part that it takes.</summary>
    public ReadOnlySpan<byte> Write(Span<byte> destination)
    {
        Marker.CopyTo(destination);
        int at = Marker.Length;
        at += Varint.Write(destination[at..], (ulong)Length);
        at += Varint.Write(destination[at..], (ulong)Start);
        at += Varint.Write(destination[at..], (ulong)(End - Start));
        BinaryPrimitives.WriteUInt32LittleEndian(destination[at..], Checksum);
        return destination[..(at + sizeof(uint))];
    }

    /// <summary>Copies the fragments into one span, which is valid as <see cref="JoinScope"/> says.</summary>
    /// <exception cref="KeyspaceCorruptException">One is missing, or belongs to another value.</exception>
    public ReadOnlySpan<byte> Join(TreeView fragments)
    {
        Span<byte> value = JoinScope.Allocate(Length);
        Span<byte> rest = value;
        if (!fragments.IsEmpty)
        {
            using Cursor cursor = fragments.OpenCursor();
            bool found = cursor.SeekCeiling(KeyOf(Start, stackalloc byte[sizeof(long)]));
            while (found && cursor.Value is var fragment && fragment.TryCopyTo(rest))
            {
                rest = rest[fragment.Length..];
                found = !rest.IsEmpty && cursor.Next();
            }
        }

        return rest.IsEmpty && ChecksumOf(value) == Checksum
            ? value
            : throw new KeyspaceCorruptException(
                $"The fragments {Start} to {End} of a value of {Length} bytes are missing, or are not its own.");
    }
}
