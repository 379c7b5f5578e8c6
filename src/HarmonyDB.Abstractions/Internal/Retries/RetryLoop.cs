namespace HarmonyDB.Client;

/// <summary>Repeats a request that is safe to apply twice, with <see cref="Backoff"/>. Thread-safe.</summary>
/// <remarks>
/// Any other write must not run here, because a failed attempt may have been applied. Only its session can resend it.
/// </remarks>
internal sealed class RetryLoop
{
    /// <summary>Waits out any outage, until it is cancelled.</summary>
    public static RetryLoop Unlimited { get; } = new();

    /// <summary>The most attempts, with the first.</summary>
    public int MaxAttempts { get; init; } = int.MaxValue;

    /// <summary>How long it repeats after the first failure; null for no limit.</summary>
    public TimeSpan? MaxTime { get; init; }

    /// <summary>A further limit. It is asked only about failures that <see cref="MayRepeat"/> allows.</summary>
    public Func<HarmonyException, bool> While { get; init; } = _ => true;

    /// <summary>Waits between two attempts.</summary>
    public Func<TimeSpan, CancellationToken, Task> Pause { get; init; } = Task.Delay;

    /// <summary>Varies the pauses.</summary>
    public Random Random { get; init; } = Random.Shared;

    /// <summary>
    /// Whether an idempotent request is worth repeating: the cause can pass, or only another attempt settles the
    /// outcome.
    /// </summary>
    public static bool MayRepeat(Exception failure) =>
        failure is HarmonyException { IsTransient: true } or HarmonyException { MayHaveHappened: true };

    /// <summary>Runs a request. The token cancels the pauses. At a limit, the last failure is thrown.</summary>
    public Task<T> IdempotentAsync<T>(Func<Task<T>> request, CancellationToken token) =>
        IdempotentAsync(request, static request => new ValueTask<T>(request()), token).AsTask();

    /// <summary>The same, for a request without a result.</summary>
    public Task IdempotentAsync(Func<Task> request, CancellationToken token) => IdempotentAsync(
        request,
        static async request =>
        {
            await request().ConfigureAwait(false);
            return true;
        },
        token).AsTask();

    /// <summary>The same, without a closure: a request that succeeds synchronously allocates nothing.</summary>
    public async ValueTask<T> IdempotentAsync<TState, T>(
        TState state, Func<TState, ValueTask<T>> request, CancellationToken token)
    {
        WaitLimit? limit = null;
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await request(state).ConfigureAwait(false);
            }
            catch (HarmonyException e)
                when (MayRepeat(e) && attempt < MaxAttempts && limit is not { HasTime: false } && While(e))
            {
                limit ??= new WaitLimit(MaxTime);
                await Pause(limit.NextPause(Random), token).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Begins a read, and moves to its first item. The caller disposes of the enumerator.</summary>
    public ValueTask<(IAsyncEnumerator<T> Items, bool HasItem)> BeginReadAsync<T>(
        Func<IAsyncEnumerator<T>> read, CancellationToken token) =>
        IdempotentAsync(read, static read => MoveToFirstAsync(read()), token);

    private static async ValueTask<(IAsyncEnumerator<T> Items, bool HasItem)> MoveToFirstAsync<T>(
        IAsyncEnumerator<T> items)
    {
        try
        {
            return (items, await items.MoveNextAsync().ConfigureAwait(false));
        }
        catch
        {
            await items.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }
}
