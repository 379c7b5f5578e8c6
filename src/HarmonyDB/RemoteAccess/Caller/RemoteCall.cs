using System.Threading.Channels;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>One attempt of a remote call, shared by its caller and <see cref="RemoteClientActor"/>.</summary>
/// <param name="method">The operation.</param>
/// <param name="opening">The frame that opens it, with a call id that is unique on this node.</param>
internal sealed class RemoteCall(RemoteMethod method, ClientFrame opening) : ILocalMessage
{
    // Bounded by the credit that the member has.
    private readonly Channel<(MemberFrame Frame, int CountedBytes)> _frames =
        Channel.CreateUnbounded<(MemberFrame, int)>(new() { SingleReader = true });

    private MemoryBudget? _memory;
    private int _unreadResponses;

    /// <summary>The operation.</summary>
    public RemoteMethod Method => method;

    /// <summary>The frame that opens it.</summary>
    public ClientFrame Opening => opening;

    /// <summary>When the call stops waiting for a member, on the actor's clock.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>Prepares the call for a member before 0.9.0. The opening frame must not have been sent.</summary>
    public void SwitchToJson()
    {
        if (opening.IsBinary)
        {
            opening.Request = UnsafeByteOperations.UnsafeWrap(method.ToJson(opening.Request.Memory));
            opening.IsBinary = false;
        }
    }

    /// <summary>Waits for the member's next frame.</summary>
    /// <exception cref="HarmonyException">The call was lost.</exception>
    public async ValueTask<MemberFrame> ReadAsync(CancellationToken cancellationToken)
    {
        (MemberFrame Frame, int CountedBytes) next;
        while (!_frames.Reader.TryRead(out next))
        {
            await _frames.Reader.WaitToReadAsync(cancellationToken).ConfigureAwait(false);
        }

        _memory?.Add(-next.CountedBytes);
        Interlocked.Add(ref _unreadResponses, next.Frame.EndsResponse ? -1 : 0);
        return next.Frame;
    }

    /// <summary>Hands a frame to the caller.</summary>
    /// <remarks>A query's pages behind an unread one need memory. Without it the query ends, and resumes.</remarks>
    public void Deliver(MemberFrame frame)
    {
        int bytes = method == RemoteMethods.ReadStreams && _unreadResponses > 0 ? frame.Piece.Length : 0;
        if (bytes > 0 && (_memory ??= Budgets.QueryPages.Part()).Check(bytes) is { } refusal)
        {
            Fail(refusal);
        }
        else if (_frames.Writer.TryWrite((frame, bytes)))
        {
            _memory?.Add(bytes);
            Interlocked.Add(ref _unreadResponses, frame.EndsResponse ? 1 : 0);
        }
    }

    /// <summary>Releases the unread frames, once the caller has left.</summary>
    public void Close()
    {
        _frames.Writer.TryComplete();
        while (_frames.Reader.TryRead(out (MemberFrame Frame, int CountedBytes) unread))
        {
            _memory?.Add(-unread.CountedBytes);
        }
    }

    /// <summary>Fails the call, after the frames that it has already.</summary>
    public void Fail(HarmonyException failure) => _frames.Writer.TryComplete(failure);

    /// <summary>Fails a call that a member may have received.</summary>
    public void Lose(string address) => Fail(method.IsIdempotent
        ? new RequestTimeoutException($"The member at {address} became unavailable.")
        : new OutcomeUnknownException(
            $"The member at {address} became unavailable: the request may or may not have happened."));
}
