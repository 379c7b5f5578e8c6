using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Bounds the memory of what running attempts have read, by making further reads wait. Thread-safe.</summary>
/// <remarks>
/// A slow holder may be waiting for a transaction that waits here. So it gives up its room while little is counted.
/// Otherwise single waiters pass without room, the newest first, since a holder starts what it awaits after its read.
/// </remarks>
/// <param name="bytes">Its size.</param>
/// <param name="heapHasSpace">Whether the process can afford more than that.</param>
internal sealed class ReadRoom(long bytes, Func<bool> heapHasSpace)
{
    /// <summary>After this time a holder counts as slow.</summary>
    public static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(1);

    private readonly PermitGate _gate = new(bytes, bytes);
    private readonly LinkedList<CancellationTokenSource> _waiting = [];

    // The attempts that run without room.
    private int _passed;
    private long _passedAt;
    private long _stuckAt;

    public long Bytes => bytes;

    /// <summary>Whether what was read takes little of the budget.</summary>
    /// <remarks>The heap's size would mislead: a body may allocate what it is counted for only later.</remarks>
    public static bool HeapHasSpace() => Budgets.ReadSets.Bytes < Budgets.Process.MaxBytes / 2;

    /// <summary>Waits for room; null after a cancellation or the timeout.</summary>
    public async Task<ReadMemory?> EnterAsync(long weight, TimeSpan timeout, Ticket ticket, CancellationToken token)
    {
        long started = Stopwatch.GetTimestamp();
        using var leaves = CancellationTokenSource.CreateLinkedTokenSource(token);
        Task<PermitGate.Pass?> entering =
            _gate.EnterAsync(ReadMemory.LaneOf(weight), weight, timeout, ticket, leaves.Token);
        bool mayPass = !entering.IsCompleted && await WaitAsync(entering, leaves).ConfigureAwait(false);
        PermitGate.Pass? pass = await entering.ConfigureAwait(false);
        if (!mayPass)
        {
            return pass is null ? null : new ReadMemory(this, pass, weight);
        }

        if (pass is null)
        {
            ticket.Waited += Stopwatch.GetElapsedTime(started);
            return new ReadMemory(this, null, weight);
        }

        EndPassed();
        return new ReadMemory(this, pass, weight);
    }

    /// <summary>Notes that a holder is slow, and returns whether it may give up its room.</summary>
    public bool TryMakeWay()
    {
        if (heapHasSpace())
        {
            return true;
        }

        lock (_waiting)
        {
            _stuckAt = Stopwatch.GetTimestamp();
            LetNewestPass();
            return false;
        }
    }

    /// <summary>Notes the end of an attempt that ran without room.</summary>
    public void EndPassed()
    {
        lock (_waiting)
        {
            _passed--;
            if (Stopwatch.GetElapsedTime(_stuckAt) < 2 * SlowAfter)
            {
                LetNewestPass();
            }
        }
    }

    // Returns whether the waiter was chosen to pass without room.
    private async Task<bool> WaitAsync(Task entering, CancellationTokenSource leaves)
    {
        LinkedListNode<CancellationTokenSource> place;
        lock (_waiting)
        {
            place = _waiting.AddLast(leaves);
        }

        await entering.ConfigureAwait(false);
        lock (_waiting)
        {
            if (place.List is null)
            {
                return true;
            }

            _waiting.Remove(place);
            return false;
        }
    }

    // Those that have passed may be slow too. Each doubles the pause, so that they cannot fill the heap.
    private void LetNewestPass()
    {
        bool isDue = _passed == 0 || Stopwatch.GetElapsedTime(_passedAt) >= SlowAfter * Math.Pow(2, _passed - 1);
        if (isDue && _waiting.Last is { } newest)
        {
            _waiting.RemoveLast();
            _passed++;
            _passedAt = Stopwatch.GetTimestamp();
            newest.Value.Cancel();
        }
    }
}
