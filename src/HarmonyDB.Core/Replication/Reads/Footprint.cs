using System.IO.Hashing;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>The keys that a log entry may change, in at most 8 KiB. Immutable once it is made.</summary>
internal sealed class Footprint
{
    private const int MaxKeys = 1024;
    private const int MaxRangeBytes = 3 << 10;
    private const int RangeOverheadBytes = 160;

    // Decoding a larger entry would delay Raft's thread.
    private const int MaxEntryBytes = 256 << 10;
    private const int MaxStackBytes = 512;

    private static readonly Footprint NoKey = new();
    private static readonly Footprint AnyKey = new() { _effect = KeyEffect.Any };

    // A collision only makes a read ask a quorum.
    private readonly List<uint> _hashes = [];
    private readonly List<(ByteString Start, ByteString End)> _ranges = [];
    private int _rangeBytes;
    private KeyEffect _effect;

    public static Footprint Of(Entry entry)
    {
        if (entry.Kind != EntryKind.Command || entry.Payload.Length > MaxEntryBytes)
        {
            return entry.Kind == EntryKind.Command ? AnyKey : NoKey;
        }

        var footprint = new Footprint();
        try
        {
            foreach (Command command in BulkFields.StreamData
                .Parse(entry.Payload, static bytes => WireParser.Parse(CommandBatch.Parser, bytes)).Commands)
            {
                KeyEffect effect = OperationTable.KeyEffectOf(command);
                footprint._effect = effect > footprint._effect ? effect : footprint._effect;
                CommandParts parts = OperationTable.PartsOf(command);
                footprint.Add(parts.Put, parts.DeleteRange, parts.Txn);
            }
        }
        catch (MalformedMessageException)
        {
            return AnyKey;
        }

        return footprint._hashes.Count > MaxKeys || footprint._rangeBytes > MaxRangeBytes ? AnyKey : footprint;
    }

    /// <summary>Whether applying the entry may change the result of a read.</summary>
    public bool Concerns(in ReadScope read) => (read.Extent, _effect) switch
    {
        (ReadExtent.Keys or ReadExtent.Revision, KeyEffect.None) => false,
        (ReadExtent.Keys, KeyEffect.Named) => HasKeyOf(read),
        _ => true,
    };

    private static uint HashOf(ReadOnlySpan<byte> key) => (uint)XxHash3.HashToUInt64(key);

    private void Add(PutCommand? put, DeleteRangeCommand? delete, TxnCommand? txn)
    {
        if (delete is { RangeEnd.IsEmpty: false })
        {
            _ranges.Add((delete.Key, delete.RangeEnd));
            _rangeBytes += RangeOverheadBytes + delete.Key.Length + delete.RangeEnd.Length;
        }
        else if ((put?.Key ?? delete?.Key) is { } key)
        {
            _hashes.Add(HashOf(key.Span));
        }
        else if (txn is not null)
        {
            foreach (OperationCommand operation in new TxnOperations(txn))
            {
                Add(operation.Put, operation.DeleteRange, operation.Txn);
            }
        }
    }

    private bool HasKeyOf(in ReadScope read)
    {
        Span<byte> buffer = stackalloc byte[MaxStackBytes];
        foreach (byte[] prefix in read.Prefixes ?? [])
        {
            int length = prefix.Length + read.Suffix!.Length;
            Span<byte> key = length <= MaxStackBytes ? buffer[..length] : new byte[length];
            prefix.CopyTo(key);
            read.Suffix.CopyTo(key[prefix.Length..]);
            if (Has(key))
            {
                return true;
            }
        }

        return Has(read.Key.Span);
    }

    private bool Has(ReadOnlySpan<byte> key)
    {
        foreach ((ByteString start, ByteString end) in _ranges)
        {
            if (key.SequenceCompareTo(start.Span) >= 0 && (end.Span is [0] || key.SequenceCompareTo(end.Span) < 0))
            {
                return true;
            }
        }

        return _hashes.Contains(HashOf(key));
    }
}
