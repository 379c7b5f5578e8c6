using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>The room that one attempt holds for what it has read, until it is disposed. Thread-safe.</summary>
internal sealed class ReadMemory : IDisposable
{
    private readonly Lock _gate = new();
    private readonly ReadRoom _room;
    private readonly Timer _slow;
    private readonly List<PermitGate.Pass> _passes = [];
    private bool _hasPassedWithoutRoom;
    private bool _isDisposed;
    private long _bytes;

    /// <summary>Begins without room. Its body counts as slow from now on.</summary>
    public ReadMemory(ReadRoom room)
    {
        _room = room;
        _slow = new Timer(_ => MakeWay());
        SetBusy(false);
    }

    /// <summary>What it is counted for.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Attempts that have read little pass those that have read much.</summary>
    public static Lane LaneOf(long bytes) => bytes < Budgets.LargeBytes ? Lane.Transactions : Lane.Bulk;

    /// <summary>Takes over room that was granted.</summary>
    /// <param name="pass">The share; null if it was let pass without one.</param>
    /// <param name="bytes">The size of that share.</param>
    public void Add(PermitGate.Pass? pass, long bytes)
    {
        lock (_gate)
        {
            if (pass is null)
            {
                _hasPassedWithoutRoom = true;
            }
            else
            {
                _passes.Add(pass);
            }

            Count(bytes);
        }
    }

    /// <summary>Counts further reads, whether or not there is room.</summary>
    public void GrowTo(long bytes)
    {
        lock (_gate)
        {
            long more = Math.Max(0, bytes - _bytes);
            _passes.LastOrDefault()?.Grow(LaneOf(bytes), more);
            Count(more);
        }
    }

    /// <summary>Counts further reads if that needs no wait.</summary>
    public bool TryGrowTo(long bytes)
    {
        lock (_gate)
        {
            if (bytes <= _bytes || _hasPassedWithoutRoom)
            {
                GrowTo(bytes);
                return true;
            }

            if (_room.TryEnter(bytes - _bytes, LaneOf(bytes)) is not { } pass)
            {
                return false;
            }

            Add(pass, bytes - _bytes);
            return true;
        }
    }

    /// <summary>While it waits only for the database or for room, it keeps its room however long that takes.</summary>
    public void SetBusy(bool isBusy)
    {
        lock (_gate)
        {
            if (!_isDisposed)
            {
                TimeSpan period = isBusy ? Timeout.InfiniteTimeSpan : ReadRoom.SlowAfter;
                _slow.Change(period, period);
            }
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            Release();
            Count(-_bytes);
            _isDisposed = true;
            _slow.Dispose();
        }
    }

    private void Count(long bytes)
    {
        _bytes += bytes;
        Budgets.ReadSets.Add(bytes);
    }

    // Its bytes still count in the process's budget.
    private void MakeWay()
    {
        lock (_gate)
        {
            if ((_passes.Count > 0 || _hasPassedWithoutRoom) && _room.TryMakeWay())
            {
                Release();
            }
        }
    }

    private void Release()
    {
        _passes.ForEach(pass => pass.Dispose());
        _passes.Clear();
        if (_hasPassedWithoutRoom)
        {
            _hasPassedWithoutRoom = false;
            _room.EndPassed();
        }
    }
}
