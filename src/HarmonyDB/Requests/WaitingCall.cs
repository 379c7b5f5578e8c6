using System.Threading.Tasks.Sources;
using Akka.Actor;

namespace HarmonyDB.Requests;

/// <summary>
/// A caller of this process that waits for ClientActor: the sender of its question, and what it awaits. It stands for the future, the timer and the linked token that an Ask
/// makes for each question; <see cref="WaitingCalls"/> ends it in any case.
/// </summary>
/// <remarks>May be told an answer from any thread; the first counts. Awaited once.</remarks>
internal sealed class WaitingCall : ActorRefBase, IValueTaskSource<object?>
{
    private readonly WaitingCalls _calls;
    private readonly IActorRef _asked;
    private ManualResetValueTaskSourceCore<object?> _outcome;
    private CancellationTokenRegistration _cancellation;
    private object? _ending;

    /// <summary>Creates the caller of a question.</summary>
    /// <param name="calls">Where it waits.</param>
    /// <param name="asked">Who is asked.</param>
    /// <param name="mayHaveHappened">Whether something may have come of the question although nobody answers.</param>
    public WaitingCall(WaitingCalls calls, IActorRef asked, bool mayHaveHappened)
    {
        _calls = calls;
        _asked = asked;
        MayHaveHappened = mayHaveHappened;
    }

    /// <summary>No actor is there: only who has the reference can tell it something.</summary>
    public override ActorPath Path => _asked.Path / "call";

    /// <summary>Whether something may have come of the question although nobody answers.</summary>
    public bool MayHaveHappened { get; }

    /// <summary>What it ends with. To be awaited once.</summary>
    public ValueTask<object?> Outcome => new(this, _outcome.Version);

    /// <summary>Its place among those that wait, which is that of <see cref="WaitingCalls"/>.</summary>
    internal WaitingCalls.Place Place;

    /// <summary>Lets the caller give up. To be called once, before the question is sent.</summary>
    public void EndWith(CancellationToken cancellationToken)
    {
        if (cancellationToken.CanBeCanceled)
        {
            _cancellation = cancellationToken.UnsafeRegister(
                static (call, token) => ((WaitingCall)call!)._calls.End((WaitingCall)call, new OperationCanceledException(token)), this);
        }
    }

    /// <summary>Keeps what it ends with; <see cref="Continue"/> hands it over.</summary>
    internal void Ends(object? ending) => _ending = ending;

    /// <summary>Runs what waits for it, here and now.</summary>
    internal void Continue()
    {
        if (_ending is Exception exception)
        {
            _outcome.SetException(exception);
        }
        else
        {
            _outcome.SetResult(_ending);
        }
    }

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender) => _calls.End(this, message);

    /// <inheritdoc/>
    object? IValueTaskSource<object?>.GetResult(short token)
    {
        // Not sooner: it may end while its registration is still being made.
        _cancellation.Unregister();
        return _outcome.GetResult(token);
    }

    /// <inheritdoc/>
    ValueTaskSourceStatus IValueTaskSource<object?>.GetStatus(short token) => _outcome.GetStatus(token);

    /// <inheritdoc/>
    void IValueTaskSource<object?>.OnCompleted(Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _outcome.OnCompleted(continuation, state, token, flags);
}
