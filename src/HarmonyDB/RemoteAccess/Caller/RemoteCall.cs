using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>One attempt of a remote call, shared by its caller and <see cref="RemoteClientActor"/>.</summary>
/// <param name="method">The operation.</param>
/// <param name="opening">The frame that opens it, with a call id that is unique on this node.</param>
internal sealed class RemoteCall(RemoteMethod method, ClientFrame opening) : ILocalMessage
{
    private static long _lastId;

    // Bounded by the credit that the member has. It is also the lock.
    private readonly Queue<(MemberFrame Frame, int CountedBytes)> _frames = new(1);

    private TaskCompletionSource? _arrived;
    private Exception? _failure;
    private bool _isClosed;
    private MemoryBudget? _memory;
    private int _unreadResponses;

    /// <summary>The operation.</summary>
    public RemoteMethod Method => method;

    /// <summary>The frame that opens it.</summary>
    public ClientFrame Opening => opening;

    /// <summary>When the call stops waiting for a member, on the actor's clock.</summary>
    public TimeSpan Deadline { get; set; }

    /// <summary>Set for a read that should get a witness.</summary>
    public Witnesses? Witnesses { get; set; }

    /// <summary>Its witness, once the actor has opened both calls; null for none.</summary>
    public WitnessCall? Witness { get; set; }

    /// <summary>Creates a call with a new id.</summary>
    public static RemoteCall Of(RemoteMethod method, byte[] request, TimeSpan timeout, bool isAnonymous) =>
        new(method, new ClientFrame
        {
            Call = (ulong)Interlocked.Increment(ref _lastId),
            Method = method.Name,
            IsAnonymous = isAnonymous,
            IsBinary = true,
            Request = UnsafeByteOperations.UnsafeWrap(request),
            TimeoutMilliseconds = (uint)Math.Max(1, timeout.TotalMilliseconds),
        });

    /// <summary>Takes the member's next frame; null if none has arrived. It throws what has failed the call.</summary>
    /// <param name="arrived">Without a frame: completes on the thread pool when it is worth asking again.</param>
    public MemberFrame? TryRead(out Task arrived)
    {
        lock (_frames)
        {
            if (!_frames.TryDequeue(out (MemberFrame Frame, int CountedBytes) next))
            {
                arrived = _failure is null
                    ? (_arrived ??= new(TaskCreationOptions.RunContinuationsAsynchronously)).Task
                    : throw _failure;
                return null;
            }

            _memory?.Add(-next.CountedBytes);
            _unreadResponses -= next.Frame.EndsResponse ? 1 : 0;
            arrived = Task.CompletedTask;
            return next.Frame;
        }
    }

    /// <summary>Hands a frame to the caller.</summary>
    /// <remarks>A query's pages behind an unread one need memory. Without it the query ends, and resumes.</remarks>
    public void Deliver(MemberFrame frame)
    {
        lock (_frames)
        {
            int bytes = method == RemoteMethods.ReadStreams && _unreadResponses > 0 ? frame.Piece.Length : 0;
            if (bytes > 0 && (_memory ??= Budgets.QueryPages.Part()).Check(bytes) is { } refusal)
            {
                Fail(refusal);
            }
            else if (!_isClosed && _failure is null)
            {
                _frames.Enqueue((frame, bytes));
                _memory?.Add(bytes);
                _unreadResponses += frame.EndsResponse ? 1 : 0;
                WakeCaller();
            }
        }
    }

    /// <summary>Releases the unread frames, once the caller has left.</summary>
    public void Close()
    {
        lock (_frames)
        {
            _isClosed = true;
            while (_frames.TryDequeue(out (MemberFrame Frame, int CountedBytes) unread))
            {
                _memory?.Add(-unread.CountedBytes);
            }
        }
    }

    /// <summary>Fails the call, after the frames that it has already.</summary>
    public void Fail(Exception failure)
    {
        lock (_frames)
        {
            _failure ??= failure;
            WakeCaller();
        }
    }

    /// <summary>Fails a call that a member may have received.</summary>
    public void Lose(string address) => Fail(method.IsIdempotent
        ? new RequestTimeoutException($"The member at {address} became unavailable.")
        : new OutcomeUnknownException(
            $"The member at {address} became unavailable: the request may or may not have happened."));

    private void WakeCaller()
    {
        _arrived?.SetResult();
        _arrived = null;
    }
}
