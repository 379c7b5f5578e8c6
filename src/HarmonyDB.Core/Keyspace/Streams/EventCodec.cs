using System.Buffers;
using System.Text.Unicode;

namespace HarmonyDB.Keyspace;

/// <summary>
/// One event as it is sent, stored and read: its sequence number and timestamp as varints, then its tags and its data,
/// each with a varint length. The tags are a run of texts with a length each. No step has to encode it again.
/// </summary>
internal readonly ref struct EventCodec
{
    /// <summary>Reads the event at the start of <paramref name="rest"/>, and moves past it.</summary>
    /// <exception cref="KeyspaceCorruptException">It is truncated.</exception>
    public EventCodec(scoped ref ReadOnlySpan<byte> rest)
    {
        ReadOnlySpan<byte> start = rest;
        Sequence = (long)Varint.Read(ref rest);
        Timestamp = (long)Varint.Read(ref rest);
        Tags = ReadBytes(ref rest);
        Data = ReadBytes(ref rest);
        Encoded = start[..^rest.Length];
    }

    public long Sequence { get; }

    public long Timestamp { get; }

    /// <summary>For <see cref="ReadBytes"/>, until it is empty.</summary>
    public ReadOnlySpan<byte> Tags { get; }

    public ReadOnlySpan<byte> Data { get; }

    /// <summary>The whole event.</summary>
    public ReadOnlySpan<byte> Encoded { get; }

    /// <summary>Reads a length and as many bytes, and moves past them.</summary>
    /// <exception cref="KeyspaceCorruptException">They are truncated.</exception>
    public static ReadOnlySpan<byte> ReadBytes(scoped ref ReadOnlySpan<byte> rest)
    {
        ulong length = Varint.Read(ref rest);
        ReadOnlySpan<byte> bytes = length <= (ulong)rest.Length
            ? rest[..(int)length]
            : throw new KeyspaceCorruptException($"An event has a part of {length} bytes, and {rest.Length} left.");
        rest = rest[bytes.Length..];
        return bytes;
    }

    /// <summary>Writes a varint.</summary>
    public static void Write(IBufferWriter<byte> output, long number) =>
        output.Advance(Varint.Write(output.GetSpan(Varint.BytesMax), (ulong)number));

    /// <summary>Writes a length and as many bytes.</summary>
    public static void Write(IBufferWriter<byte> output, ReadOnlySpan<byte> bytes)
    {
        Write(output, bytes.Length);
        output.Write(bytes);
    }

    /// <summary>A valid run of events, with an offset added to their sequence numbers.</summary>
    public static ReadOnlySpan<byte> Renumber(ReadOnlySpan<byte> run, long offset)
    {
        if (offset == 0)
        {
            return run;
        }

        var output = new ArrayBufferWriter<byte>(run.Length + (2 * Varint.BytesMax));
        while (!run.IsEmpty)
        {
            ReadOnlySpan<byte> rest = new EventCodec(ref run).Encoded;
            Write(output, (long)Varint.Read(ref rest) + offset);
            output.Write(rest);
        }

        return output.WrittenSpan;
    }

    /// <summary>Whether a run of events is whole, within the limits, and ascends within a range.</summary>
    public static bool IsValidRun(ReadOnlySpan<byte> run, long first, long last)
    {
        try
        {
            for (long before = first - 1; !run.IsEmpty;)
            {
                var next = new EventCodec(ref run);
                if (next.Sequence <= before || next.Sequence > last || !AreValid(next.Tags))
                {
                    return false;
                }

                before = next.Sequence;
            }

            return true;
        }
        catch (KeyspaceCorruptException)
        {
            return false;
        }
    }

    /// <summary>
    /// Whether a page of events is whole, within the limits, and ascends within a range of positions.
    /// </summary>
    public static bool IsValidPage(ReadOnlySpan<byte> page, long after, long through, bool allowsSkipped = true)
    {
        try
        {
            for (bool isNamed = false; !page.IsEmpty; isNamed = true)
            {
                if (SkipMark.TryTake(ref page) && !allowsSkipped)
                {
                    return false;
                }

                long position = (long)Varint.Read(ref page);
                ReadOnlySpan<byte> name = ReadBytes(ref page);
                var next = new EventCodec(ref page);
                if (position <= after || position > through || next.Sequence < 1 || !AreValid(next.Tags)
                    || name.Length > StreamLayout.MaxNameBytes || (name.IsEmpty && !isNamed) || !Utf8.IsValid(name))
                {
                    return false;
                }

                after = position;
            }

            return true;
        }
        catch (KeyspaceCorruptException)
        {
            return false;
        }
    }

    /// <summary>Whether a run of tags is whole, and within the limits.</summary>
    public static bool AreValidTags(ReadOnlySpan<byte> tags)
    {
        try
        {
            return AreValid(tags);
        }
        catch (KeyspaceCorruptException)
        {
            return false;
        }
    }

    /// <summary>Whether the event has a tag.</summary>
    public bool HasTag(ReadOnlySpan<byte> tag)
    {
        for (ReadOnlySpan<byte> tags = Tags; !tags.IsEmpty;)
        {
            if (ReadBytes(ref tags).SequenceEqual(tag))
            {
                return true;
            }
        }

        return false;
    }

    private static bool AreValid(ReadOnlySpan<byte> tags)
    {
        for (int count = 1; !tags.IsEmpty; count++)
        {
            if (count > StreamLayout.MaxTags || ReadBytes(ref tags).Length is 0 or > StreamLayout.MaxNameBytes)
            {
                return false;
            }
        }

        return true;
    }
}
