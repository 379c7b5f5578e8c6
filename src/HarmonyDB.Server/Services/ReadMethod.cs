using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Rpc;

namespace HarmonyDB.Server.Services;

/// <summary>
/// A unary method whose response may be large. Its memory counts until the connection has taken it (S1).
/// </summary>
/// <remarks>
/// A read that does not fit the budget waits and runs again. One that would take more than an eighth of the budget runs
/// again with its ranges deferred, and is sent from its snapshot.
/// </remarks>
/// <param name="path">The path of the method.</param>
/// <param name="parser">Reads the request.</param>
/// <param name="responses">The budget for all responses.</param>
/// <param name="sendTimeout">How long a caller may read nothing of a response before the call is aborted.</param>
/// <param name="handler">Executes the request. It must have no effect if its share is too small.</param>
/// <param name="toPieces">
/// Splits a large response; null if it can be sent only whole, and so is in memory twice.
/// </param>
internal sealed class ReadMethod<TRequest, TResponse>(
    string path,
    MessageParser<TRequest> parser,
    AnswerBudget responses,
    TimeSpan sendTimeout,
    Func<TRequest, AnswerShare, CancellationToken, Task<TResponse>> handler,
    Func<TResponse, Queue<IEnumerable<KeyValue>>, PiecewiseMessage>? toPieces = null) : RpcMethod(path)
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>
{
    // A smaller response is sent whole.
    private const long MinPiecewiseBytes = 128 * 1024;

    // A deferred range holds a page or one large value, and its encoding.
    private const long MaxDeferredBytes = 4 << 20;

    private long MaxInMemoryBytes => responses.BytesMaximum / (toPieces is null ? 1 : 8);

    private long DeferredBytes => Math.Min(MaxDeferredBytes, MaxInMemoryBytes);

    public override async Task InvokeAsync(RpcCall call)
    {
        var request = await call.ReadOnlyMessageAsync(parser);
        using var share = responses.Begin(copies: toPieces is null ? 2 : 1);
        share.MaxBytes = MaxInMemoryBytes;
        TResponse? response = null;
        while (response is null)
        {
            try
            {
                using (call.Work(request))
                {
                    response = await handler(request, share, call.Cancellation);
                }
            }
            catch (TooManyRequestsException) when (share.WantedBytes > 0)
            {
                await WaitForCapacityAsync(share, call.Cancellation);
            }
        }

        share.ReturnUnused();
        if (toPieces is not null && (share.DeferredRanges is not null || share.Bytes >= MinPiecewiseBytes))
        {
            await call.SendAsync(toPieces(response, new(share.DeferredRanges ?? [])), sendTimeout);
            return;
        }

        // A small response is sent with the end of its call, which saves a flush.
        call.Write(response);
        if (share.Bytes >= AnswerBudget.MaxSmallBytes)
        {
            await call.FlushAsync(sendTimeout);
        }
    }

    private async Task WaitForCapacityAsync(AnswerShare share, CancellationToken cancellationToken)
    {
        var bytes = share.WantedBytes;
        if (bytes > share.MaxBytes)
        {
            if (share.MaxBytes == responses.BytesMaximum)
            {
                throw new GrpcStatusException(
                    GrpcStatusCode.ResourceExhausted,
                    $"grpc: trying to send message larger than max ({bytes} vs. {responses.BytesMaximum}); "
                        + "read less at a time, or raise harmony.server.max-answer-bytes");
            }

            share.DeferredRanges = [];
            share.MaxBytes = responses.BytesMaximum;
            bytes = DeferredBytes;
        }

        await share.ReserveAsync(bytes, cancellationToken);
        if (share.DeferredRanges is not null)
        {
            share.Take(0, DeferredBytes);
        }
    }
}
