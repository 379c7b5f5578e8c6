using System.Runtime.InteropServices;

namespace HarmonyDB.Storage.Tree;

/// <summary>Unlinked pages, with the transactions that wrote them.</summary>
/// <remarks>
/// A page costs one entry until the list is long. <see cref="Merge"/> then brings it down to one entry for each
/// 64 pages of the file and pinned state, so its size does not grow with the size of a transaction.
/// </remarks>
internal sealed class RetiredList
{
    private const int MinEntriesToMerge = 4096;

    private readonly List<RetiredPages> _entries = [];
    private int _mergeAt = MinEntriesToMerge;

    internal ReadOnlySpan<RetiredPages> Entries => CollectionsMarshal.AsSpan(_entries);

    internal long PageCount { get; private set; }

    /// <summary>Whether it is time to <see cref="Merge"/>.</summary>
    internal bool IsLong => _entries.Count >= _mergeAt;

    /// <summary>Adds consecutive pages.</summary>
    internal void Add(ulong first, int count, ulong birth)
    {
        while (count > 0)
        {
            int offset = (int)(first % 64);
            int inWord = Math.Min(count, 64 - offset);
            Add(new RetiredPages(checked((int)(first / 64)), ulong.MaxValue >> (64 - inWord) << offset, birth));
            first += (ulong)inWord;
            count -= inWord;
        }
    }

    internal void Add(RetiredPages pages)
    {
        _entries.Add(pages);
        PageCount += pages.Count;
    }

    internal void AddAll(RetiredList other)
    {
        _entries.AddRange(other.Entries);
        PageCount += other.PageCount;
    }

    /// <summary>
    /// Joins the entries of each word that the same pinned states need. Such pages become free together, whichever
    /// transactions wrote them.
    /// </summary>
    /// <param name="pins">The pinned states, ascending.</param>
    /// <param name="newest">The newest state that has any of the pages. No older one can be pinned from now on.</param>
    internal void Merge(ReadOnlySpan<ulong> pins, ulong newest)
    {
        Span<RetiredPages> entries = CollectionsMarshal.AsSpan(_entries);
        foreach (ref RetiredPages entry in entries)
        {
            int found = pins.BinarySearch(entry.Birth);
            int next = found < 0 ? ~found : found;
            entry = entry with { Birth = next < pins.Length ? Math.Min(pins[next], newest) : newest };
        }

        entries.Sort(static (a, b) => (a.Word, a.Birth).CompareTo((b.Word, b.Birth)));
        int kept = 0;
        foreach (RetiredPages entry in entries)
        {
            bool joins = kept > 0 && entries[kept - 1].Word == entry.Word && entries[kept - 1].Birth == entry.Birth;
            kept -= joins ? 1 : 0;
            entries[kept] = joins ? entry with { Bits = entry.Bits | entries[kept].Bits } : entry;
            kept++;
        }

        CollectionsMarshal.SetCount(_entries, kept);
        _mergeAt = Math.Max(MinEntriesToMerge, 2 * kept);
    }

    /// <summary>Removes the pages that were written after a state.</summary>
    /// <param name="txId">The state.</param>
    /// <param name="release">Called with each of them.</param>
    internal void RemoveWrittenAfter(ulong txId, Action<ulong> release)
    {
        Span<RetiredPages> entries = CollectionsMarshal.AsSpan(_entries);
        int kept = 0;
        foreach (RetiredPages entry in entries)
        {
            if (entry.Birth <= txId)
            {
                entries[kept++] = entry;
                continue;
            }

            PageCount -= entry.Count;
            PageBitmap.ForEach(entry.Word, entry.Bits, release);
        }

        CollectionsMarshal.SetCount(_entries, kept);
    }

    internal void Clear()
    {
        _entries.Clear();
        _entries.Capacity = Math.Min(_entries.Capacity, MinEntriesToMerge);
        _mergeAt = MinEntriesToMerge;
        PageCount = 0;
    }
}
