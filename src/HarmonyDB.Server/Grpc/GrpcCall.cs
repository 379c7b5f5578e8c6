using System.Buffers;
using System.Globalization;
using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Rpc;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace HarmonyDB.Server.Grpc;

/// <summary>A call in gRPC's wire format.</summary>
internal sealed class GrpcCall : RpcCall
{
    private readonly GrpcMessageReader _requests;
    private readonly RpcMetrics? _metrics;

    public GrpcCall(HttpContext http, long messageBytesMax, PartialMessageBudget arriving, RpcMetrics? metrics = null)
        : base(http, arriving)
    {
        _requests = new GrpcMessageReader(http.Request.BodyReader, messageBytesMax, arriving, metrics);
        _metrics = metrics;
    }

    public override string? Header(string name) =>
        Http.Request.Headers.TryGetValue(name, out var values) ? values.ToString() : null;

    protected override ValueTask<TMessage?> ReadNextAsync<TMessage>(
        MessageParser<TMessage> parser, CancellationToken cancellationToken)
        where TMessage : class
        => _requests.ReadAsync(parser, cancellationToken);

    public override ValueTask<TMessage> ReadOnlyMessageAsync<TMessage>(MessageParser<TMessage> parser)
    {
        try
        {
            if (_requests.TryReadOnlyMessage(parser) is { } message)
            {
                return new ValueTask<TMessage>(message);
            }
        }
        catch (IOException exception) when (exception is not BadHttpRequestException)
        {
            throw new GrpcStatusException(GrpcStatus.CallerGone);
        }

        return base.ReadOnlyMessageAsync(parser);
    }

    public override void ObservePartialMessages(Action<long> observer) => _requests.PartArrived = observer;

    public override ValueTask StartAsync() => FlushAsync();

    public override void Write(IMessage message)
    {
        var bytes = GrpcFrame.Write(Http.Response.BodyWriter, message);
        UnsentBytes += bytes;
        _metrics?.Sent(bytes);
    }

    public override bool SendsPieces => true;

    public override async ValueTask WritePiecesAsync(IMessage whole, IEnumerable<Action<IBufferWriter<byte>>> pieces)
    {
        // Flush the headers first. Kestrel reclaims memory that was written before them, and would do so after the
        // first piece.
        await FlushAsync();

        WritePrefix(whole.CalculateSize());
        foreach (var piece in pieces)
        {
            piece(Http.Response.BodyWriter);
            await FlushAsync();
        }
    }

    public override async ValueTask FlushAsync()
    {
        UnsentBytes = 0;
        await Http.Response.BodyWriter.FlushAsync(Cancellation);
    }

    public override ValueTask EndAsync(GrpcStatus status)
    {
        if (status.Code == GrpcStatusCode.Unimplemented && !Http.Response.HasStarted)
        {
            // Tells a client that sent a compressed message which encodings are supported (gRPC's document on
            // compression).
            Http.Response.Headers["grpc-accept-encoding"] = "identity";
        }

        // gRPC's retry policies act only on a status in the headers (Trailers-Only). A write that may have happened
        // must not be repeated, so its status follows the headers.
        var isTrailersOnly = !Http.Response.HasStarted && UnsentBytes == 0 && !MayHaveWritten(status);
        var fields = isTrailersOnly
            ? Http.Response.Headers
            : Http.Features.GetRequiredFeature<IHttpResponseTrailersFeature>().Trailers;
        fields[GrpcStatus.CodeHeader] = ((int)status.Code).ToString(CultureInfo.InvariantCulture);
        if (status.Message.Length > 0)
        {
            fields[GrpcStatus.MessageHeader] = PercentEncoding.Encode(status.Message);
        }

        if (status.Rule is { } rule)
        {
            fields[GrpcStatus.RuleHeader] = rule;
        }

        return ValueTask.CompletedTask;
    }

    public override void Abort() => Http.Abort();

    protected override async ValueTask BeginAsync(PiecewiseMessage message)
    {
        var bytes = message.CalculateSize(Cancellation);
        if (bytes > int.MaxValue)
        {
            throw new GrpcStatusException(
                GrpcStatusCode.ResourceExhausted,
                $"grpc: trying to send message larger than max ({bytes} vs. {int.MaxValue}); use a limit or "
                + "RangeStream");
        }

        // The headers first, as in WritePiecesAsync.
        await FlushAsync();
        WritePrefix((int)bytes);
    }

    // Protobuf takes fields in any order.
    protected override ValueTask WriteAsync(PiecewiseMessage message, Func<ValueTask> afterValue)
    {
        message.Head.WriteTo(Http.Response.BodyWriter);
        return WriteValuesAsync(message, afterValue);
    }

    private void WritePrefix(int messageBytes)
    {
        GrpcFrame.WritePrefix(Http.Response.BodyWriter, messageBytes);
        _metrics?.Sent(messageBytes);
    }

    private async ValueTask WriteValuesAsync(PiecewiseMessage message, Func<ValueTask> afterValue)
    {
        foreach (var value in message.Values)
        {
            var bytes = (int)value.CalculateSize(Cancellation);
            UnsentBytes += GrpcFrame.WriteField(Http.Response.BodyWriter, message.FieldNumber, bytes, value.Head);
            await WriteValuesAsync(value, afterValue);
            await afterValue();
        }
    }

    private static bool MayHaveWritten(GrpcStatus status) =>
        status.Code is GrpcStatusCode.Ok or GrpcStatusCode.DeadlineExceeded or GrpcStatusCode.Internal
        || status == EtcdErrors.OutcomeUnknown;
}
