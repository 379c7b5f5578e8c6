using System.Threading.Tasks.Sources;
using Akka.Actor;
using HarmonyDB.Client;

namespace HarmonyDB.Requests;

/// <summary>
/// A caller that waits for <c>ClientActor</c>: the sender of its request, and what it awaits. It replaces the future,
/// the timer and the linked token that an Ask allocates.
/// </summary>
/// <remarks>The first response counts. The settable properties belong to the lock of <see cref="List"/>.</remarks>
internal sealed class WaitingCall(
    RequestGateway gateway, WaitingCallList list, MemoryBudget limit, ClientRequest request, long startedAt)
    : ActorRefBase, IValueTaskSource<object?>, IContinuation
{
    private static readonly ActorPath CallPath = new RootActorPath(Address.AllSystems) / "harmony-call";

    private ManualResetValueTaskSourceCore<object?> _outcome;
    private CancellationTokenRegistration _cancellation;
    private int _isCounted = 1;

    /// <summary>A placeholder. The call cannot be found by its path, only through this reference.</summary>
    public override ActorPath Path => CallPath;

    /// <summary>The list that the call waits in.</summary>
    public WaitingCallList List => list;

    /// <summary>Counts the call until <c>ClientActor</c> has responded, also if its caller has left.</summary>
    public MemoryBudget Limit => limit;

    /// <summary>The request, with its whole timeout.</summary>
    public ClientRequest Request => request;

    /// <summary>The timestamp at which the timeout began.</summary>
    public long StartedAt => startedAt;

    /// <summary>The command's result, the read's response, or an exception. Await it once.</summary>
    public ValueTask<object?> Outcome => new(this, _outcome.Version);

    /// <summary>Whether the call is in its list.</summary>
    public bool IsWaiting { get; set; }

    /// <summary>Whether a running <c>ClientActor</c> may have the request.</summary>
    public bool IsSent { get; set; }

    /// <summary>Whether <see cref="Limit"/> counts the call.</summary>
    public bool IsCounted
    {
        get => _isCounted == 1;
        set => _isCounted = value ? 1 : 0;
    }

    /// <summary>How many sweeps have found the call past its deadline.</summary>
    public int OverdueSweeps { get; set; }

    /// <summary>The next newer call of the list.</summary>
    public WaitingCall? Newer { get; set; }

    /// <summary>The next older call of the list.</summary>
    public WaitingCall? Older { get; set; }

    /// <summary>Lets a token end the wait. Call it once, before <see cref="Outcome"/> is awaited.</summary>
    public void CancelWith(CancellationToken cancellationToken)
    {
        if (cancellationToken.CanBeCanceled)
        {
            _cancellation = cancellationToken.UnsafeRegister(
                static (call, token) => ((WaitingCall)call!).Respond(new OperationCanceledException(token)), this);
        }
    }

    /// <summary>Releases the call's share of <see cref="Limit"/>, once.</summary>
    public void Uncount()
    {
        if (Interlocked.Exchange(ref _isCounted, 0) == 1)
        {
            limit.Leave(request.MemoryBytes);
        }
    }

    /// <summary>Runs the caller's continuation on this thread.</summary>
    public void Resume(object? outcome)
    {
        if (outcome is Exception exception)
        {
            _outcome.SetException(exception);
        }
        else
        {
            _outcome.SetResult(outcome);
        }
    }

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        Uncount();
        Respond(message is CommandResponse response
            ? response.Result ?? (object?)response.Failure
            : ((ReadResponse)message).Failure ?? message);
    }

    /// <inheritdoc/>
    object? IValueTaskSource<object?>.GetResult(short token)
    {
        // Not earlier: the call may complete while its registration is still being made.
        _cancellation.Unregister();
        return _outcome.GetResult(token);
    }

    /// <inheritdoc/>
    ValueTaskSourceStatus IValueTaskSource<object?>.GetStatus(short token) => _outcome.GetStatus(token);

    /// <inheritdoc/>
    void IValueTaskSource<object?>.OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _outcome.OnCompleted(continuation, state, token, flags);

    private void Respond(object? outcome) => gateway.Respond(this, outcome);
}
