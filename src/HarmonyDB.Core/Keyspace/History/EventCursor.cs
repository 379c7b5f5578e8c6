using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>Iterates over the history's events in order. The events of one revision are consecutive.</summary>
/// <remarks>
/// For one thread, inside its snapshot. Its results are valid until the snapshot or the <see cref="JoinScope"/> ends.
/// </remarks>
internal ref struct EventCursor
{
    private readonly KeyspaceView _view;
    private readonly HistoryKey _from;
    private readonly bool _isEmpty;
    private Cursor _cursor;
    private HistoryKey _at;
    private bool _hasBegun;

    internal EventCursor(KeyspaceView view, HistoryKey from)
    {
        _view = view;
        _from = from;
        _isEmpty = view.Events.IsEmpty;
        _cursor = _isEmpty ? default : view.Events.OpenCursor();
    }

    /// <summary>
    /// The revision of the snapshot: once <see cref="Next"/> is false, all events up to it have been seen.
    /// </summary>
    public readonly long Revision => _view.State.Revision;

    /// <summary>The position of the current event.</summary>
    public readonly HistoryKey At => _at;

    /// <summary>The event that the cursor is on.</summary>
    /// <exception cref="KeyspaceCorruptException">It is damaged.</exception>
    public EventRecord Current => EventRecord.Read(_at, _view.Events.Whole(_cursor.Value));

    /// <summary>The same, perhaps without its value.</summary>
    public EventRecord Head => EventRecord.ReadHead(_at, _view.Events, _cursor.Value);

    /// <summary>Goes to the next event.</summary>
    /// <returns>Whether there is one.</returns>
    public bool Next()
    {
        if (_isEmpty)
        {
            return false;
        }

        bool found;
        if (_hasBegun)
        {
            found = _cursor.Next();
        }
        else
        {
            Span<byte> key = stackalloc byte[HistoryKey.Bytes];
            _from.Write(key);
            found = _cursor.SeekCeiling(key);
            _hasBegun = true;
        }

        if (found)
        {
            _at = HistoryKey.Read(_cursor.Key);
        }

        return found;
    }

    /// <summary>
    /// Finds the version that a key had before the revision of an event: etcd's previous key and value.
    /// </summary>
    /// <param name="event">An event of this cursor.</param>
    /// <param name="record">The version.</param>
    /// <returns>
    /// Whether there was one. A newly created key has none, nor has one that a transaction puts and deletes.
    /// </returns>
    public readonly bool TryGetPrevious(EventRecord @event, out KeyRecord record)
    {
        var first = @event;
        while (first.HasPrevious && first.Predecessor.Revision == @event.At.Revision)
        {
            first = _view.Event(first.Predecessor);
        }

        record = first.HasPrevious ? _view.Event(first.Predecessor).Record : default;
        return first.HasPrevious;
    }

    /// <summary>Returns its buffer.</summary>
    public void Dispose()
    {
        if (!_isEmpty)
        {
            _cursor.Dispose();
        }
    }
}
