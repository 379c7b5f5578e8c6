using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;

namespace HarmonyDB.Messages;

/// <summary>
/// A field that has most of a message's bytes. Protobuf's parser would copy it. So the parser gets an outline of the
/// message, in which each such field holds its offset and length, and the field then becomes a slice of the input.
/// </summary>
/// <param name="path">The field numbers that lead to it.</param>
/// <param name="replace">Replaces each occurrence of the field in a message.</param>
internal sealed class BulkField<TMessage>(int[] path, Action<TMessage, Func<ByteString, ByteString>> replace)
{
    // Below these sizes a copy costs less than the outline.
    private const int MinMessageBytes = 4 << 10;
    private const int MinFieldBytes = 512;

    private const int MaxOutlineShare = 4;

    /// <summary>Parses bytes that will not change. The result equals that of <paramref name="parse"/>.</summary>
    public TMessage Parse(ReadOnlyMemory<byte> bytes, Func<ReadOnlySpan<byte>, TMessage> parse)
    {
        if (bytes.Length < MinMessageBytes)
        {
            return parse(bytes.Span);
        }

        byte[] buffer = ArrayPool<byte>.Shared.Rent(bytes.Length / MaxOutlineShare);
        try
        {
            var outline = new Outline(bytes.Span, buffer.AsSpan(0, bytes.Length / MaxOutlineShare));
            return outline.TryAdd(0, bytes.Length, path) ? Fill(parse(outline.Written), bytes) : parse(bytes.Span);
        }
        finally
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }

    private TMessage Fill(TMessage message, ReadOnlyMemory<byte> bytes)
    {
        replace(message, place => place.IsEmpty
            ? place
            : UnsafeByteOperations.UnsafeWrap(bytes.Slice(
                BinaryPrimitives.ReadInt32LittleEndian(place.Span),
                BinaryPrimitives.ReadInt32LittleEndian(place.Span[sizeof(int)..]))));
        return message;
    }

    private ref struct Outline(ReadOnlySpan<byte> input, Span<byte> output)
    {
        // A varint may be padded, so a length can be filled in later.
        private const int LengthBytes = 5;

        private readonly ReadOnlySpan<byte> _input = input;
        private readonly Span<byte> _output = output;
        private int _written;
        private bool _hasField;

        public readonly ReadOnlySpan<byte> Written => _output[.._written];

        /// <summary>Adds a message's fields. False if they are malformed, or the outline saves little.</summary>
        public bool TryAdd(int at, int end, ReadOnlySpan<int> path)
        {
            while (at < end)
            {
                int start = at;
                if (!TryRead(ref at, end, out ulong tag) || tag > int.MaxValue)
                {
                    return false;
                }

                int tagEnd = at;
                WireFormat.WireType type = WireFormat.GetTagWireType((uint)tag);
                long length = LengthOf(type, ref at, end);
                bool isOnPath = tag == WireFormat.MakeTag(path[0], WireFormat.WireType.LengthDelimited);
                if (length < 0 || length > end - at
                    || !TryWrite(_input[start..(isOnPath ? tagEnd : at + (int)length)])
                    || (isOnPath && !TryAddContent(at, (int)length, path[1..])))
                {
                    return false;
                }

                at += (int)length;
            }

            return true;
        }

        // Passes over a field's varint, and returns how many bytes follow; negative if that is unknown.
        private readonly long LengthOf(WireFormat.WireType type, ref int at, int end) => type switch
        {
            WireFormat.WireType.Varint when TryRead(ref at, end, out _) => 0,
            WireFormat.WireType.LengthDelimited when TryRead(ref at, end, out ulong length) => (long)length,
            WireFormat.WireType.Fixed64 => sizeof(long),
            WireFormat.WireType.Fixed32 => sizeof(int),
            _ => -1,
        };

        private bool TryAddContent(int at, int length, ReadOnlySpan<int> path)
        {
            int start = _written;
            if (!TryWrite(stackalloc byte[LengthBytes])
                || !(path.IsEmpty ? TryAddPlace(at, length) : TryAdd(at, at + length, path)))
            {
                return false;
            }

            for (int i = 0, rest = _written - start - LengthBytes; i < LengthBytes; i++, rest >>= 7)
            {
                _output[start + i] = (byte)(i < LengthBytes - 1 ? rest | 0x80 : rest);
            }

            return true;
        }

        // The first field stands for the sizes of all.
        private bool TryAddPlace(int at, int length)
        {
            Span<byte> place = stackalloc byte[2 * sizeof(int)];
            BinaryPrimitives.WriteInt32LittleEndian(place, at);
            BinaryPrimitives.WriteInt32LittleEndian(place[sizeof(int)..], length);
            _hasField |= length >= MinFieldBytes;
            return _hasField && TryWrite(place);
        }

        private bool TryWrite(scoped ReadOnlySpan<byte> bytes)
        {
            bool fits = bytes.TryCopyTo(_output[_written..]);
            _written += fits ? bytes.Length : 0;
            return fits;
        }

        private readonly bool TryRead(ref int at, int end, out ulong number)
        {
            number = 0;
            for (int shift = 0; shift < 64 && at < end; shift += 7)
            {
                number |= (ulong)(_input[at] & 0x7F) << shift;
                if (_input[at++] < 0x80)
                {
                    return true;
                }
            }

            return false;
        }
    }
}

/// <summary>The fields that carry writes from node to node, and into the store.</summary>
internal static class BulkFields
{
    public static BulkField<ForwardedBatchMessage> ForwardedPayload { get; } = new(
        [ForwardedBatchMessage.PayloadFieldNumber], static (batch, slice) => batch.Payload = slice(batch.Payload));

    public static BulkField<PeerFrameMessage> EntryPayloads { get; } = new(
        [
            PeerFrameMessage.AppendEntriesFieldNumber,
            AppendEntriesMessage.EntriesFieldNumber,
            EntryMessage.PayloadFieldNumber,
        ],
        static (frame, slice) =>
        {
            foreach (EntryMessage entry in frame.AppendEntries?.Entries ?? [])
            {
                entry.Payload = slice(entry.Payload);
            }
        });

    public static BulkField<CommandBatch> StreamData { get; } = new(
        [CommandBatch.CommandsFieldNumber, Command.StreamFieldNumber, StreamCommand.DataFieldNumber],
        static (batch, slice) =>
        {
            foreach (Command command in batch.Commands)
            {
                command.Stream?.Data = slice(command.Stream.Data);
            }
        });
}
