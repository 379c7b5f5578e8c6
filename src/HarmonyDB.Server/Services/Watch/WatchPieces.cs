using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Mvcc;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Writes a large response in pieces, with its values in place, so that many callers of the same response need no
/// copies of it (S2).
/// </summary>
internal static class WatchPieces
{
    /// <summary>The approximate size of a piece.</summary>
    public const int PieceBytes = 64 * 1024;

    /// <summary>The pieces, in order.</summary>
    /// <param name="whole">A response with events.</param>
    /// <param name="restart">
    /// Called with the size of each piece before it is written: the connection has taken the one before.
    /// </param>
    public static IEnumerable<Action<IBufferWriter<byte>>> Of(WatchResponse whole, Action<long> restart)
    {
        // Protobuf merges consecutive messages, so the concatenated pieces parse as one message.
        var piece = new WatchResponse { Header = whole.Header, WatchId = whole.WatchId, Fragment = whole.Fragment };
        var bytes = 0;
        foreach (var next in whole.Events)
        {
            var size = next.CalculateSize();
            if (bytes + size > PieceBytes)
            {
                restart(bytes);
                yield return piece.WriteTo;
                piece = new WatchResponse();
                bytes = 0;
            }

            if (size <= PieceBytes)
            {
                piece.Events.Add(next);
                bytes += size;
                continue;
            }

            foreach (var slice in Slices(next, size))
            {
                restart(slice.Length);
                yield return body => body.Write(slice.Span);
            }
        }

        restart(bytes);
        yield return piece.WriteTo;
    }

    // Encodes an event as a field of a response. Values are written last in their messages, since protobuf accepts any
    // order.
    private static IEnumerable<ReadOnlyMemory<byte>> Slices(Event large, int size)
    {
        using var buffer = new MemoryStream();
        using var fields = new CodedOutputStream(buffer, leaveOpen: true);
        fields.WriteTag(WatchResponse.EventsFieldNumber, WireFormat.WireType.LengthDelimited);
        fields.WriteLength(size);
        new Event { Type = large.Type }.WriteTo(fields);
        foreach (var (field, keyValue) in
            new[] { (Event.KvFieldNumber, large.Kv), (Event.PrevKvFieldNumber, large.PrevKv) })
        {
            if (keyValue is null)
            {
                continue;
            }

            fields.WriteTag(field, WireFormat.WireType.LengthDelimited);
            fields.WriteLength(keyValue.CalculateSize());
            new KeyValue(keyValue) { Value = ByteString.Empty }.WriteTo(fields);
            var value = keyValue.Value.Memory;
            if (!value.IsEmpty)
            {
                fields.WriteTag(KeyValue.ValueFieldNumber, WireFormat.WireType.LengthDelimited);
                fields.WriteLength(value.Length);
            }

            fields.Flush();
            yield return buffer.ToArray();
            buffer.SetLength(0);
            for (var at = 0; at < value.Length; at += PieceBytes)
            {
                yield return value.Slice(at, Math.Min(PieceBytes, value.Length - at));
            }
        }
    }
}
