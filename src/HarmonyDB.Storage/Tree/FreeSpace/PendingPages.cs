namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Pages that transactions unlinked and that a reader, a durable meta or a checkpoint may still need.
/// </summary>
/// <param name="release">Receives the pages that are no longer needed.</param>
internal sealed class PendingPages(Action<ulong> release)
{
    private readonly List<PendingGroup> _groups = [];

    internal long Count { get; private set; }

    /// <summary>Records what a transaction unlinked.</summary>
    internal void Retire(ulong txId, RetiredList pages)
    {
        if (pages.PageCount > 0)
        {
            var group = new PendingGroup(txId);
            group.Pages.AddAll(pages);
            Count += pages.PageCount;
            _groups.Add(group);
        }
    }

    /// <summary>Frees every pending page that no pinned state needs.</summary>
    /// <param name="pins">The pinned states, ascending.</param>
    internal void Reclaim(ReadOnlySpan<ulong> pins)
    {
        int kept = 0;
        for (int i = 0; i < _groups.Count; i++)
        {
            PendingGroup group = _groups[i];
            ulong barrier = NewestBelow(pins, group.UnlinkedBy);
            if (barrier != group.Barrier)
            {
                FreeWrittenAfter(group, barrier);
            }

            if (group.Pages.PageCount == 0)
            {
                continue;
            }

            // With no pin between them, and none to come (new ones are at least the current state), two groups are one.
            if (kept > 0 && _groups[kept - 1].Barrier == barrier)
            {
                RetiredList joined = _groups[kept - 1].Pages;
                joined.AddAll(group.Pages);
                if (joined.IsLong)
                {
                    joined.Merge(pins, barrier);
                }
            }
            else
            {
                _groups[kept++] = group;
            }
        }

        _groups.RemoveRange(kept, _groups.Count - kept);
    }

    /// <summary>Pending pages whose newest user is the given state, as of the last <see cref="Reclaim"/>.</summary>
    internal long PinnedCount(ulong txId) =>
        _groups.Where(group => group.Barrier == txId).Sum(static group => group.Pages.PageCount);

    /// <summary>Rolls back a transaction's unlinks.</summary>
    internal void RollBack(ulong txId)
    {
        foreach (PendingGroup group in _groups.FindAll(group => group.UnlinkedBy == txId))
        {
            Count -= group.Pages.PageCount;
            _groups.Remove(group);
        }
    }

    internal RetiredList Copy()
    {
        var all = new RetiredList();
        _groups.ForEach(group => all.AddAll(group.Pages));
        return all;
    }

    private static ulong NewestBelow(ReadOnlySpan<ulong> pins, ulong txId)
    {
        // Several readers may pin the same state, so one hit of a binary search is not the first.
        for (int i = pins.Length - 1; i >= 0; i--)
        {
            if (pins[i] < txId)
            {
                return pins[i];
            }
        }

        return 0;
    }

    private void FreeWrittenAfter(PendingGroup group, ulong barrier)
    {
        Count -= group.Pages.PageCount;
        group.Barrier = barrier;
        group.Pages.RemoveWrittenAfter(barrier, release);
        Count += group.Pages.PageCount;
    }

    /// <summary>The pages that one transaction, or several with no pinned state between them, unlinked.</summary>
    private sealed class PendingGroup(ulong unlinkedBy)
    {
        internal ulong UnlinkedBy { get; } = unlinkedBy;

        /// <summary>
        /// The newest pinned state below <see cref="UnlinkedBy"/> when the group was last checked; all remaining pages
        /// were written at or before it.
        /// </summary>
        internal ulong Barrier { get; set; } = ulong.MaxValue;

        internal RetiredList Pages { get; } = new();
    }
}
