using System.Diagnostics;
using System.Runtime.ExceptionServices;

namespace HarmonyDB.Collections;

/// <summary>
/// Queues the updates of each key, and runs those that wait in one transaction, in their order. Thread-safe.
/// </summary>
internal sealed class UpdateCombiner(TransactionRunner runner, bool combinesWatched)
{
    private const int MaxBatchCalls = 256;
    private const int MaxBatchBytes = 256 << 10;

    private readonly Dictionary<byte[], Lane> _lanes = new(ByteOrder.Instance);

    // Longer than a batch waits behind an abandoned ticket.
    private TimeSpan Patience => 3 * runner.TurnPatience;

    /// <summary>Whether updates of a key run or wait.</summary>
    public bool IsUpdating(byte[] key)
    {
        lock (_lanes)
        {
            return _lanes.ContainsKey(key);
        }
    }

    /// <summary>Runs an operation that reads a key and then writes it.</summary>
    public async ValueTask<T> RunAsync<T>(
        byte[] key, bool canBeWatched, Func<Transaction, ValueTask<T>> operation, CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        T result = default!;
        var call = new Call(async tx => result = await operation(tx).ConfigureAwait(false), token);
        Lane? lane;
        bool isFirst;
        lock (_lanes)
        {
            isFirst = !_lanes.TryGetValue(key, out lane);
            lane ??= _lanes[key] = new Lane(key, canBeWatched && !combinesWatched ? 1 : MaxBatchCalls);
            lane.Waiting.Add(call);
        }

        if (isFirst)
        {
            _ = CommitAsync(lane, call.Started, runner.NewTurnOwner());
        }
        else
        {
            await WaitInLaneAsync(lane, call).ConfigureAwait(false);
        }

        await runner.Scheduler.AfterAsync(call.IsServed.Task).WaitAsync(token).ConfigureAwait(false);
        if (!await call.IsServed.Task.ConfigureAwait(false))
        {
            return await runner.RunAsync(operation, PlanFrom(call.Started), runner.NewTurnOwner(), token)
                .ConfigureAwait(false);
        }

        call.Error?.Throw();
        return result;
    }

    // The callers of this process do not conflict, so one loss already shows that another process wants the key.
    private AttemptPlan PlanFrom(long started) =>
        new(started, ReadsLocally: true, LossesBeforeTurn: 1) { Admission = runner.NewAdmission(hasUsersBody: false) };

    // A call leaves a stalled lane: the delegate ahead of it may be blocked, even on this call.
    private async Task WaitInLaneAsync(Lane lane, Call call)
    {
        Task served = call.IsServed.Task;
        bool hasWaitedForRoom = false;
        while (!served.IsCompleted)
        {
            (long attempts, int progress) = (lane.Attempts, runner.Progress);
            TimeSpan left = hasWaitedForRoom ? Patience : runner.TimeLeft(call.Started);
            await runner.Scheduler.AfterAsync(served).WaitAsync(left < Patience ? left : Patience, call.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_lanes)
            {
                // Alone it would wait for the same room, and lose its place in the order.
                if (lane.Running is { Admission.WaitsForRoom: true } && !call.Token.IsCancellationRequested)
                {
                    hasWaitedForRoom = true;
                    continue;
                }

                // A commit only waits behind a burst for as long as others get through.
                bool isInDelegate = lane.Running is not null;
                bool isStalled = lane.Attempts == attempts && (isInDelegate || runner.Progress == progress);
                if (isStalled || left < Patience || call.Token.IsCancellationRequested)
                {
                    if (!served.IsCompleted && lane.Waiting.Remove(call))
                    {
                        call.IsServed.SetResult(false);
                    }

                    return;
                }
            }
        }
    }

    private async Task CommitAsync(Lane lane, long started, TurnOwner turns)
    {
        List<Call> batch = [];
        ExceptionDispatchInfo? failure = null;
        try
        {
            await runner.RunAsync(tx => AttemptAsync(tx, lane, batch), PlanFrom(started), turns, default)
                .ConfigureAwait(false);
        }
        catch (Exception e)
        {
            failure = ExceptionDispatchInfo.Capture(e);
        }

        lock (_lanes)
        {
            if (lane.Waiting is [var next, ..])
            {
                _ = runner.Scheduler.RunAsync(() => CommitAsync(lane, next.Started, turns));
            }
            else
            {
                _lanes.Remove(lane.Key);
                turns.Release();
            }
        }

        foreach (Call call in batch)
        {
            // No call fails for another's size or timeout.
            call.Error = failure ?? call.Error;
            call.IsServed.SetResult(failure?.SourceException switch
            {
                TransactionTooLargeException => batch.Count == 1,
                TransactionConflictException => runner.TimeLeft(call.Started) == TimeSpan.Zero,
                _ => true,
            });
        }
    }

    // Calls join only before the first read, which must not precede them. Returns how many it has run.
    private async ValueTask<int> AttemptAsync(Transaction tx, Lane lane, List<Call> batch)
    {
        lock (_lanes)
        {
            int joining = Math.Min(lane.Waiting.Count, lane.MaxCalls - batch.Count);
            batch.AddRange(lane.Waiting.Take(joining));
            lane.Waiting.RemoveRange(0, joining);
            lane.Attempts++;
            lane.Running = tx;
        }

        int done = 0;
        while (done < batch.Count && tx.Writes.Bytes < MaxBatchBytes)
        {
            await batch[done++].RunAsync(tx).ConfigureAwait(false);
        }

        lock (_lanes)
        {
            lane.Running = null;
            lane.Waiting.InsertRange(0, batch[done..]);
            batch.RemoveRange(done, batch.Count - done);

            // Passing a turn to another process takes a round trip, so the calls that waited for this one all use it.
            if (tx.Writes.Count > 0 && lane.Waiting is [var next, ..] && tx.Turn?.Covers(next.Started) == true)
            {
                tx.TurnUse = TurnUse.Kept;
            }
        }

        return done;
    }

    private sealed class Lane(byte[] key, int maxCalls)
    {
        public byte[] Key => key;

        public int MaxCalls => maxCalls;

        public List<Call> Waiting { get; } = [];

        public long Attempts { get; set; }

        /// <summary>The attempt that runs its calls now.</summary>
        public Transaction? Running { get; set; }
    }

    private sealed class Call(Func<Transaction, Task> operation, CancellationToken token)
    {
        private readonly ExecutionContext? _context = ExecutionContext.Capture();

        public long Started { get; } = Stopwatch.GetTimestamp();

        public CancellationToken Token => token;

        /// <summary>True once it has its result or error; false if it must run in a transaction of its own.</summary>
        public TaskCompletionSource<bool> IsServed { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public ExceptionDispatchInfo? Error { get; set; }

        /// <summary>Runs the operation in its caller's context. Only a failed read fails the whole batch.</summary>
        public async ValueTask RunAsync(Transaction tx)
        {
            if (_context is not null)
            {
                ExecutionContext.Restore(_context);
            }

            Error = null;
            tx.Writes.Save();
            try
            {
                token.ThrowIfCancellationRequested();
                await operation(tx).ConfigureAwait(false);
                token.ThrowIfCancellationRequested();
            }
            catch (Exception e) when (e != ((SnapshotReader)tx.Reader).Failure)
            {
                tx.Writes.Rollback();
                Error = ExceptionDispatchInfo.Capture(e);
            }
        }
    }
}
