using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A key or key prefix in the trees of the streams: a journal's name and up to two numbers. Each part is a length
/// byte and that many bytes, a number's in big-endian, so that keys sort by their numbers.
/// </summary>
internal struct StreamKey
{
    /// <summary>Room for a journal and the name of a stream.</summary>
    public const int MaxNameKeyBytes = 1 + StreamLayout.MaxJournalBytes + StreamLayout.MaxNameBytes;

    private Buffer _bytes;
    private int _length;

    /// <summary>The prefix of all keys of a journal.</summary>
    public StreamKey(ReadOnlySpan<byte> journal)
    {
        _bytes[0] = (byte)journal.Length;
        journal.CopyTo(_bytes[1..]);
        _length = 1 + journal.Length;
    }

    /// <summary>The key.</summary>
    [UnscopedRef]
    public readonly ReadOnlySpan<byte> Span => _bytes[.._length];

    /// <summary>The journal's name in a stored key.</summary>
    public static ReadOnlySpan<byte> JournalOf(ReadOnlySpan<byte> key) => key.Slice(1, key[0]);

    /// <summary>This key followed by a number that is not negative.</summary>
    public readonly StreamKey With(long number)
    {
        StreamKey key = this;
        int count = (71 - BitOperations.LeadingZeroCount((ulong)number)) / 8;
        key._bytes[key._length++] = (byte)count;
        for (int shift = 8 * (count - 1); shift >= 0; shift -= 8)
        {
            key._bytes[key._length++] = (byte)(number >> shift);
        }

        return key;
    }

    /// <summary>This key followed by a stream's name, in a buffer of <see cref="MaxNameKeyBytes"/>.</summary>
    public readonly ReadOnlySpan<byte> With(scoped ReadOnlySpan<byte> name, Span<byte> buffer)
    {
        Span.CopyTo(buffer);
        name.CopyTo(buffer[_length..]);
        return buffer[..(_length + name.Length)];
    }

    /// <summary>The number that follows this prefix in a stored key; false if the key has another prefix.</summary>
    public readonly bool TryReadNext(ReadOnlySpan<byte> key, out long number)
    {
        number = 0;
        if (!key.StartsWith(Span))
        {
            return false;
        }

        foreach (byte part in key.Slice(_length + 1, key[_length]))
        {
            number = (number << 8) | part;
        }

        return true;
    }

    [InlineArray(1 + StreamLayout.MaxJournalBytes + (2 * (1 + sizeof(long))))]
    private struct Buffer
    {
        private byte _first;
    }
}
