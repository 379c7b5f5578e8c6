using System.Buffers.Binary;

namespace HarmonyDB.Collections;

/// <summary>What precedes the stored value of an item that has a key, as docs/internals/format.md describes.</summary>
/// <param name="Place">The item's place.</param>
/// <param name="Id">The encoded id of a waiting item. Other items have it in their stored key.</param>
/// <param name="Notes">The notes of a waiting item. Other items have them in their receipt.</param>
internal sealed record PlaceHeader(Place Place, byte[] Id, byte[] Notes)
{
    // No due time begins with it.
    private const byte Mark = 0xFF;

    public int Bytes => 1 + sizeof(long) + (3 * sizeof(int)) + Place.Key.Length + Id.Length + Notes.Length;

    /// <summary>Reads the start of a value; null if it has no complete header.</summary>
    public static PlaceHeader? Read(ReadOnlySpan<byte> value)
    {
        if (value is not [Mark, .. var rest] || !BinaryPrimitives.TryReadInt64BigEndian(rest, out long sequence))
        {
            return null;
        }

        rest = rest[sizeof(long)..];
        return Take(ref rest) is { } key && Take(ref rest) is { } id && Take(ref rest) is { } notes
            ? new PlaceHeader(new Place(key, sequence), id, notes)
            : null;
    }

    public void Write(Span<byte> value)
    {
        value[0] = Mark;
        BinaryPrimitives.WriteInt64BigEndian(value[1..], Place.Sequence);
        value = value[(1 + sizeof(long))..];
        foreach (byte[] field in (ReadOnlySpan<byte[]>)[Place.Key, Id, Notes])
        {
            BinaryPrimitives.WriteInt32BigEndian(value, field.Length);
            field.CopyTo(value[sizeof(int)..]);
            value = value[(sizeof(int) + field.Length)..];
        }
    }

    private static byte[]? Take(ref ReadOnlySpan<byte> rest)
    {
        if (!BinaryPrimitives.TryReadUInt32BigEndian(rest, out uint length) || length > rest.Length - sizeof(int))
        {
            return null;
        }

        byte[] field = rest.Slice(sizeof(int), (int)length).ToArray();
        rest = rest[(sizeof(int) + field.Length)..];
        return field;
    }
}
