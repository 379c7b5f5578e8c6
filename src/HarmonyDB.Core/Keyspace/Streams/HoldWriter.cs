using HarmonyDB.Client;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Records which projections of one journal have yet to handle a deleted event. It serves one sweep, during which no
/// checkpoint changes.
/// </summary>
internal sealed class HoldWriter
{
    private readonly StreamTrees _trees;
    private readonly KeyspaceWriter _keys;
    private readonly List<HoldRecord> _records;

    public HoldWriter(StreamTrees trees, KeyspaceWriter keys, ReadOnlySpan<byte> journal)
    {
        _trees = trees;
        _keys = keys;
        Journal = [.. journal];
        _records = HoldRecord.Read(trees.IfExists(StreamTree.Holds), new StreamKey(journal).Span);
    }

    public byte[] Journal { get; }

    /// <summary>How many projections hold events. An update may write a key for each.</summary>
    public int Holders => _records.Count;

    private List<ProjectionReader> Readers => field ??= ProjectionReader.HoldersOf(_keys.View, Journal);

    /// <summary>The position of a held event that one of its projections has passed; null if there is none.</summary>
    public long? FindPassed() => _records
        .Select(record => record.FirstPassed(_trees[StreamTree.Holds], Readers))
        .FirstOrDefault(position => position is not null);

    /// <summary>The projections that have yet to handle an event.</summary>
    public List<ProjectionReader> ReadersOf(long position, ReadOnlySpan<byte> tags, bool isInternal)
    {
        List<ProjectionReader> needing = [];
        foreach (ProjectionReader reader in Readers)
        {
            if (reader.Needs(position, tags, isInternal))
            {
                needing.Add(reader);
            }
        }

        return needing;
    }

    /// <summary>Makes exactly these projections hold an event.</summary>
    /// <param name="position">The event's position.</param>
    /// <param name="stream">The number of its stream.</param>
    /// <param name="bytes">Its size, which a repair may have changed.</param>
    /// <param name="holders">The projections.</param>
    public void Update(long position, long stream, int bytes, List<ProjectionReader> holders)
    {
        for (int i = _records.Count - 1; i >= 0; i--)
        {
            StreamKey key = _records[i].Prefix.With(position);
            if (_trees[StreamTree.Holds].TryGet(key.Span, out ReadOnlySpan<byte> stored))
            {
                Varint.Read(ref stored);
                long heldBytes = (long)Varint.Read(ref stored);
                _trees.Delete(StreamTree.Holds, key.Span);
                Count(i, -1, -heldBytes);
            }
        }

        foreach (ProjectionReader holder in holders)
        {
            int i = IndexOf(holder);
            _trees.Put(StreamTree.Holds, _records[i].Prefix.With(position).Span, [stream, bytes]);
            Count(i, 1, bytes);
        }
    }

    // Adds a record if there is none. They stay in the order of the tree.
    private int IndexOf(ProjectionReader holder)
    {
        int i = _records.FindLastIndex(record => record.Holder < holder.Id) + 1;
        if (i == _records.Count || _records[i].Holder != holder.Id)
        {
            _records.Insert(i, new(Journal, holder.Id, new(holder.Keys.Name, holder.Keys.Version, 0, 0)));
        }

        return i;
    }

    private void Count(int i, int events, long bytes)
    {
        HoldRecord record = _records[i];
        ProjectionHold totals =
            record.Totals with { Events = record.Totals.Events + events, Bytes = record.Totals.Bytes + bytes };
        StreamKey key = record.Prefix.With(0);
        if (totals.Events == 0)
        {
            _trees.Delete(StreamTree.Holds, key.Span);
            _records.RemoveAt(i);
        }
        else
        {
            _trees.Put(StreamTree.Holds, key.Span, [totals.Events, totals.Bytes], record.Label);
            _records[i] = record with { Totals = totals };
        }
    }
}
