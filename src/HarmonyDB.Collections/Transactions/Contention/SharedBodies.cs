using System.Diagnostics;

namespace HarmonyDB.Collections;

/// <summary>
/// Runs the bodies of some calls one after another, and adds them to a commit until that is full. It leaves a body
/// behind that is slow or blocks its thread.
/// </summary>
internal sealed class SharedBodies(TransactionRunner runner, SharedCommit commit, QueuedCall[] calls)
{
    private readonly Lock _gate = new();
    private int _added;
    private bool _isClosed;
    private bool _isInBody;

    // The first callers wait for all later bodies, and so do other processes.
    private TimeSpan MaxTime => runner.TurnPatience / 20;

    private TimeSpan SlowAfter => runner.TurnPatience / 4;

    /// <returns>How many of the first calls the commit has, and whether the next one's body still runs.</returns>
    public async Task<(int Count, bool IsNextSlow)> RunAsync()
    {
        await commit.Reader.PrefetchAsync(calls.SelectMany(call => call.Keys)).ConfigureAwait(false);
        Task bodies = runner.Scheduler.RunAsync(AddAllAsync);
        commit.Reader.EndAfter(bodies);
        for (int seen = 0; ;)
        {
            await runner.Scheduler.AfterAsync(bodies).WaitAsync(SlowAfter)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (_gate)
            {
                if (bodies.IsCompleted || (_isInBody && _added == seen))
                {
                    _isClosed = true;
                    if (_isInBody || _added == 0)
                    {
                        calls[_added].MaxCalls = 1;
                    }

                    return (_added, _isInBody);
                }

                seen = _added;
            }
        }
    }

    private async Task AddAllAsync()
    {
        long started = Stopwatch.GetTimestamp();
        foreach (QueuedCall call in calls)
        {
            Transaction tx = commit.Begin();
            lock (_gate)
            {
                _isInBody = true;
            }

            await call.RunSharedAsync(tx).ConfigureAwait(false);
            lock (_gate)
            {
                if (_isClosed)
                {
                    return;
                }

                _isInBody = false;
            }

            if (!await commit.TryAddAsync(call, tx).ConfigureAwait(false))
            {
                call.MaxCalls = 1;
                return;
            }

            lock (_gate)
            {
                _added++;
            }

            if (commit.IsFull || Stopwatch.GetElapsedTime(started) > MaxTime)
            {
                return;
            }
        }
    }
}
