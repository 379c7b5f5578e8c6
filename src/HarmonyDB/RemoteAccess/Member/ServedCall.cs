using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>
/// One remote call on a member: runs it, and emits its responses in pieces as the caller grants credit.
/// </summary>
/// <param name="policy">Null for a peer, which is trusted.</param>
internal sealed class ServedCall(ICallPolicy? policy = null)
{
    private readonly CancellationTokenSource _cancellation = new();
    private readonly SemaphoreSlim _credit = new(FrameBatch.Window);
    private readonly WatchProgress _progress = new();

    /// <summary>Starts the call on the thread pool.</summary>
    /// <param name="opening">The frame that opens it.</param>
    /// <param name="database">The member's database.</param>
    /// <param name="emit">Receives its frames, in order. The last one ends the call.</param>
    public void Start(ClientFrame opening, IMemberDatabase database, Action<MemberFrame> emit) =>
        _ = Task.Run(async () =>
        {
            var end = new MemberFrame { Call = opening.Call, EndsCall = true };
            try
            {
                await RunAsync(opening, database, emit).ConfigureAwait(false);
            }
            catch (Exception failure)
            {
                end.Failure = policy?.ToWire(failure) ?? RemoteFailures.ToWire(failure);
            }

            emit(end);
        });

    /// <summary>Handles a later frame of the caller.</summary>
    public void Receive(ClientFrame frame)
    {
        if (frame.Credit > 0)
        {
            _credit.Release((int)Math.Min(frame.Credit, FrameBatch.Window));
        }

        if (frame.RequestsProgress)
        {
            _progress.Request();
        }
    }

    /// <summary>Ends the call. Its continuations run on the thread pool.</summary>
    public void Cancel() => _ = _cancellation.CancelAsync();

    private static void ThrowIfLoginIsNeeded(ClientFrame opening, IMemberDatabase database) =>
        AuthException.ThrowIf(opening.IsAnonymous && database.IsAuthEnabled ? AuthRefusal.UserNameEmpty : null);

    private async Task RunAsync(ClientFrame opening, IMemberDatabase database, Action<MemberFrame> emit)
    {
        RemoteMethod method = RemoteMethods.Find(opening.Method)
            ?? throw new ClusterVersionException($"This member does not know {opening.Method}. Upgrade it.");
        var timeout = TimeSpan.FromMilliseconds(Math.Max(1, opening.TimeoutMilliseconds));
        var context = new RemoteCallContext(
            (IMemberDatabase)database.WithTimeout(timeout), _progress, _cancellation.Token)
        {
            IsBinary = opening.IsBinary,
        };
        if (opening.IsAnonymous && !method.IsIdempotent)
        {
            // The change is not checked again when it is applied, so this member must be up to date.
            await context.Database.AlarmsAsync(context.Cancellation).ConfigureAwait(false);
        }

        ThrowIfLoginIsNeeded(opening, database);
        IAsyncEnumerable<byte[]> responses = policy?.ServeAsync(method, opening.Request.Memory, context, Cancel)
            ?? method.ServeAsync(opening.Request.Memory, context);
        await foreach (byte[] response in responses.ConfigureAwait(false))
        {
            if (method.IsIdempotent)
            {
                // What was read may be newer than the last check.
                ThrowIfLoginIsNeeded(opening, database);
            }

            // A page that waits for its reader is in memory twice. A refused query resumes when its reader does.
            bool waits = (method == RemoteMethods.ReadStreams || policy is not null) && _credit.CurrentCount == 0;
            using MemoryBudget.Share memory = waits ? Budgets.QueryPages.Enter(2L * response.Length) : default;
            ReadOnlyMemory<byte> rest = response;
            do
            {
                await _credit.WaitAsync(_cancellation.Token).ConfigureAwait(false);
                ReadOnlyMemory<byte> piece = rest[..Math.Min(rest.Length, FrameBatch.MaxPieceBytes)];
                rest = rest[piece.Length..];
                emit(new MemberFrame
                {
                    Call = opening.Call,
                    Piece = UnsafeByteOperations.UnsafeWrap(piece),
                    EndsResponse = rest.IsEmpty,
                });
            }
            while (!rest.IsEmpty);
        }
    }
}
