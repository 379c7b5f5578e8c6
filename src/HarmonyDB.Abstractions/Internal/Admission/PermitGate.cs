using System.Diagnostics;

namespace HarmonyDB.Client;

/// <summary>Runs <see cref="Permits{T}"/> on the real clock, for callers that await. Thread-safe.</summary>
internal sealed class PermitGate(long minWindow, long maxWindow)
{
    private static readonly TimeSpan TickInterval = TimeSpan.FromMilliseconds(20);

    private readonly Permits<Waiter> _permits = new(minWindow, maxWindow, (waiter, _) => waiter.Result.SetResult(null));
    private readonly long _created = Stopwatch.GetTimestamp();
    private bool _isTicking;

    private TimeSpan Now => Stopwatch.GetElapsedTime(_created);

    /// <summary>Waits for a permit.</summary>
    /// <returns>Null after a cancellation, or if too little of the timeout would be left.</returns>
    public Task<Pass?> EnterAsync(Lane lane, long weight, TimeSpan timeout, Ticket? ticket, CancellationToken token)
    {
        var waiter = new Waiter(weight, timeout)
        {
            Lane = lane,
            ArrivedAt = Now,
            Ticket = ticket,
            Patience = ticket?.Patience ?? default,
            Cancellation = token,
        };
        lock (_permits)
        {
            _permits.Add(waiter);
            Grant();
            if (_permits.Count > 0 && !_isTicking)
            {
                _isTicking = true;
                ThreadPool.UnsafeQueueUserWorkItem(static gate => _ = gate.TickAsync(), this, preferLocal: false);
            }
        }

        return waiter.Result.Task;
    }

    /// <summary>A permit if nothing waits and the smallest window has room; otherwise null.</summary>
    public Pass? TryEnter(Lane lane, long weight)
    {
        lock (_permits)
        {
            if (_permits.Count > 0 || _permits.InFlight >= minWindow)
            {
                return null;
            }

            var permit = new Permit(0, _permits.InFlight, Now);
            _permits.Grow(permit, lane, weight);
            return new Pass(this, permit, TimeSpan.MaxValue);
        }
    }

    private void Grant()
    {
        while (_permits.Count > 0 && _permits.TryBegin(Now) is { } permit && _permits.Peek(permit) is { } waiter)
        {
            _permits.Grant(permit, waiter);
            waiter.Result.SetResult(new Pass(this, permit, waiter.Deadline));
        }
    }

    private async Task TickAsync()
    {
        for (bool anyWaits = true; anyWaits;)
        {
            await Task.Delay(TickInterval).ConfigureAwait(false);
            lock (_permits)
            {
                _permits.Expire(Now);
                Grant();
                anyWaits = _isTicking = _permits.Count > 0;
            }
        }
    }

    /// <summary>A caller's permit for one attempt. Disposing it releases the permit.</summary>
    internal sealed class Pass(PermitGate gate, Permit permit, TimeSpan deadline) : IDisposable
    {
        /// <summary>What is left of the request's timeout.</summary>
        public TimeSpan TimeLeft => deadline - gate.Now;

        /// <summary>Set if the attempt has succeeded, so that it counts for the pace.</summary>
        public bool HasSucceeded { get; set; }

        /// <inheritdoc cref="Permits{T}.Grow"/>
        public void Grow(Lane lane, long weight)
        {
            lock (gate._permits)
            {
                gate._permits.Grow(permit, lane, weight);
            }
        }

        public void Dispose()
        {
            lock (gate._permits)
            {
                if (HasSucceeded)
                {
                    HasSucceeded = false;
                    gate._permits.Measure(permit, gate.Now);
                }

                gate._permits.Release(permit);
                gate.Grant();
            }
        }
    }

    private sealed class Waiter(long weight, TimeSpan timeout) : PermitRequest(timeout)
    {
        public override long Weight => weight;

        public TaskCompletionSource<Pass?> Result { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        // Unlike a node's batch, its attempt needs the thread pool and a connection, whose delays vary widely.
        protected override TimeSpan Margin(Window window, TimeSpan whole) =>
            base.Margin(window, whole) + (6 * window.Congestion);
    }
}
