namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Shrinks the file while it is in use. Passes over all trees move pages from its end to free pages earlier in it, in
/// write transactions of bounded size. The free pages at the end then drop out of both durable states, and are
/// truncated once no reader's mapping reaches them. The first pass also erases deleted data in the pages in use, and
/// the last steps zero all other pages.
/// </summary>
internal sealed class Compactor
{
    /// <summary>
    /// The number of commits after which unlinked pages are out of both durable states, and both record that.
    /// </summary>
    private const int SettlingSteps = 3;

    /// <summary>How often the space map is moved at most: other writers may put it back each time.</summary>
    private const int MapMovesMaximum = 3;

    private readonly Store _store;
    private readonly UnusedSpace _space;
    private PageMover? _mover;
    private ulong _highestBefore = ulong.MaxValue;
    private long _freeBefore;
    private long _movedInPass;
    private int _settled;
    private int _mapMoves;

    // The commit that ended the first pass; null until then. Only older states have deleted data.
    private ulong? _erasedAt;

    // The next page to zero if it is unused; null when all are done.
    private ulong? _zeroFrom = PageHeader.FirstPageId;

    // Whether only the end of a reader can bring more progress.
    private bool _awaitsReaders;

    internal Compactor(Store store, UnusedSpace space)
    {
        _store = store;
        _space = space;
    }

    /// <summary>Held during a compaction.</summary>
    internal Lock Gate { get; } = new();

    internal CompactionProgress Run(
        int maximumPages, IProgress<CompactionProgress>? progress, CancellationToken cancellationToken)
    {
        Restart();
        long moved = 0;
        while (true)
        {
            cancellationToken.ThrowIfCancellationRequested();
            CompactionProgress step = Step(maximumPages);
            moved += step.MovedPages;
            step = step with { MovedPages = moved };
            progress?.Report(step);
            if (step.IsFinished || _awaitsReaders)
            {
                Restart();
                return step;
            }
        }
    }

    internal CompactionProgress Step(int maximumPages, bool isFirst = false)
    {
        if (isFirst)
        {
            Restart();
        }

        long moved;
        bool isZeroing;
        using (WriteTransaction transaction = _store.BeginWrite(trimsTail: true))
        {
            try
            {
                bool wasSettled = _settled >= SettlingSteps;
                _store.File.ErasesTails = true;
                isZeroing = wasSettled && ZeroUnusedPages(maximumPages);
                bool isStalled = _erasedAt is null && _space.HasOldReader && !transaction.Pages.HasSparePages();
                moved = isZeroing || isStalled ? 0 : Move(transaction, maximumPages);
                _awaitsReaders = isStalled || (wasSettled && !isZeroing && _settled >= SettlingSteps);
                transaction.Commit(Durability.Flushed);
            }
            catch (Exception exception)
            {
                // The pass has gone beyond pages whose changes are now rolled back.
                Restart();
                _store.Latch(exception);
                throw;
            }
        }

        bool isCut = _space.TryShrink();
        StoreStatistics statistics = _store.Statistics;
        bool isFinished = isCut && _settled >= SettlingSteps && _zeroFrom is null;
        if (isFinished)
        {
            // The next compaction starts over, to cover later deletions.
            Restart();
        }

        return new CompactionProgress(
            moved, statistics.PageCount, statistics.FileBytes, isFinished)
        { IsInPass = isZeroing || (_mover is not null && !_awaitsReaders) };
    }

    /// <returns>Whether the next step can zero more.</returns>
    private bool ZeroUnusedPages(int maximumPages)
    {
        if (_zeroFrom is not { } first || _space.OldestPin < _erasedAt)
        {
            return false;
        }

        _zeroFrom = _space.ZeroUnusedPages(first, maximumPages);
        return _zeroFrom is not null;
    }

    private long Move(WriteTransaction transaction, int maximumPages)
    {
        if (_erasedAt is null)
        {
            _mover ??= new PageMover(_space.MeasureTail().Target, erases: true);
        }
        else if (_mover is null)
        {
            // Recently deleted pages become free only some commits later, so a pass that made no progress may succeed
            // with more free pages.
            (ulong highest, ulong target, long free) = _space.MeasureTail();
            if (highest < target || (highest >= _highestBefore && free <= _freeBefore))
            {
                _settled++;
                if (_mapMoves < MapMovesMaximum && _space.TryMoveMap(target))
                {
                    _mapMoves++;
                    _settled = 0;
                }

                return 0;
            }

            _highestBefore = highest;
            _freeBefore = Math.Max(_freeBefore, free);
            _movedInPass = 0;
            _settled = 0;
            _mover = new PageMover(target);
        }

        long moved = _mover.Run(transaction, maximumPages);
        _movedInPass += moved;
        if (_mover.IsAtEnd)
        {
            _mover = null;
            _erasedAt ??= transaction.Pages.Transaction;
            _settled = _movedInPass == 0 ? 1 : 0;
        }

        return moved;
    }

    private void Restart()
    {
        _mover = null;
        _highestBefore = ulong.MaxValue;
        _freeBefore = 0;
        _settled = 0;
        _mapMoves = 0;
        _movedInPass = 0;
        _erasedAt = null;
        _zeroFrom = PageHeader.FirstPageId;
        _store.File.ErasesTails = false;
    }
}
