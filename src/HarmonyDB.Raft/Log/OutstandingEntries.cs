namespace HarmonyDB.Raft;

/// <summary>
/// How many bytes of entries are under way: sent and not answered, handed out and not applied, or appended and not
/// committed.
/// </summary>
internal sealed class OutstandingEntries
{
    private readonly Queue<(LogIndex LastIndex, long Bytes)> _batches = new();

    /// <summary>How many batches are under way.</summary>
    public int Count => _batches.Count;

    /// <summary>What their entries take together.</summary>
    public long Bytes { get; private set; }

    /// <summary>A batch is on its way.</summary>
    public void Add(LogIndex lastIndex, long bytes)
    {
        _batches.Enqueue((lastIndex, bytes));
        Bytes += bytes;
    }

    /// <summary>Everything up to this index has arrived.</summary>
    public void CompleteTo(LogIndex index)
    {
        while (_batches.TryPeek(out var oldest) && oldest.LastIndex <= index)
        {
            Bytes -= oldest.Bytes;
            _batches.Dequeue();
        }
    }

    /// <summary>Nothing is under way any more.</summary>
    public void Clear()
    {
        _batches.Clear();
        Bytes = 0;
    }
}
