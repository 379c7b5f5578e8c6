namespace HarmonyDB.Raft;

/// <summary>
/// Counts the bytes of entries in flight: sent and not acknowledged, handed out and not applied, or appended and not
/// committed.
/// </summary>
internal sealed class OutstandingEntries
{
    private readonly Queue<(LogIndex LastIndex, long Bytes)> _batches = new();

    /// <summary>The number of batches in flight.</summary>
    public int Count => _batches.Count;

    /// <summary>The total size of their entries.</summary>
    public long Bytes { get; private set; }

    /// <summary>Adds a batch.</summary>
    public void Add(LogIndex lastIndex, long bytes)
    {
        _batches.Enqueue((lastIndex, bytes));
        Bytes += bytes;
    }

    /// <summary>Completes the batches up to this index.</summary>
    public void CompleteTo(LogIndex index)
    {
        while (_batches.TryPeek(out var oldest) && oldest.LastIndex <= index)
        {
            Bytes -= oldest.Bytes;
            _batches.Dequeue();
        }
    }

    /// <summary>Forgets all batches.</summary>
    public void Clear()
    {
        _batches.Clear();
        Bytes = 0;
    }
}
