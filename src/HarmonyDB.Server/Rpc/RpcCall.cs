using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Server.Connections;
using HarmonyDB.Server.Grpc;
using Microsoft.AspNetCore.Http;

namespace HarmonyDB.Server.Rpc;

/// <summary>
/// One call, as a method sees it, however its messages are written: those that come, those that go, and when to give
/// up.
/// </summary>
internal abstract class RpcCall
{
    private const int PieceBytes = 64 * 1024;

    private readonly PartialMessageBudget _arriving;

    protected RpcCall(HttpContext http, PartialMessageBudget arriving)
    {
        Http = http;
        _arriving = arriving;
    }

    /// <summary>The request that it came with.</summary>
    public HttpContext Http { get; }

    /// <summary>
    /// Cancelled at the caller's deadline, or when the caller is gone. Set by <see cref="RpcInvoker"/> before a method
    /// gets the call.
    /// </summary>
    public CancellationToken Cancellation { get; set; }

    /// <summary>
    /// Counts the calls that are worked on; null for nobody. Set by <see cref="RpcInvoker"/> as well.
    /// </summary>
    public RequestPacer? Pacer { private get; set; }

    /// <summary>
    /// The call is worked on until this is disposed: its message is here, and its answer not yet on its way.
    /// </summary>
    /// <param name="request">The message.</param>
    public RequestPacer.WorkedOn Work(IMessage request) => new(Pacer, request.CalculateSize());

    /// <summary>What the caller said beside its messages; null for nothing.</summary>
    public abstract string? Header(string name);

    /// <summary>The next message, or null when the caller has said its last.</summary>
    /// <exception cref="GrpcStatusException">
    /// What arrived is no message, or one that is over the limit; or the caller is gone.
    /// </exception>
    public async ValueTask<TMessage?> ReadAsync<TMessage>(
        MessageParser<TMessage> parser, CancellationToken cancellationToken)
        where TMessage : class, IMessage<TMessage>
    {
        try
        {
            return await ReadNextAsync(parser, cancellationToken);
        }
        catch (IOException exception) when (exception is not BadHttpRequestException)
        {
            // The body of a caller that is gone fails before Cancellation tells so.
            throw new GrpcStatusException(GrpcStatus.CallerGone);
        }
    }

    /// <summary>
    /// Begins an answer of any number of messages. In gRPC its headers leave now, for a caller that waits for them
    /// before it says more.
    /// </summary>
    public abstract ValueTask StartAsync();

    /// <summary>
    /// Puts a message into the answer. It leaves with <see cref="FlushAsync()"/>, at the end of the call, or earlier if
    /// the answer grows.
    /// </summary>
    public abstract void Write(IMessage message);

    /// <summary>What was written since the last <see cref="FlushAsync()"/>, in bytes.</summary>
    public long UnsentBytes { get; protected set; }

    /// <summary>Whether <see cref="WritePiecesAsync"/> holds no second copy of the message.</summary>
    public virtual bool SendsPieces => false;

    /// <summary>Sends a large message now.</summary>
    /// <param name="whole">The message.</param>
    /// <param name="pieces">
    /// Write the same, piece by piece: what protobuf reads as the whole. They may be left out.
    /// </param>
    /// <returns>Once the connection has taken nearly all of it.</returns>
    public virtual async ValueTask WritePiecesAsync(IMessage whole, IEnumerable<Action<IBufferWriter<byte>>> pieces)
    {
        Write(whole);
        await FlushAsync();
    }

    /// <summary>Sends the only message of a response, without holding its encoding in memory.</summary>
    /// <param name="message">The message.</param>
    /// <param name="sendTimeout">How long the caller may take nothing before the call is aborted.</param>
    public async Task SendAsync(PiecewiseMessage message, TimeSpan sendTimeout)
    {
        await BeginAsync(message);
        try
        {
            await WriteAsync(message, () => UnsentBytes < PieceBytes ? default : FlushAsync(sendTimeout));
            await FlushAsync(sendTimeout);
        }
        catch
        {
            // A status cannot follow half a message.
            Abort();
            throw;
        }
    }

    /// <summary>Sends what was written, and aborts the call if the caller does not take it in time.</summary>
    public async ValueTask FlushAsync(TimeSpan sendTimeout)
    {
        await using var timeout = new SendTimeout(sendTimeout, Abort, UnsentBytes);
        await FlushAsync();
    }

    /// <summary>Sends what was written.</summary>
    /// <returns>Once the connection has taken it.</returns>
    public abstract ValueTask FlushAsync();

    /// <summary>
    /// Cuts the call off, with what it has not sent yet; <see cref="Cancellation"/> follows. Safe from any thread until
    /// the call is over.
    /// </summary>
    public abstract void Abort();

    /// <summary>Tells the caller how the call ended, after all that was written.</summary>
    public abstract ValueTask EndAsync(GrpcStatus status);

    /// <inheritdoc cref="ReadAsync{TMessage}(MessageParser{TMessage}, CancellationToken)"/>
    public ValueTask<TMessage?> ReadAsync<TMessage>(MessageParser<TMessage> parser)
        where TMessage : class, IMessage<TMessage>
        => ReadAsync(parser, Cancellation);

    /// <summary>The one message of a call that has one.</summary>
    /// <exception cref="GrpcStatusException">There is none, or more than one, or it takes too long to come.</exception>
    public virtual async ValueTask<TMessage> ReadOnlyMessageAsync<TMessage>(MessageParser<TMessage> parser)
        where TMessage : class, IMessage<TMessage>
    {
        using var late = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        late.CancelAfter(_arriving.Timeout);
        try
        {
            var request = await ReadAsync(parser, late.Token)
                ?? throw new GrpcStatusException(
                    GrpcStatusCode.Internal, "grpc: the call has no message, and this method takes one");
            return await ReadAsync(parser, late.Token) is null
                ? request
                : throw new GrpcStatusException(
                    GrpcStatusCode.Internal, "grpc: the call has more than one message, and this method takes one");
        }
        catch (OperationCanceledException) when (late.IsCancellationRequested && !Cancellation.IsCancellationRequested)
        {
            throw _arriving.Late();
        }
    }

    /// <summary>Writes what precedes a message that is sent in pieces.</summary>
    protected abstract ValueTask BeginAsync(PiecewiseMessage message);

    /// <summary>Writes a message, and awaits <paramref name="afterValue"/> after each of its values.</summary>
    protected abstract ValueTask WriteAsync(PiecewiseMessage message, Func<ValueTask> afterValue);

    /// <summary>The next message, or null when the caller has said its last.</summary>
    /// <exception cref="IOException">The caller is gone.</exception>
    protected abstract ValueTask<TMessage?> ReadNextAsync<TMessage>(
        MessageParser<TMessage> parser, CancellationToken cancellationToken)
        where TMessage : class, IMessage<TMessage>;
}
