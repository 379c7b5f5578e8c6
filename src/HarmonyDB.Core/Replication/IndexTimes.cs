using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>
/// Records when a log position, such as the durable index, reached each index, so that a slow write can be logged with
/// the duration of each stage. A record is kept until it is queried. Pure.
/// </summary>
internal sealed class IndexTimes
{
    private readonly Queue<(LogIndex Index, TimeSpan At)> _reached = new();
    private LogIndex _last;

    /// <summary>Records that the position reached this index now.</summary>
    public void Reach(LogIndex index, TimeSpan now)
    {
        if (index > _last)
        {
            _last = index;
            _reached.Enqueue((index, now));
        }
    }

    /// <summary>
    /// Returns when an index was reached, and drops the earlier records. Query in log order, and only for indexes that
    /// were reached.
    /// </summary>
    public TimeSpan TakeThrough(LogIndex index)
    {
        while (_reached.Peek().Index < index)
        {
            _reached.Dequeue();
        }

        return _reached.Peek().At;
    }

    /// <summary>Drops all records. They will not be queried, and the log may be truncated.</summary>
    public void Clear()
    {
        _reached.Clear();
        _last = default;
    }
}
