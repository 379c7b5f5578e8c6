using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Mvcc;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Writes a large response piece by piece, and its values from where they are: many callers who are sent the same one
/// have no copies of it that wait for them (S2).
/// </summary>
internal static class WatchPieces
{
    /// <summary>How much is written at a time, about.</summary>
    public const int PieceBytes = 64 * 1024;

    /// <summary>The pieces, in order.</summary>
    /// <param name="whole">A response with events.</param>
    /// <param name="restart">
    /// Called with the size of each piece before it is written: the connection has taken the one before.
    /// </param>
    public static IEnumerable<Action<IBufferWriter<byte>>> Of(WatchResponse whole, Action<long> restart)
    {
        // Protobuf merges what it reads one after the other, so the pieces' bytes in a row are a message's.
        var piece = new WatchResponse { Header = whole.Header, WatchId = whole.WatchId, Fragment = whole.Fragment };
        var bytes = 0;
        foreach (var next in whole.Events)
        {
            var size = next.CalculateSize();
            if (bytes + size > PieceBytes)
            {
                restart(bytes);
                yield return piece.WriteTo;
                (piece, bytes) = (new WatchResponse(), 0);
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

    // As the field of a response. Its values come last in what they belong to, which is as good as any order.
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
