using System.Runtime.CompilerServices;

namespace HarmonyDB.Client;

/// <summary>
/// The application's calls that need never return, such as watches. A host cancels them at its stop's deadline.
/// </summary>
/// <remarks>Thread-safe. Calls of <see cref="BackgroundWork"/> last until the node stops.</remarks>
internal sealed class EndlessCalls
{
    // A service that stops behind an endless call begins after the deadline, and may still need a short wait.
    private static readonly TimeSpan LateCallTimeout = TimeSpan.FromSeconds(3);

    private readonly CancellationTokenSource _ended = new();
    private int _open;

    /// <summary>For a database without a host. Nothing cancels these calls.</summary>
    public static EndlessCalls Unhosted { get; } = new();

    /// <summary>How many are running.</summary>
    public int Open => Volatile.Read(ref _open);

    /// <summary>Those of a database.</summary>
    public static EndlessCalls Of(IHarmonyDb database) => (database as IOwnDatabase)?.EndlessCalls ?? Unhosted;

    /// <summary>Cancels the running calls, and limits the time of all later ones.</summary>
    public void Cancel() => _ = _ended.CancelAsync();

    /// <summary>Begins a call, which either its caller or the host can cancel. Dispose it once.</summary>
    public Call Begin(CancellationToken caller) => new(BackgroundWork.IsCurrent ? Unhosted : this, caller);

    /// <summary>Runs a wait as a call.</summary>
    public async Task RunAsync(Func<CancellationToken, Task> wait, CancellationToken caller)
    {
        using Call call = Begin(caller);
        try
        {
            await wait(call.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (call.Token.IsCancellationRequested)
        {
            throw Cancelled(e, caller);
        }
    }

    /// <summary>Runs each enumeration as a call. The source must observe its enumerator's token.</summary>
    public async IAsyncEnumerable<T> RunAsync<T>(
        IAsyncEnumerable<T> source, [EnumeratorCancellation] CancellationToken caller)
    {
        using Call call = Begin(caller);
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
            catch (OperationCanceledException e)
                when (call.Token.IsCancellationRequested || caller.IsCancellationRequested)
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

    /// <summary>A running call.</summary>
    internal sealed class Call : IDisposable
    {
        private readonly EndlessCalls _calls;
        private readonly CancellationTokenSource _source;

        public Call(EndlessCalls calls, CancellationToken caller)
        {
            bool isLate = calls._ended.IsCancellationRequested;
            _calls = calls;
            _source = CancellationTokenSource.CreateLinkedTokenSource(caller, isLate ? default : calls._ended.Token);
            if (isLate)
            {
                _source.CancelAfter(LateCallTimeout);
            }

            Interlocked.Increment(ref calls._open);
        }

        public CancellationToken Token => _source.Token;

        public void Dispose()
        {
            Interlocked.Decrement(ref _calls._open);
            _source.Dispose();
        }
    }
}
