using System.Runtime.CompilerServices;

namespace HarmonyDB.Client;

/// <summary>A database that stops with the application's host.</summary>
internal interface IEmbeddedDatabase
{
    /// <summary>The endless calls on the node, through any of its handles.</summary>
    EndlessCalls EndlessCalls { get; }
}

/// <summary>
/// The application's calls that need never return, such as watches. A host cancels them when they delay its stop.
/// </summary>
/// <remarks>Thread-safe. Calls of <see cref="BackgroundWork"/> last until the node stops.</remarks>
internal sealed class EndlessCalls
{
    private CancellationTokenSource _open = new();

    /// <summary>For a database without a host. Nothing cancels these calls.</summary>
    public static EndlessCalls Unhosted { get; } = new();

    /// <summary>Those of a database.</summary>
    public static EndlessCalls Of(IHarmonyDb database) => (database as IEmbeddedDatabase)?.EndlessCalls ?? Unhosted;

    /// <summary>Returns the source that cancels the calls begun since the last one was taken, and no later.</summary>
    public CancellationTokenSource TakeOpen() => Interlocked.Exchange(ref _open, new());

    /// <summary>Begins a call, which either its caller or the host can cancel.</summary>
    public CancellationTokenSource Begin(CancellationToken caller) => CancellationTokenSource.CreateLinkedTokenSource(
        caller, BackgroundWork.IsCurrent ? CancellationToken.None : Volatile.Read(ref _open).Token);

    /// <summary>Runs a wait as a call.</summary>
    public async Task RunAsync(Func<CancellationToken, Task> wait, CancellationToken caller)
    {
        using CancellationTokenSource call = Begin(caller);
        try
        {
            await wait(call.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (call.IsCancellationRequested)
        {
            throw Cancelled(e, caller);
        }
    }

    /// <summary>Runs each enumeration as a call. The source must observe its enumerator's token.</summary>
    public async IAsyncEnumerable<T> RunAsync<T>(
        IAsyncEnumerable<T> source, [EnumeratorCancellation] CancellationToken caller)
    {
        using CancellationTokenSource call = Begin(caller);
        IAsyncEnumerator<T> items = source.GetAsyncEnumerator(call.Token);
        await using ConfiguredAsyncDisposable disposal = items.ConfigureAwait(false);
        while (true)
        {
            try
            {
                // A source that always has an item ready may never look at the token.
                call.Token.ThrowIfCancellationRequested();
                if (!await items.MoveNextAsync().ConfigureAwait(false))
                {
                    yield break;
                }
            }
            catch (OperationCanceledException e) when (call.IsCancellationRequested || caller.IsCancellationRequested)
            {
                throw Cancelled(e, caller);
            }

            yield return items.Current;
        }
    }

    // The caller's own cancellation keeps its type, and names the caller's token.
    private static OperationCanceledException Cancelled(OperationCanceledException cause, CancellationToken caller) =>
        !caller.IsCancellationRequested ? new("The host is stopping. Repeat the call on another node.", cause)
        : cause is TaskCanceledException ? new TaskCanceledException(cause.Message, cause, caller)
        : new OperationCanceledException(cause.Message, cause, caller);
}
