namespace HarmonyDB.Collections;

/// <summary>Where the caller of a transaction runs, so that its retries start there too.</summary>
/// <remarks>Create it on the caller's thread. One call at a time.</remarks>
internal sealed class CallerContext
{
    private static readonly TimeSpan BlockedAfter = TimeSpan.FromSeconds(2);

    // An actor's context comes with its task scheduler.
    private TaskScheduler _scheduler = TaskScheduler.Current;
    private bool _isSynchronizationContext;

    public CallerContext()
    {
        if (SynchronizationContext.Current is not null)
        {
            var posting = TaskScheduler.FromCurrentSynchronizationContext();
            _isSynchronizationContext =
                _scheduler == TaskScheduler.Default || _scheduler.GetType() == posting.GetType();
            _scheduler = _isSynchronizationContext ? posting : _scheduler;
        }
    }

    /// <summary>Runs the retries of a caller without a context.</summary>
    public Scheduler Pool { get; init; } = Scheduler.Default;

    /// <summary>Whether its retries run on the thread pool.</summary>
    public bool IsPool => _scheduler == TaskScheduler.Default;

    /// <summary>Starts a retry in the caller's context, or on the pool if that is a blocked UI thread.</summary>
    /// <exception cref="TransactionConflictException">A task scheduler did not start it within the timeout.</exception>
    public async Task<T> RunAsync<T>(Func<Task<T>> body, TimeSpan timeout, CancellationToken token)
    {
        if (IsPool)
        {
            await Pool.Yield();
            return await body().ConfigureAwait(false);
        }
        bool isClaimed = false;
        Task<Task<T>?> posted =
            Task.Factory.StartNew(() => Claim() ? body() : null, default, TaskCreationOptions.None, _scheduler);
        await ((Task)posted).WaitAsync(_isSynchronizationContext ? BlockedAfter : timeout, token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!Claim())
        {
            return await (await posted.ConfigureAwait(false))!.ConfigureAwait(false);
        }

        token.ThrowIfCancellationRequested();
        if (!_isSynchronizationContext)
        {
            throw new TransactionConflictException(
                "The transaction conflicted, and the caller's actor or task scheduler did not start its retry within "
                + $"{timeout.TotalSeconds:0.###} s. Nothing was written. Await the transaction instead of blocking on "
                + "it, or start it with Task.Run.");
        }

        _scheduler = TaskScheduler.Default;
        _isSynchronizationContext = false;
        return await body().ConfigureAwait(false);

        bool Claim() => !Interlocked.Exchange(ref isClaimed, true);
    }
}
