using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Storage.Tools;

/// <summary>
/// The readable leaves below a root, and the unreadable key ranges. Besides the checksums it checks ages: a page that
/// is newer than its parent has been reused, and is no longer that parent's child.
/// </summary>
internal sealed class SalvageWalk
{
    private readonly SalvageSource _source;

    private SalvageWalk(SalvageSource source)
    {
        _source = source;
    }

    /// <summary>Page numbers in key order.</summary>
    internal List<ulong> Leaves { get; } = [];

    /// <summary>In key order; next to a corrupt long key they may overlap.</summary>
    internal List<LostRange> Lost { get; } = [];

    internal long EntryCount { get; private set; }

    internal bool IsComplete => Lost.Count == 0;

    /// <summary>Walks a tree; root 0 is an empty one.</summary>
    internal static SalvageWalk Run(SalvageSource source, ulong root, ulong newestTransaction)
    {
        var walk = new SalvageWalk(source);
        if (root != 0)
        {
            walk.Visit(root, PageSource.AnyLevel, null, null, newestTransaction);
        }

        return walk;
    }

    /// <summary>Sorts ranges and joins those that overlap.</summary>
    internal static List<LostRange> Normalize(IEnumerable<LostRange> ranges)
    {
        var apart = new List<LostRange>();
        var order = Comparer<LostRange>.Create(static (a, b) => a.From.AsSpan().SequenceCompareTo(b.From));
        foreach (LostRange range in ranges.Order(order))
        {
            if (apart.Count == 0 || (apart[^1].To is { } end && range.From.AsSpan().SequenceCompareTo(end) >= 0))
            {
                apart.Add(range);
            }
            else if (apart[^1].To is { } to && (range.To is null || range.To.AsSpan().SequenceCompareTo(to) > 0))
            {
                apart[^1] = new LostRange(apart[^1].From, range.To);
            }
        }

        return apart;
    }

    /// <summary>Whether a key is in one of the ranges, which are sorted and disjoint.</summary>
    internal static bool Contains(IReadOnlyList<LostRange> sorted, ReadOnlySpan<byte> key)
    {
        int low = 0;
        int high = sorted.Count;
        while (low < high)
        {
            int middle = (low + high) >>> 1;
            if (sorted[middle].To is { } to && key.SequenceCompareTo(to) >= 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low < sorted.Count && (sorted[low].From is not { } from || key.SequenceCompareTo(from) >= 0);
    }

    private void Visit(ulong pageId, int level, byte[]? low, byte[]? high, ulong parentTransaction)
    {
        if (!_source.TryGetNode(pageId, level, out NodePage node) || node.Transaction > parentTransaction)
        {
            Lost.Add(new LostRange(low, high));
            return;
        }

        if (node.IsLeaf)
        {
            Leaves.Add(pageId);
            EntryCount += node.Count;
            return;
        }

        byte[]? from = low;
        for (int i = 0; i < node.Count; i++)
        {
            (byte[]? nextFrom, byte[]? to) = (null, high);
            if (i + 1 < node.Count)
            {
                _source.TryGetKey(node, i + 1, out nextFrom, out to);
            }

            Visit(node.Child(i), node.Level - 1, from, to, node.Transaction);
            from = nextFrom;
        }
    }
}
