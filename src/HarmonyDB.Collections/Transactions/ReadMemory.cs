using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The room that one attempt holds for what it has read, until it is disposed. Thread-safe.</summary>
internal sealed class ReadMemory : IDisposable
{
    private readonly Lock _gate = new();
    private readonly ReadRoom _room;
    private readonly Timer _slow;
    private PermitGate.Pass? _pass;
    private bool _hasPassedWithoutRoom;
    private long _bytes;

    /// <param name="room">Where it has waited.</param>
    /// <param name="pass">Its share; null if it was let pass without one.</param>
    /// <param name="bytes">What it has read so far.</param>
    public ReadMemory(ReadRoom room, PermitGate.Pass? pass, long bytes)
    {
        _room = room;
        _pass = pass;
        _bytes = bytes;
        _hasPassedWithoutRoom = pass is null;
        Budgets.ReadSets.Add(bytes);
        _slow = new Timer(_ => MakeWay());
        _slow.Change(ReadRoom.SlowAfter, ReadRoom.SlowAfter);
    }

    /// <summary>Attempts that have read little pass those that have read much.</summary>
    public static Lane LaneOf(long bytes) => bytes < Budgets.LargeBytes ? Lane.Transactions : Lane.Bulk;

    /// <summary>Counts further reads. They never wait, or attempts that hold room could wait for each other.</summary>
    public void GrowTo(long bytes)
    {
        lock (_gate)
        {
            long more = Math.Max(0, bytes - _bytes);
            _bytes += more;
            _pass?.Grow(LaneOf(bytes), more);
            Budgets.ReadSets.Add(more);
        }
    }

    /// <summary>From now on it waits only for the database, and keeps its room however long that takes.</summary>
    public void BodyEnded() => _slow.Dispose();

    public void Dispose()
    {
        lock (_gate)
        {
            Release();
            Budgets.ReadSets.Add(-_bytes);
            _bytes = 0;
        }
    }

    // Its bytes still count in the process's budget.
    private void MakeWay()
    {
        lock (_gate)
        {
            if (_room.TryMakeWay())
            {
                Release();
            }
        }
    }

    private void Release()
    {
        _slow.Dispose();
        _pass?.Dispose();
        _pass = null;
        if (_hasPassedWithoutRoom)
        {
            _hasPassedWithoutRoom = false;
            _room.EndPassed();
        }
    }
}
