namespace HarmonyDB.Keyspace;

/// <summary>The deferred index entries of one stream, in ascending order. They are its newest events.</summary>
/// <param name="older">Those of the span that is being merged.</param>
/// <param name="newer">Those of the open span.</param>
internal readonly ref struct DeferredEntries(ReadOnlySpan<IndexEntry> older, ReadOnlySpan<IndexEntry> newer)
{
    private readonly ReadOnlySpan<IndexEntry> _older = older;
    private readonly ReadOnlySpan<IndexEntry> _newer = newer;

    public int Count => _older.Length + _newer.Length;

    public IndexEntry this[int index] => index < _older.Length ? _older[index] : _newer[index - _older.Length];

    /// <summary>How many entries have a sequence number up to this one.</summary>
    public int CountThrough(long sequence)
    {
        int low = 0;
        for (int high = Count; low < high;)
        {
            int middle = (low + high) >>> 1;
            if (this[middle].Sequence <= sequence)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }

    /// <summary>The stream's record, brought up to its newest event.</summary>
    public StreamRecord Advance(StreamRecord stored) => Count == 0 ? stored : stored with
    {
        Highest = Math.Max(stored.Highest, this[Count - 1].Sequence),
        Position = Math.Max(stored.Position, this[Count - 1].Position),
    };
}

/// <summary>The deferred part of a journal's index, as of one state of the store.</summary>
/// <param name="Merging">The span that is being merged into the trees, if there is one.</param>
/// <param name="Open">The span that takes new events; null if the journal has never deferred any.</param>
/// <param name="Position">The journal's position in that state. The spans may hold later entries.</param>
internal readonly record struct DeferredView(DeferredSpan? Merging, DeferredSpan? Open, long Position)
{
    /// <summary>The entries of a stream.</summary>
    public DeferredEntries Of(long stream) => new(
        Merging is null ? [] : Merging.Of(stream, Position), Open is null ? [] : Open.Of(stream, Position));
}
