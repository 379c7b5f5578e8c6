using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// Iterates over the keys of a range at a revision, ascending or descending. At the newest revision it walks the latest
/// versions. At an older one it merges them with the keys deleted since; a key with many versions costs little more
/// than one with few. Once it has passed many tombstones in vain, it takes those keys from the history instead.
/// </summary>
/// <remarks>For one thread, inside its transaction; in a write transaction nothing may be changed meanwhile.</remarks>
internal ref struct KeyScan
{
    // The history is tried after this many misses, and again whenever they have doubled.
    private const int MissesBeforeHistory = 32;
    private const int MissesPerEvent = 4;

    private readonly KeyspaceView _view;
    private readonly RangeBounds _range;
    private readonly long _revision;
    private readonly bool _isDescending;
    private Cursor _latest;
    private Cursor _deleted;
    private bool _isOnLatest;
    private bool _isOnDeleted;
    private bool _hasBegun;
    private bool _isCurrentDeleted;
    private long _misses;
    private Queue<byte[]>? _recentDeletes;

    /// <summary>Creates a scan that is positioned before the first key.</summary>
    /// <param name="view">What is read.</param>
    /// <param name="range">The keys.</param>
    /// <param name="revision">A revision that can be read.</param>
    /// <param name="isDescending">Whether to begin with the last key.</param>
    public KeyScan(KeyspaceView view, RangeBounds range, long revision, bool isDescending = false)
    {
        _isDescending = isDescending;
        _view = view;
        _range = range;
        _revision = revision;
    }

    /// <summary>The key it is on, valid until it moves.</summary>
    public ReadOnlySpan<byte> Key => _isCurrentDeleted ? _deleted.Key : _latest.Key;

    /// <summary>The current key's version. The value is in the store's memory.</summary>
    public KeyRecord Record { get; private set; }

    /// <summary>Goes to the next key.</summary>
    /// <returns>Whether there is one.</returns>
    public bool Next()
    {
        do
        {
            Step();
            if (!_isOnLatest && !_isOnDeleted)
            {
                return false;
            }

            _isCurrentDeleted = _isOnDeleted
                && (!_isOnLatest || _deleted.Key.SequenceCompareTo(_latest.Key) < 0 != _isDescending);
        }
        while (!TryRead());

        return true;
    }

    /// <summary>Returns its buffers.</summary>
    public void Dispose()
    {
        _latest.Dispose();
        _deleted.Dispose();
    }

    private void Step()
    {
        if (!_hasBegun)
        {
            _hasBegun = true;
            _isOnLatest = TryBegin(_view.Latest, ref _latest);
            _isOnDeleted = _revision < _view.State.Revision && TryBegin(_view.Deleted, ref _deleted);
        }
        else if (_isCurrentDeleted)
        {
            _isOnDeleted = _recentDeletes is null ? TryAdvance(ref _deleted) : TrySeekDeleted(_recentDeletes);
        }
        else
        {
            _isOnLatest = TryAdvance(ref _latest);
        }
    }

    private readonly bool TryBegin(TreeView tree, ref Cursor cursor)
    {
        if (tree.IsEmpty)
        {
            return false;
        }

        cursor = tree.OpenCursor();
        if (!_isDescending)
        {
            return cursor.SeekCeiling(_range.Start) && _range.IsBeforeEnd(cursor.Key);
        }

        var isOnKey = _range.IsUnbounded ? cursor.SeekLast()
            : _range.IsSingleKey ? cursor.SeekExact(_range.Start)
            : cursor.SeekFloor(_range.End) && (_range.IsBeforeEnd(cursor.Key) || cursor.Previous());
        return isOnKey && _range.Contains(cursor.Key);
    }

    private readonly bool TryAdvance(ref Cursor cursor) => _isDescending
        ? cursor.Previous() && cursor.Key.SequenceCompareTo(_range.Start) >= 0
        : cursor.Next() && _range.IsBeforeEnd(cursor.Key);

    private bool TrySeekDeleted(Queue<byte[]> keys)
    {
        while (keys.TryDequeue(out var key))
        {
            if (_deleted.SeekExact(key))
            {
                return true;
            }
        }

        return false;
    }

    private bool TryRead()
    {
        var isThere = _isCurrentDeleted
            ? _view.TryGetDeleted(_deleted.Value, _revision, out var record)
            : _view.TryGetLatest(_latest.Value, _revision, out record);
        Record = record;
        if (!isThere && _isCurrentDeleted && ++_misses >= MissesBeforeHistory && long.IsPow2(_misses))
        {
            _recentDeletes ??=
                RecentDeletes.TryList(_view, _range, _revision, _deleted.Key, _isDescending, _misses / MissesPerEvent);
        }

        return isThere;
    }
}
