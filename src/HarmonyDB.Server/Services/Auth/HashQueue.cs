using HarmonyDB.Client;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Runs password hashes on few threads outside the thread pool, so that a storm of logins cannot starve Raft or other
/// requests. Users take turns, so one user's logins delay another's by at most one hash.
/// </summary>
/// <remarks>Thread-safe. A user has a line only while one of its hashes waits.</remarks>
/// <param name="threads">The most hashes at a time.</param>
/// <param name="maxWaiting">The most that wait for a thread. Beyond it, the longest line loses its last.</param>
internal sealed class HashQueue(int threads, int maxWaiting)
{
    private readonly Lock _gate = new();

    // In the order of their turns. None is empty.
    private readonly List<(string User, List<TaskCompletionSource> Waiters)> _lines = [];
    private int _running;

    /// <summary>Runs work in its turn. The token takes it out of its line.</summary>
    /// <exception cref="TooManyRequestsException">The queue is full.</exception>
    public async Task<T> RunAsync<T>(string user, Func<T> work, CancellationToken cancellationToken)
    {
        TaskCompletionSource turn = Enter(user);
        await using (cancellationToken.Register(() => Withdraw(turn, cancellationToken)))
        {
            await turn.Task;
        }

        try
        {
            return await Task.Factory.StartNew(
                work,
                cancellationToken,
                TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
                TaskScheduler.Default);
        }
        finally
        {
            PassOn();
        }
    }

    private TaskCompletionSource Enter(string user)
    {
        var turn = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        lock (_gate)
        {
            if (_running < threads)
            {
                _running++;
                turn.SetResult();
                return turn;
            }

            if (!_lines.Exists(line => line.User == user))
            {
                _lines.Add((user, []));
            }

            _lines.Find(line => line.User == user).Waiters.Add(turn);
            if (_lines.Sum(line => line.Waiters.Count) > maxWaiting)
            {
                // The new one loses a tie.
                TaskCompletionSource last = _lines.MaxBy(line => (line.Waiters.Count, line.User == user)).Waiters[^1];
                Remove(last);
                last.SetException(
                    new TooManyRequestsException($"{maxWaiting} passwords wait to be hashed already. Retry later."));
            }

            return turn;
        }
    }

    private void Withdraw(TaskCompletionSource turn, CancellationToken cancellationToken)
    {
        lock (_gate)
        {
            Remove(turn);
            turn.TrySetCanceled(cancellationToken);
        }
    }

    private void PassOn()
    {
        lock (_gate)
        {
            if (_lines is not [var first, ..])
            {
                _running--;
                return;
            }

            _lines.RemoveAt(0);
            _lines.Add(first);
            TaskCompletionSource next = first.Waiters[0];
            Remove(next);
            next.SetResult();
        }
    }

    private void Remove(TaskCompletionSource turn) =>
        _lines.RemoveAll(line => line.Waiters.Remove(turn) && line.Waiters.Count == 0);
}
