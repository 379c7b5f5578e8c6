using System.Collections.Concurrent;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using HarmonyDB.Client;
using HarmonyDB.Server.Grpc;

namespace HarmonyDB.Server.Client;

/// <summary>
/// Makes single calls to single nodes with Grpc.Net.Client. It repeats only a call that was rejected for its login.
/// </summary>
/// <param name="http">Owns the connections; the channels own nothing.</param>
/// <param name="maxResponseBytes">The size limit of a response message.</param>
/// <param name="disposed">Canceled when the client is disposed.</param>
internal sealed class GrpcTransport(HttpClient http, int maxResponseBytes, CancellationToken disposed = default)
{
    private const int MaxChannels = 256;

    private static readonly Metadata RequireLeader = new() { { EtcdMethods.RequireLeaderHeader, "true" } };
    private static readonly ConcurrentDictionary<string, IMethod> Methods = new();

    private readonly ConcurrentDictionary<Uri, CallInvoker> _channels = new();

    /// <summary>The size limit of a response message.</summary>
    public int MaxResponseBytes => maxResponseBytes;

    /// <summary>How fast the parts of reads arrive.</summary>
    public LinkRate Link { get; } = new(TimeProvider.System);

    /// <summary>Supplies the token of each call; null for none.</summary>
    public LoginSession? Login { get; init; }

    /// <summary>Whether passwords may go in clear text beyond loopback.</summary>
    public bool Insecure { get; init; }

    /// <summary>The handler of the HTTP client; null if that is of another kind.</summary>
    public ConnectionPools? Pools { get; init; }

    private NodeProbe Probe => field ??= new(new GrpcTransport(http, maxResponseBytes, disposed));

    /// <inheritdoc cref="ConnectionPools.CurrentOf"/>
    public int AddressOf(Uri endpoint) => Pools?.CurrentOf(endpoint) ?? 0;

    /// <inheritdoc cref="ConnectionPools.Leave"/>
    public void Leave(Uri endpoint, int failed) => Pools?.Leave(endpoint, failed);

    /// <summary>How many attempts, on these endpoints in turn, reach each address of each of them.</summary>
    public int AttemptsToTryAll(IReadOnlyList<Uri> endpoints) =>
        endpoints.Count * endpoints.Max(endpoint => Pools?.CountOf(endpoint) ?? 1);

    /// <summary>Makes a unary call.</summary>
    /// <param name="endpoint">The node.</param>
    /// <param name="path"><c>/package.Service/Method</c>.</param>
    /// <param name="request">The request.</param>
    /// <param name="parser">Parses the response.</param>
    /// <param name="isWrite">Whether the call changes the database, so a failure may leave its outcome unknown.</param>
    /// <param name="deadline">Ends the call, and is sent to the node.</param>
    /// <param name="needsLeader">Whether a node without a leader rejects the call instead of waiting.</param>
    /// <param name="session">The value of <see cref="SessionMethods.Header"/>; null for none.</param>
    /// <exception cref="EtcdException">The call failed.</exception>
    /// <exception cref="OperationCanceledException">The caller canceled.</exception>
    public async Task<TResponse> CallAsync<TResponse>(
        Uri endpoint,
        string path,
        IMessage request,
        MessageParser<TResponse> parser,
        bool isWrite,
        CallDeadline deadline,
        bool needsLeader = false,
        string? session = null)
        where TResponse : class, IMessage<TResponse>
    {
        if (disposed.IsCancellationRequested)
        {
            throw new ObjectDisposedException("HarmonyDB.Server.Client.EtcdClient");
        }

        if (HasPassword(request) && endpoint.Scheme == Uri.UriSchemeHttp)
        {
            if (!Insecure && ClearTextPasswords.IsExposed(endpoint))
            {
                throw new EtcdException(GrpcStatusCode.FailedPrecondition, ClearTextPasswords.Problem, endpoint, false);
            }

            await Probe.ProveClearTextAsync(endpoint, deadline).ConfigureAwait(false);
        }

        var login = path == EtcdMethods.Authenticate ? null : Login;
        for (var retries = 0; ; retries++)
        {
            var ticket = login is null ? null
                : await login.GetAsync(this, endpoint, deadline, needsLeader).ConfigureAwait(false);
            var outgoing = new OutgoingMessage(request);
            var headers = Headers(needsLeader, ticket);
            if (session is not null)
            {
                headers = [.. headers ?? [], new Metadata.Entry(SessionMethods.Header, session)];
            }

            // The library needs a wall-clock time for the grpc-timeout header. The token is monotonic.
            var options = new CallOptions(headers, DateTime.UtcNow + deadline.Remaining, deadline.Token);
            AsyncUnaryCall<TResponse>? call = null;
            try
            {
                call = Channel(endpoint)
                    .AsyncUnaryCall(Method(MethodType.Unary, path, parser), null, options, outgoing);
                return await call.ResponseAsync.ConfigureAwait(false);
            }
            catch (RpcException exception)
                when (login is not null && retries < LoginSession.MaxRetries
                    && EtcdErrors.AsksForLogin(exception.Status.Detail))
            {
                login.Reject(ticket);
            }
            catch (RpcException exception)
            {
                var isSent = !outgoing.TryWithdraw();
                deadline.ThrowIfCancelledByCaller();
                var failure = CallFailure.Of(exception, deadline.IsOver, disposed.IsCancellationRequested);
                if (failure.Cause is not null && path == EtcdMethods.Range && HasHeaders(call))
                {
                    Link.NoteUnfinishedResponse();
                }

                throw failure.ToException(endpoint, isSentWrite: isWrite && isSent);
            }
            finally
            {
                call?.Dispose();
            }
        }

        // Reading the exception also keeps it from being reported as unobserved.
        static bool HasHeaders(AsyncUnaryCall<TResponse>? call) =>
            call?.ResponseHeadersAsync is { Exception: null, IsCompletedSuccessfully: true };
    }

    /// <summary>Opens a streaming call.</summary>
    /// <param name="endpoint">The node.</param>
    /// <param name="path"><c>/package.Service/Method</c>.</param>
    /// <param name="parser">Parses the responses.</param>
    /// <param name="timeout">How long the node may take to accept the call, which itself has no deadline.</param>
    /// <param name="cancellationToken">Cancels the opening.</param>
    /// <param name="request">The first message. etcd sends no response headers before it has one.</param>
    /// <param name="needsLeader">Whether a node without a leader rejects the call, or ends it later.</param>
    /// <param name="goesOn">Whether more messages follow <paramref name="request"/>.</param>
    /// <returns>The call, once the node has responded. The caller disposes it.</returns>
    /// <exception cref="EtcdException">The call could not be opened.</exception>
    public async Task<EtcdStream<TRequest, TResponse>> OpenAsync<TRequest, TResponse>(
        Uri endpoint,
        string path,
        MessageParser<TResponse> parser,
        TimeSpan timeout,
        CancellationToken cancellationToken,
        TRequest? request = null,
        bool needsLeader = false,
        bool goesOn = false)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        var method = Method(MethodType.DuplexStreaming, path, parser);
        LoginSession.Ticket? ticket = null;
        if (goesOn && path is not (EtcdMethods.Watch or EtcdMethods.Connect) && Login is not null)
        {
            // The caller's further messages cannot be sent again, so the token must not have expired.
            Login.Reject(await TicketAsync(cancellationToken).ConfigureAwait(false));
        }

        var call = await BeginAsync(cancellationToken).ConfigureAwait(false);
        var stream = new EtcdStream<TRequest, TResponse>(endpoint, call, disposed)
        {
            RejectLogin = Login is null ? null : () => Login.Reject(ticket),
            Reopen = Login is null || goesOn ? null : BeginAsync,
        };
        try
        {
            Task started = stream.StartAsync(request, goesOn);
            if (path == JournalMethods.Upload)
            {
                started = Probe.HeadersOrResponseAsync(started, endpoint, timeout, cancellationToken);
            }

            await started.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
            return stream;
        }
        catch (TimeoutException exception)
        {
            stream.Dispose();
            throw new EtcdException(
                GrpcStatusCode.Unavailable, "the node did not accept the call in time", endpoint, false, exception);
        }
        catch
        {
            stream.Dispose();
            throw;
        }

        async Task<LoginSession.Ticket> TicketAsync(CancellationToken token)
        {
            using var deadline = new CallDeadline(timeout, token);
            return await Login!.GetAsync(this, endpoint, deadline, needsLeader).ConfigureAwait(false);
        }

        async Task<AsyncDuplexStreamingCall<OutgoingMessage, TResponse>> BeginAsync(CancellationToken token)
        {
            ticket = Login is null ? null : await TicketAsync(token).ConfigureAwait(false);
            var options = new CallOptions(Headers(needsLeader, ticket), null, disposed);
            return Channel(endpoint).AsyncDuplexStreamingCall(method, null, options);
        }
    }

    /// <summary>Waits before a retry. Disposing the client ends the wait, and the retry then reports that.</summary>
    public async Task PauseAsync(TimeSpan pause, CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, disposed);
        await Task.Delay(pause, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
    }

    private static bool HasPassword(IMessage request) => request
        is Etcd.AuthenticateRequest { Password.Length: > 0 }
        or Etcd.AuthUserAddRequest { Options: not { NoPassword: true } }
        or Etcd.AuthUserChangePasswordRequest;

    private static Metadata? Headers(bool needsLeader, LoginSession.Ticket? ticket) => ticket?.Token switch
    {
        null => needsLeader ? RequireLeader : null,
        var token when needsLeader => [RequireLeader[0], new Metadata.Entry(EtcdMethods.TokenHeader, token)],
        var token => [new Metadata.Entry(EtcdMethods.TokenHeader, token)],
    };

    // Channels cache data for each method object, so there must be only one for a path.
    private static Method<OutgoingMessage, TResponse> Method<TResponse>(
        MethodType type, string path, MessageParser<TResponse> parser)
        where TResponse : class, IMessage<TResponse>
    {
        return (Method<OutgoingMessage, TResponse>)Methods.GetOrAdd(path, Create, (type, parser));

        static IMethod Create(string path, (MethodType Type, MessageParser<TResponse> Parser) method)
        {
            var names = path.Split('/');
            var responses = new Marshaller<TResponse>(
                (_, _) => throw new InvalidOperationException("A client sends no responses."),
                context => method.Parser.ParseFrom(context.PayloadAsReadOnlySequence()));
            return new Method<OutgoingMessage, TResponse>(
                method.Type, names[1], names[2], OutgoingMessage.Marshaller, responses);
        }
    }

    private CallInvoker Channel(Uri endpoint)
    {
        if (_channels.TryGetValue(endpoint, out var channel))
        {
            return channel;
        }

        // Callers may name any endpoint, not only the configured ones.
        if (_channels.Count >= MaxChannels)
        {
            _channels.Clear();
        }

        var options = new GrpcChannelOptions { HttpClient = http, MaxReceiveMessageSize = maxResponseBytes };
        return _channels[endpoint] = GrpcChannel.ForAddress(endpoint, options).CreateCallInvoker();
    }
}
