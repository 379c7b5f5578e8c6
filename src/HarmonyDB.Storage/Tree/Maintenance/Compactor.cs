namespace HarmonyDB.Storage.Tree;

/// <summary>
/// Shrinks the file while it is in use. Passes over all trees move pages from its end to free pages earlier in it, in
/// write transactions of bounded size. The free pages at the end then drop out of both durable states, and are
/// truncated once no reader's mapping reaches them.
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
    private PageMover? _mover;
    private ulong _highestBefore = ulong.MaxValue;
    private long _freeBefore;
    private long _movedInPass;
    private int _settled;
    private int _mapMoves;

    internal Compactor(Store store)
    {
        _store = store;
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
            if (step.IsFinished || _settled >= SettlingSteps)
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
        using (WriteTransaction transaction = _store.BeginWrite(trimsTail: true))
        {
            moved = Move(transaction, maximumPages);
            transaction.Commit(Durability.Flushed);
        }

        bool isCut = _store.TryShrink();
        StoreStatistics statistics = _store.Statistics;
        bool isFinished = isCut && _settled >= SettlingSteps;
        if (isFinished)
        {
            // The next compaction starts over, to cover later deletions.
            Restart();
        }

        return new CompactionProgress(
            moved, statistics.PageCount, statistics.FileBytes, isFinished)
        { IsInPass = _mover is not null };
    }

    private long Move(WriteTransaction transaction, int maximumPages)
    {
        if (_mover is null)
        {
            // Recently deleted pages become free only some commits later, so a pass that made no progress may succeed
            // with more free pages.
            (ulong highest, ulong target, long free) = _store.MeasureTail();
            if (highest < target || (highest >= _highestBefore && free <= _freeBefore))
            {
                _settled++;
                if (_mapMoves < MapMovesMaximum && _store.TryMoveMap(target))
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
    }
}
