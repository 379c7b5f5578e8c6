using System.Buffers;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>The caller's side of a <see cref="RemoteCall"/>: joins pieces, grants credit, and cancels.</summary>
/// <remarks>For one task at a time.</remarks>
internal sealed class CallAttempt : IDisposable
{
    private readonly IActorRef _actor;
    private readonly RemoteCall _call;
    private readonly WatchProgress? _progress;
    private readonly CancellationTokenRegistration _cancelled;
    private readonly CancellationTokenRegistration _stopped;
    private ResponsePieces _response;
    private MemberFrame? _end;
    private int _pieces;

    /// <summary>Follows a call that the actor has been given. Either token ends the wait for a response.</summary>
    public CallAttempt(
        IActorRef actor, RemoteCall call, WatchProgress? progress, CancellationToken token, CancellationToken stopped)
    {
        _actor = actor;
        _call = call;
        _progress = progress;
        _cancelled = token.UnsafeRegister(Cancel, call);
        _stopped = stopped.UnsafeRegister(Cancel, call);
        progress?.Requested += RequestProgress;
    }

    /// <summary>At the end of a read: whether its response counts, which may depend on its witness.</summary>
    public ValueTask<bool> ConfirmAsync() =>
        _end!.Claim is { } claim ? _call.Witnesses!.ConfirmAsync(claim, _call.Witness!) : new(true);

    /// <summary>Waits for the next response; null at the end of the call.</summary>
    /// <exception cref="HarmonyException">The call has failed, or was lost.</exception>
    public async ValueTask<ReadOnlySequence<byte>?> NextAsync()
    {
        while (_end is null)
        {
            if (_call.TryRead(out Task arrived) is not { } frame)
            {
                await arrived.ConfigureAwait(false);
                continue;
            }

            if (frame.EndsCall)
            {
                _end = frame;
            }
            else if (++_pieces % (FrameBatch.Window / 2) == 0)
            {
                Continue(new ClientFrame { Credit = FrameBatch.Window / 2 });
            }

            if (frame.EndsResponse)
            {
                return _response.End(frame.Piece.Memory);
            }

            _response.Add(frame.Piece.Memory);
        }

        return _end.Failure is { } failure ? throw RemoteFailures.FromWire(failure, _call.Method.IsIdempotent) : null;
    }

    /// <summary>Cancels the call, unless it has ended.</summary>
    public void Dispose()
    {
        _cancelled.Unregister();
        _stopped.Unregister();
        _progress?.Requested -= RequestProgress;
        if (_end is null)
        {
            _call.Close();
            Continue(new ClientFrame { Cancels = true });
        }
    }

    private static void Cancel(object? call, CancellationToken token) =>
        ((RemoteCall)call!).Fail(new OperationCanceledException(token));

    private void RequestProgress() => Continue(new ClientFrame { RequestsProgress = true });

    private void Continue(ClientFrame frame)
    {
        frame.Call = _call.Opening.Call;
        _actor.Tell(new ContinueCall(frame), ActorRefs.NoSender);
    }
}
