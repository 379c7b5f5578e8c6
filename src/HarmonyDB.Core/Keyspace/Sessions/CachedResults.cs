using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Messages;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The results of a session's consecutive requests in one entry: a varint count, then for each result its varint length
/// and a <see cref="CommandResult"/>. They share one entry of the tree, so caching a batch's results costs little more
/// than caching one.
/// </summary>
internal sealed class CachedResults
{
    private const int MinBufferBytes = 1 << 10;

    // Pooled. The results follow room for their count.
    private byte[] _buffer = [];

    /// <summary>The sequence of the first result. 0 while there is none.</summary>
    public ulong FirstSequence { get; private set; }

    /// <summary>How many there are.</summary>
    public int Count { get; private set; }

    /// <summary>Their size, in bytes.</summary>
    public int AnswerBytes { get; private set; }

    private int End => Varint.BytesMax + AnswerBytes;

    /// <summary>Whether this request's result can be added: it is the next one, or the first.</summary>
    public bool Continues(ulong sequence) => Count == 0 || sequence == FirstSequence + (ulong)Count;

    /// <summary>Adds the result of a request that <see cref="Continues"/>.</summary>
    public void Add(ulong sequence, CommandResult response)
    {
        FirstSequence = Count == 0 ? sequence : FirstSequence;
        Count++;
        var bytes = response.CalculateSize();
        Reserve(Varint.BytesMax + bytes);
        AnswerBytes += Varint.Write(_buffer.AsSpan(End), (ulong)bytes);
        response.WriteTo(_buffer.AsSpan(End, bytes));
        AnswerBytes += bytes;
    }

    /// <summary>The stored form of one or more results, valid until the next change.</summary>
    public ReadOnlySpan<byte> ToBytes()
    {
        Span<byte> count = stackalloc byte[Varint.BytesMax];
        count = count[..Varint.Write(count, (ulong)Count)];
        var stored = _buffer.AsSpan((Varint.BytesMax - count.Length)..End);
        count.CopyTo(stored);
        return stored;
    }

    /// <summary>Removes all results.</summary>
    public void Clear()
    {
        ArrayPool<byte>.Shared.Return(_buffer);
        FirstSequence = 0;
        Count = 0;
        AnswerBytes = 0;
        _buffer = [];
    }

    /// <summary>How many results a stored run has.</summary>
    /// <exception cref="KeyspaceCorruptException">It is none.</exception>
    public static ulong CountOf(ReadOnlySpan<byte> stored) => Varint.Read(ref stored);

    /// <summary>Reads a result of a stored run.</summary>
    /// <param name="stored">The run.</param>
    /// <param name="position">Which; below <see cref="CountOf"/>.</param>
    /// <exception cref="KeyspaceCorruptException">The run is corrupt.</exception>
    public static CommandResult Read(ReadOnlySpan<byte> stored, ulong position)
    {
        var rest = stored;
        Varint.Read(ref rest);
        for (; position > 0; position--)
        {
            Take(ref rest);
        }

        try
        {
            return WireParser.ParseStored(CommandResult.Parser, Take(ref rest));
        }
        catch (MalformedMessageException e)
        {
            throw new KeyspaceCorruptException("A session's cached result cannot be read.", e);
        }
    }

    private void Reserve(int bytes)
    {
        if (End + bytes > _buffer.Length)
        {
            var larger = ArrayPool<byte>.Shared.Rent(Math.Max(MinBufferBytes, End + bytes));
            _buffer.CopyTo(larger, 0);
            ArrayPool<byte>.Shared.Return(_buffer);
            _buffer = larger;
        }
    }

    private static ReadOnlySpan<byte> Take(ref ReadOnlySpan<byte> rest)
    {
        var bytes = Varint.Read(ref rest);
        if (bytes > (ulong)rest.Length)
        {
            throw new KeyspaceCorruptException("A session's cached result is truncated.");
        }

        var response = rest[..(int)bytes];
        rest = rest[(int)bytes..];
        return response;
    }
}
