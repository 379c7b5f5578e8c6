using System.Threading.Channels;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.Dataless;

/// <summary>One attempt of a remote call, shared by its caller and <see cref="RemoteClientActor"/>.</summary>
/// <param name="method">The operation.</param>
/// <param name="opening">The frame that opens it, with a call id that is unique on this node.</param>
internal sealed class RemoteCall(RemoteMethod method, ClientFrame opening) : ILocalMessage
{
    // Bounded by the credit that the member has.
    private readonly Channel<MemberFrame> _frames = Channel.CreateUnbounded<MemberFrame>(new() { SingleReader = true });

    /// <summary>The operation.</summary>
    public RemoteMethod Method => method;

    /// <summary>The frame that opens it.</summary>
    public ClientFrame Opening => opening;

    /// <summary>When the call stops waiting for a member, on the actor's clock.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>Waits for the member's next frame.</summary>
    /// <exception cref="HarmonyException">The call was lost.</exception>
    public async ValueTask<MemberFrame> ReadAsync(CancellationToken cancellationToken)
    {
        MemberFrame? frame;
        while (!_frames.Reader.TryRead(out frame))
        {
            await _frames.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false);
        }

        return frame;
    }

    /// <summary>Hands a frame to the caller.</summary>
    public void Deliver(MemberFrame frame) => _frames.Writer.TryWrite(frame);

    /// <summary>Fails the call, after the frames that it has already.</summary>
    public void Fail(HarmonyException failure) => _frames.Writer.TryComplete(failure);

    /// <summary>Fails a call that a member may have received.</summary>
    public void Lose(string address) => Fail(method.IsIdempotent
        ? new RequestTimeoutException($"The member at {address} became unavailable.")
        : new OutcomeUnknownException(
            $"The member at {address} became unavailable: the request may or may not have happened."));
}
