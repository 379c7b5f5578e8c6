using System.Buffers;
using Google.Protobuf;

namespace HarmonyDB.Keyspace;

/// <summary>Writes keys as the field <c>key_values</c> of a <c>KeyPage</c>, without an object for each.</summary>
/// <remarks>Not thread-safe.</remarks>
internal sealed class PackedPage : IDisposable
{
    /// <summary>A chunk of small values fits one piece of a response, and stays off the large object heap.</summary>
    public const int MaxChunkBytes = 56 << 10;

    // The tags of a StoredKeyValue in a KeyPage, and of its fields.
    public const byte EntryTag = 0x12;
    public const byte KeyTag = 0x0A;
    public const byte ValueTag = 0x12;
    public const byte CreateRevisionTag = 0x18;
    public const byte ModRevisionTag = 0x20;
    public const byte VersionTag = 0x28;
    public const byte LeaseTag = 0x30;

    private readonly byte[] _buffer = ArrayPool<byte>.Shared.Rent(MaxChunkBytes);
    private readonly List<byte[]> _chunks = [];
    private int _length;

    public int Count { get; private set; }

    /// <summary>The bytes of its keys and values.</summary>
    public long PayloadBytes { get; private set; }

    public void Add(ReadOnlySpan<byte> key, KeyRecord record)
    {
        ReadOnlySpan<byte> value = record.Value;
        int size = SizeOf(key.Length) + key.Length + SizeOf(value.Length) + value.Length
            + SizeOf(record.CreateRevision) + SizeOf(record.ModRevision) + SizeOf(record.Version)
            + SizeOf(record.Lease);
        Span<byte> rest = Reserve(SizeOf(size) + size);
        Write(ref rest, EntryTag, size);
        Write(ref rest, KeyTag, key);
        Write(ref rest, ValueTag, value);
        Write(ref rest, CreateRevisionTag, record.CreateRevision);
        Write(ref rest, ModRevisionTag, record.ModRevision);
        Write(ref rest, VersionTag, record.Version);
        Write(ref rest, LeaseTag, record.Lease);
        Count++;
        PayloadBytes += key.Length + value.Length;
    }

    /// <summary>Returns the chunks. Each has whole entries.</summary>
    public IReadOnlyList<byte[]> Finish()
    {
        EndChunk();
        return _chunks;
    }

    public void Dispose() => ArrayPool<byte>.Shared.Return(_buffer);

    // The size includes the field's tag. A field with the default value is left out.
    private static int SizeOf(long number) => number == 0 ? 0 : 1 + CodedOutputStream.ComputeInt64Size(number);

    private static void Write(ref Span<byte> target, byte tag, long number)
    {
        if (number == 0)
        {
            return;
        }

        int length = 0;
        target[length++] = tag;
        ulong rest = unchecked((ulong)number);
        for (; rest >= 0x80; rest >>= 7)
        {
            target[length++] = unchecked((byte)(rest | 0x80));
        }

        target[length++] = (byte)rest;
        target = target[length..];
    }

    private static void Write(ref Span<byte> target, byte tag, scoped ReadOnlySpan<byte> bytes)
    {
        Write(ref target, tag, bytes.Length);
        bytes.CopyTo(target);
        target = target[bytes.Length..];
    }

    private Span<byte> Reserve(int bytes)
    {
        if (_length + bytes > MaxChunkBytes)
        {
            EndChunk();
        }

        if (bytes > MaxChunkBytes)
        {
            _chunks.Add(GC.AllocateUninitializedArray<byte>(bytes));
            return _chunks[^1];
        }

        _length += bytes;
        return _buffer.AsSpan(_length - bytes, bytes);
    }

    private void EndChunk()
    {
        if (_length > 0)
        {
            _chunks.Add(_buffer[.._length]);
            _length = 0;
        }
    }
}
