using System.Buffers;
using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Streams;

/// <summary>Converts the API's names and events to their bytes, and back.</summary>
internal static class StreamEncoding
{
    // A lone surrogate would otherwise become U+FFFD, and two names one.
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    /// <summary>Encodes the name of a journal.</summary>
    public static ByteString Journal(string name)
    {
        byte[] bytes = Encode(name);
        return Checked(bytes, StreamLayout.Problem(bytes.Length, 0, needsName: false));
    }

    /// <summary>Encodes the name of a stream or a tag.</summary>
    public static ByteString Name(string name)
    {
        byte[] bytes = Encode(name);
        return Checked(bytes, StreamLayout.Problem(0, bytes.Length, needsName: true));
    }

    /// <summary>Encodes the events of an append.</summary>
    /// <exception cref="InvalidRequestException">They break a rule or a limit.</exception>
    public static ReadOnlyMemory<byte> Encode(IReadOnlyList<StreamEvent> events, SequenceRange range)
    {
        long bytes = Varint.BytesMax;
        for (int i = 0; i < events.Count; i++)
        {
            bytes += events[i].Data.Length + (2 * Varint.BytesMax) + (32 * events[i].Tags.Count);
        }

        var run = new ArrayBufferWriter<byte>((int)Math.Min(bytes, StreamLayout.MaxAppendBytes));
        ArrayBufferWriter<byte>? tags = null;
        for (int i = 0; i < events.Count; i++)
        {
            StreamEvent next = events[i];
            Write(run, ref tags, next.SequenceNumber, next.Timestamp, next.Tags, next.Data.Span);
        }

        return range.First >= 1 && range.Last >= range.First
            && EventCodec.IsValidRun(run.WrittenSpan, range.First, range.Last)
            ? run.WrittenMemory
            : throw new InvalidRequestException(
                InvalidRequestReason.Malformed,
                $"An append needs sequence numbers that ascend from 1 or more (it has {range.First} to {range.Last}), "
                + $"and at most {StreamLayout.MaxTags} tags for each event.");
    }

    /// <summary>Encodes the events of an import, as a page.</summary>
    /// <exception cref="InvalidRequestException">They break a rule or a limit.</exception>
    public static ReadOnlyMemory<byte> Encode(IReadOnlyList<StoredEvent> events, PositionRange range)
    {
        var page = new ArrayBufferWriter<byte>();
        ArrayBufferWriter<byte>? tags = null;
        for (int i = 0; i < events.Count; i++)
        {
            StoredEvent next = events[i];
            if (next.IsSkipped)
            {
                EventCodec.Write(page, SkipMark.BeforePosition);
            }

            EventCodec.Write(page, next.Position);
            EventCodec.Write(page, i > 0 && events[i - 1].Stream == next.Stream ? [] : Name(next.Stream).Span);
            Write(page, ref tags, next.SequenceNumber, next.Timestamp, next.Tags, next.Data.Span);
        }

        return StreamLayout.Problem(new StreamCommand { Import = range }) is null
            && EventCodec.IsValidPage(page.WrittenSpan, range.After, range.Through)
            ? page.WrittenMemory
            : throw new InvalidRequestException(
                InvalidRequestReason.Malformed,
                $"An import needs positions that ascend from above {range.After} to {range.Through} (at most 2^62), "
                + $"sequence numbers from 1, and at most {StreamLayout.MaxTags} tags for each event.");
    }

    /// <summary>Decodes the events of a page.</summary>
    public static List<StoredEvent> Decode(ReadOnlyMemory<byte> page)
    {
        List<StoredEvent> events = [];
        string stream = "";
        for (ReadOnlySpan<byte> rest = page.Span; !rest.IsEmpty;)
        {
            bool isSkipped = SkipMark.TryTake(ref rest);
            long position = (long)Varint.Read(ref rest);
            stream = EventCodec.ReadBytes(ref rest) is { IsEmpty: false } name ? Encoding.UTF8.GetString(name) : stream;
            var next = new EventCodec(ref rest);
            ReadOnlyMemory<byte> data = page.Slice(page.Length - rest.Length - next.Data.Length, next.Data.Length);
            IReadOnlyList<string> tags = next.Tags.IsEmpty ? Array.Empty<string>() : DecodeTags(next.Tags);
            events.Add(new(stream, position, next.Sequence, next.Timestamp, tags, data) { IsSkipped = isSkipped });
        }

        return events;
    }

    private static void Write(
        ArrayBufferWriter<byte> output,
        ref ArrayBufferWriter<byte>? tagBuffer,
        long sequence,
        long timestamp,
        IReadOnlyCollection<string> tags,
        ReadOnlySpan<byte> data)
    {
        tagBuffer?.ResetWrittenCount();
        foreach (string tag in tags)
        {
            EventCodec.Write(tagBuffer ??= new(64), Name(tag).Span);
        }

        EventCodec.Write(output, sequence);
        EventCodec.Write(output, timestamp);
        EventCodec.Write(output, tagBuffer is null ? [] : tagBuffer.WrittenSpan);
        if ((long)output.WrittenCount + Varint.BytesMax + data.Length > StreamLayout.MaxAppendBytes)
        {
            throw new InvalidRequestException(
                InvalidRequestReason.RequestTooLarge,
                $"The events of one append may take {StreamLayout.MaxAppendBytes >> 20} MiB at most. Split it.");
        }

        EventCodec.Write(output, data);
    }

    private static List<string> DecodeTags(ReadOnlySpan<byte> encoded)
    {
        List<string> tags = new(1);
        while (!encoded.IsEmpty)
        {
            tags.Add(Encoding.UTF8.GetString(EventCodec.ReadBytes(ref encoded)));
        }

        return tags;
    }

    private static byte[] Encode(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        try
        {
            return Utf8.GetBytes(name);
        }
        catch (EncoderFallbackException)
        {
            throw new InvalidRequestException(InvalidRequestReason.Malformed, "A name is not valid Unicode.");
        }
    }

    private static ByteString Checked(byte[] name, string? problem) => problem is null
        ? UnsafeByteOperations.UnsafeWrap(name)
        : throw new InvalidRequestException(InvalidRequestReason.Malformed, $"The request has {problem}.");
}
