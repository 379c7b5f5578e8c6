using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The room that one attempt holds for what it has read, until it is disposed. Thread-safe.</summary>
internal sealed class ReadMemory : IDisposable
{
    // Rule 3: a slow body may even be waiting for a transaction that needs its room.
    private static readonly TimeSpan SlowBody = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Timer _slow;
    private PermitGate.Pass? _room;
    private long _bytes;

    public ReadMemory(PermitGate.Pass room, long bytes)
    {
        (_room, _bytes) = (room, bytes);
        Budgets.ReadSets.Add(bytes);
        _slow = new Timer(_ => MakeWay());
        _slow.Change(SlowBody, SlowBody);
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
            _room?.Grow(LaneOf(bytes), more);
            Budgets.ReadSets.Add(more);
        }
    }

    /// <summary>From now on it waits only for the database, and keeps its room however long that takes.</summary>
    public void BodyEnded() => _slow.Dispose();

    public void Dispose()
    {
        lock (_gate)
        {
            _slow.Dispose();
            _room?.Dispose();
            Budgets.ReadSets.Add(-_bytes);
            (_room, _bytes) = (null, 0);
        }
    }

    // Its bytes still count in the process's budget.
    private void MakeWay()
    {
        lock (_gate)
        {
            if (Budgets.ReadSets.Bytes < Budgets.Process.MaxBytes / 2)
            {
                _slow.Dispose();
                _room?.Dispose();
                _room = null;
            }
        }
    }
}
