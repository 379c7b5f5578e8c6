using HarmonyDB.Keyspace;

namespace HarmonyDB.Watches;

/// <summary>
/// The watchers of ranges, found by a key in them: a treap by the start of the ranges, in which each node knows the
/// furthest end below it (the interval tree of Cormen et al., chapter 14.3). A key costs O(log n + found). Watchers of
/// the same range share a node.
/// </summary>
internal sealed class RangeIndex
{
    private Node? _root;
    private ulong _random = 0x9E3779B97F4A7C15;

    /// <summary>Whether there are no range watchers.</summary>
    public bool IsEmpty => _root is null;

    public void Add(Watcher watcher)
    {
        if (Find(watcher.Target) is { } node)
        {
            node.Watchers.Add(watcher);
            return;
        }

        var added = new Node(watcher.Target, NextRandom());
        added.Watchers.Add(watcher);
        var (before, after) = Split(_root, added);
        _root = Merge(Merge(before, added), after);
    }

    public void Remove(Watcher watcher)
    {
        if (Find(watcher.Target) is { } node && node.Watchers.Remove(watcher) && node.Watchers.Count == 0)
        {
            _root = Without(_root!, node);
        }
    }

    /// <summary>Adds the watchers of the ranges that a key is in.</summary>
    public void Find(ReadOnlySpan<byte> key, List<Watcher> found) => Find(_root, key, found);

    private static void Find(Node? node, ReadOnlySpan<byte> key, List<Watcher> found)
    {
        while (node is not null && IsBefore(key, node.FurthestEnd))
        {
            Find(node.Left, key, found);
            if (key.SequenceCompareTo(node.Start) < 0)
            {
                return;
            }

            if (IsBefore(key, node.End))
            {
                found.AddRange(node.Watchers);
            }

            node = node.Right;
        }
    }

    // An end that is null is beyond every key.
    private static bool IsBefore(ReadOnlySpan<byte> key, byte[]? end) => end is null || key.SequenceCompareTo(end) < 0;

    private static byte[]? Further(byte[]? left, byte[]? right) =>
        left is null || right is null ? null : left.AsSpan().SequenceCompareTo(right) >= 0 ? left : right;

    private static (Node? Before, Node? After) Split(Node? node, Node at)
    {
        if (node is null)
        {
            return (null, null);
        }

        if (node.CompareTo(at) < 0)
        {
            var (before, after) = Split(node.Right, at);
            node.Right = before;
            node.Update();
            return (node, after);
        }
        else
        {
            var (before, after) = Split(node.Left, at);
            node.Left = after;
            node.Update();
            return (before, node);
        }
    }

    private static Node? Merge(Node? before, Node? after)
    {
        if (before is null || after is null)
        {
            return before ?? after;
        }

        if (before.Priority >= after.Priority)
        {
            before.Right = Merge(before.Right, after);
            before.Update();
            return before;
        }

        after.Left = Merge(before, after.Left);
        after.Update();
        return after;
    }

    private static Node? Without(Node node, Node removed)
    {
        if (ReferenceEquals(node, removed))
        {
            return Merge(node.Left, node.Right);
        }

        if (removed.CompareTo(node) < 0)
        {
            node.Left = Without(node.Left!, removed);
        }
        else
        {
            node.Right = Without(node.Right!, removed);
        }

        node.Update();
        return node;
    }

    private Node? Find(WatchTarget target)
    {
        var wanted = new Node(target, 0);
        var node = _root;
        while (node is not null && wanted.CompareTo(node) is var order and not 0)
        {
            node = order < 0 ? node.Left : node.Right;
        }

        return node;
    }

    // Xorshift is enough: a treap only needs priorities that its callers do not choose.
    private ulong NextRandom()
    {
        _random ^= _random << 13;
        _random ^= _random >> 7;
        _random ^= _random << 17;
        return _random;
    }

    private sealed class Node
    {
        public Node(WatchTarget target, ulong priority)
        {
            Start = target.Key;
            End = RangeBounds.Of(target.Key, target.RangeEnd).IsUnbounded ? null : target.RangeEnd;
            FurthestEnd = End;
            Priority = priority;
        }

        public byte[] Start { get; }

        public byte[]? End { get; }

        public ulong Priority { get; }

        public HashSet<Watcher> Watchers { get; } = [];

        public byte[]? FurthestEnd { get; private set; }

        public Node? Left { get; set; }

        public Node? Right { get; set; }

        public int CompareTo(Node other)
        {
            var order = Start.AsSpan().SequenceCompareTo(other.Start);
            if (order != 0)
            {
                return order;
            }

            if (End is null)
            {
                return other.End is null ? 0 : 1;
            }

            return other.End is null ? -1 : End.AsSpan().SequenceCompareTo(other.End);
        }

        public void Update()
        {
            FurthestEnd = Left is null ? End : Further(End, Left.FurthestEnd);
            FurthestEnd = Right is null ? FurthestEnd : Further(FurthestEnd, Right.FurthestEnd);
        }
    }
}
