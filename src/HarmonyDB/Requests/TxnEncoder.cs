using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// Encodes a <see cref="PlainTxn"/> of many small operations straight from its request, to the bytes that protobuf
/// would write. That saves four objects for each key, which protobuf would measure again at each level of nesting.
/// </summary>
internal ref struct TxnEncoder(int maxKeyBytes)
{
    // With fewer or larger comparisons and operations, the copy costs more than their objects.
    private const int MinItems = 64;
    private const int MaxMeanItemBytes = 256;

    // The tags, lengths and numbers of one of them.
    private const int MaxItemOverheadBytes = 64;

    private int _items;
    private long _bytes;
    private bool _puts;

    // It is filled from its end, so a message's length is known when its header is written.
    private Span<byte> _free;

    /// <summary>The command; null for any other request, also one that is invalid or over a limit.</summary>
    public static TxnCommand? TryEncode(TxnRequest request, int maxKeyBytes, int maxOperations, long maxBytes)
    {
        var encoder = new TxnEncoder(maxKeyBytes);
        bool fits = encoder.Measure(request, TxnRules.LevelsMaximum, isOnlyOperation: false) <= maxOperations
            && encoder._bytes <= Math.Min(maxBytes, (long)encoder._items * MaxMeanItemBytes);
        return fits && encoder._puts && encoder._items >= MinItems ? encoder.Encode(request) : null;
    }

    // Returns the count of TxnRules.Operations; null if the transaction has a field that is not written here.
    private int? Measure(TxnRequest txn, int levels, bool isOnlyOperation)
    {
        if (levels == 0 || txn is not { Compares: { } compares, Success: { } operations, Failure.Count: 0 })
        {
            return null;
        }

        _items += compares.Count + operations.Count;
        for (int i = 0; i < compares.Count; i++)
        {
            TxnCompare compare = compares[i];
            _bytes += (long)compare.Key.Length + compare.RangeEnd.Length + compare.Bytes.Length;
        }

        bool isEnvelope = levels == TxnRules.LevelsMaximum && compares.Count == 0 && operations.Count == 1;
        int inner = 0;
        for (int i = 0; i < operations.Count; i++)
        {
            switch (operations[i])
            {
                case PutRequest { PreviousKeyValue: false, IgnoreValue: false, IgnoreLease: false } put
                    when put.Key.Length <= maxKeyBytes:
                    _bytes += (long)put.Key.Length + put.Value.Length;
                    _puts = true;
                    break;
                case DeleteRangeRequest { PreviousKeyValues: false, RangeEnd.IsEmpty: true } delete:
                    _bytes += delete.Key.Length;
                    break;
                case TxnRequest nested when Measure(nested, levels - 1, isEnvelope) is { } count:
                    inner = Math.Max(inner, count);
                    break;
                default:
                    return null;
            }
        }

        return inner + Math.Max(isOnlyOperation ? TxnRules.GroupsOf(compares.Count) : compares.Count, operations.Count);
    }

    private TxnCommand? Encode(TxnRequest request)
    {
        byte[] buffer = ArrayPool<byte>.Shared.Rent(checked((int)_bytes + (_items * MaxItemOverheadBytes)));
        _free = buffer;
        Write(request);
        ArraySegment<byte> bytes = new ArraySegment<byte>(buffer)[_free.Length..];
        TxnCommand? command = PlainTxn.IsPlain(bytes) ? TxnCommand.FromEncoded(bytes) : null;
        ArrayPool<byte>.Shared.Return(buffer);
        return command;
    }

    private void Write(TxnRequest txn)
    {
        for (int i = txn.Success.Count - 1; i >= 0; i--)
        {
            WriteOperation(txn.Success[i]);
        }

        for (int i = txn.Compares.Count - 1; i >= 0; i--)
        {
            (TxnCompare compare, int end) = (txn.Compares[i], _free.Length);
            WriteNumber(TxnTags.CompareNumber, compare.Number);
            WriteBytes(TxnTags.CompareValue, compare.Bytes.Span);
            WriteBytes(TxnTags.CompareEnd, compare.RangeEnd.Span);
            WriteBytes(TxnTags.CompareKey, compare.Key.Span);
            WriteNumber(TxnTags.CompareTarget, (long)compare.Target);
            WriteNumber(TxnTags.CompareResult, (long)compare.Result);
            WriteHeader(TxnTags.Compares, end - _free.Length);
        }
    }

    private void WriteOperation(TxnOperation operation)
    {
        int end = _free.Length;
        switch (operation)
        {
            case PutRequest put:
                WriteNumber(TxnTags.Lease, put.Lease);
                WriteBytes(TxnTags.Value, put.Value.Span);
                WriteBytes(TxnTags.Key, put.Key.Span);
                WriteHeader(TxnTags.Put, end - _free.Length);
                break;
            case DeleteRangeRequest delete:
                WriteBytes(TxnTags.Key, delete.Key.Span);
                WriteHeader(TxnTags.Delete, end - _free.Length);
                break;
            default:
                Write((TxnRequest)operation);
                WriteHeader(TxnTags.Nested, end - _free.Length);
                break;
        }

        WriteHeader(TxnTags.Success, end - _free.Length);
    }

    private void WriteBytes(byte tag, scoped ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(Prepend(bytes.Length));
        WriteNumber(tag, bytes.Length);
    }

    private void WriteNumber(byte tag, long number)
    {
        if (number != 0)
        {
            WriteHeader(tag, number);
        }
    }

    private void WriteHeader(byte tag, long number)
    {
        Span<byte> header = Prepend(1 + CodedOutputStream.ComputeInt64Size(number));
        header[0] = tag;
        Varint.Write(header[1..], unchecked((ulong)number));
    }

    private Span<byte> Prepend(int bytes)
    {
        Span<byte> taken = _free[^bytes..];
        _free = _free[..^bytes];
        return taken;
    }
}
