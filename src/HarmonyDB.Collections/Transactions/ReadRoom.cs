using System.Diagnostics;
using HarmonyDB.Client;

namespace HarmonyDB.Collections;

/// <summary>Bounds the memory of what running attempts have read, by making further reads wait. Thread-safe.</summary>
/// <remarks>
/// A slow holder may be waiting for a transaction that waits here. So it gives up its room while little is counted.
/// Otherwise single waiters pass without room, the newest first, since a holder starts what it awaits after its read.
/// Holders that wait for more room could wait for each other, so one of them at a time passes without it.
/// </remarks>
/// <param name="bytes">Its size.</param>
/// <param name="heapHasSpace">Whether the process can afford more than that.</param>
internal sealed class ReadRoom(long bytes, Func<bool> heapHasSpace)
{
    /// <summary>After this time a holder counts as slow.</summary>
    public static readonly TimeSpan SlowAfter = TimeSpan.FromSeconds(1);

    private readonly PermitGate _gate = new(bytes, bytes);
    private readonly LinkedList<Waiter> _waiting = [];

    // The attempts that run without room.
    private int _passed;
    private long _passedAt;
    private long _stuckAt;

    public long Bytes => bytes;

    /// <summary>Whether what was read takes little of the budget.</summary>
    /// <remarks>The heap's size would mislead: a body may allocate what it is counted for only later.</remarks>
    public static bool HeapHasSpace() => Budgets.ReadSets.Bytes < Budgets.Process.MaxBytes / 2;

    /// <summary>Takes room if that needs no wait; otherwise null.</summary>
    public PermitGate.Pass? TryEnter(long weight, Lane lane) => _gate.TryEnter(lane, weight);

    /// <summary>Waits for room; null after a cancellation or the timeout.</summary>
    /// <param name="weight">How much.</param>
    /// <param name="holder">What the attempt holds here already, which then gets the room; null for nothing.</param>
    /// <param name="timeout">How long it may wait.</param>
    /// <param name="ticket">The place of its transaction.</param>
    /// <param name="token">Cancels the wait.</param>
    public async Task<ReadMemory?> EnterAsync(
        long weight, ReadMemory? holder, TimeSpan timeout, Ticket ticket, CancellationToken token)
    {
        long started = Stopwatch.GetTimestamp();
        using var leaves = CancellationTokenSource.CreateLinkedTokenSource(token);
        Lane lane = ReadMemory.LaneOf(weight + (holder?.Bytes ?? 0));
        Task<PermitGate.Pass?> entering = _gate.EnterAsync(lane, weight, timeout, ticket, leaves.Token);
        bool mayPass = !entering.IsCompleted
            && await WaitAsync(entering, new Waiter(leaves, IsHolder: holder is not null)).ConfigureAwait(false);
        PermitGate.Pass? pass = await entering.ConfigureAwait(false);
        if (pass is null && !mayPass)
        {
            return null;
        }

        if (pass is null)
        {
            ticket.Waited += Stopwatch.GetElapsedTime(started);
        }
        else if (mayPass)
        {
            EndPassed();
        }

        holder ??= new ReadMemory(this);
        holder.Add(pass, weight);
        return holder;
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
            LetFirstHolderPass();
            if (Stopwatch.GetElapsedTime(_stuckAt) < 2 * SlowAfter)
            {
                LetNewestPass();
            }
        }
    }

    // Returns whether the waiter was chosen to pass without room.
    private async Task<bool> WaitAsync(Task entering, Waiter waiter)
    {
        LinkedListNode<Waiter> place;
        lock (_waiting)
        {
            place = _waiting.AddLast(waiter);
            if (waiter.IsHolder && _passed == 0)
            {
                LetPass(place);
            }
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
            LetPass(newest);
        }
    }

    private void LetFirstHolderPass()
    {
        for (LinkedListNode<Waiter>? place = _waiting.First; _passed == 0 && place is not null; place = place.Next)
        {
            if (place.Value.IsHolder)
            {
                LetPass(place);
            }
        }
    }

    private void LetPass(LinkedListNode<Waiter> place)
    {
        _waiting.Remove(place);
        _passed++;
        _passedAt = Stopwatch.GetTimestamp();
        place.Value.Leaves.Cancel();
    }

    private sealed record Waiter(CancellationTokenSource Leaves, bool IsHolder);
}
