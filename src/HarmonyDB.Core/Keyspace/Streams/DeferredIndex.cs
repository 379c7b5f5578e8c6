using System.Collections.Concurrent;
using Google.Protobuf;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// The index entries that the trees lack, for all journals of a store. It is a cache: each span can be built again
/// from the events. The applying thread changes it, and any thread reads it.
/// </summary>
internal sealed class DeferredIndex
{
    // A span is identified by the position that it follows.
    private readonly ConcurrentDictionary<(ByteString Journal, long After), DeferredSpan> _spans = new();
    private readonly List<(ByteString Journal, long After)> _merged = [];
    private readonly ulong _firstMark;
    private ulong _lastMark;

    /// <summary>Builds it from the newest state of a store.</summary>
    public DeferredIndex(ReadTransaction snapshot)
    {
        _firstMark = _lastMark = snapshot.Mark;
        if (!snapshot.TryOpenTree(StreamLayout.NameOf(StreamTree.Journals), out TreeReader journals))
        {
            return;
        }

        foreach (KeyRange.Entry entry in journals.Prefix([]))
        {
            var name = ByteString.CopyFrom(StreamKey.JournalOf(entry.Key));
            var counters = JournalRecord.Read(entry.Value);
            (DeferredSpan? merging, DeferredSpan? open, _) = View(null, snapshot, name, counters);
            if (merging is not null)
            {
                _spans[(name, counters.Deferral!.IndexedThrough)] = merging;
            }

            if (open is not null)
            {
                _spans[(name, counters.Deferral!.MergingThrough)] = open;
            }
        }
    }

    /// <summary>A journal's deferred entries as of a snapshot.</summary>
    /// <param name="index">The cache. What it lacks, or all if it is null, is built from the snapshot's events.</param>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="journal">The journal.</param>
    /// <param name="counters">Its record in the snapshot.</param>
    public static DeferredView View(
        DeferredIndex? index, ReadTransaction snapshot, ByteString journal, JournalRecord counters)
    {
        if (counters.Deferral is not { } deferral)
        {
            return default;
        }

        // A snapshot can be of the store that the cache's has replaced, or of the one that replaces it.
        bool isCovered = index is not null
            && snapshot.Mark >= index._firstMark && snapshot.Mark <= Volatile.Read(ref index._lastMark);
        return new DeferredView(
            deferral.IsMerging ? Find(deferral.IndexedThrough, deferral.MergingThrough) : null,
            Find(deferral.MergingThrough, counters.Position),
            counters.Position);

        DeferredSpan Find(long after, long through) =>
            isCovered && index!._spans.TryGetValue((journal, after), out DeferredSpan? span)
                ? span
                : DeferredSpan.Load(
                    new TreeView(snapshot, StreamLayout.NameOf(StreamTree.Events)),
                    new StreamKey(journal.Span),
                    after,
                    through);
    }

    /// <summary>A journal's deferred entries as the open write transaction has them.</summary>
    public DeferredView View(ByteString journal, Deferral deferral) => new(
        deferral.IsMerging ? _spans[(journal, deferral.IndexedThrough)] : null,
        _spans[(journal, deferral.MergingThrough)],
        long.MaxValue);

    /// <summary>Opens an empty span for the events after a position.</summary>
    public void Open(ByteString journal, long after) => _spans[(journal, after)] = new DeferredSpan();

    /// <summary>Notes that a span is in the trees. Readers need it until the transaction commits.</summary>
    public void Merged(ByteString journal, long after) => _merged.Add((journal, after));

    /// <summary>Called before a transaction commits, when it has added all its entries.</summary>
    public void Committing(ulong mark) => Volatile.Write(ref _lastMark, mark);

    /// <summary>Called after the commit: frees the spans that the transaction merged.</summary>
    public void Committed()
    {
        foreach ((ByteString Journal, long After) span in _merged)
        {
            _spans.TryRemove(span, out _);
        }

        _merged.Clear();
    }
}
