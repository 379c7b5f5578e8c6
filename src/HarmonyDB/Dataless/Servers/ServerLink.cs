using System.Threading.Channels;
using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Dataless;

/// <summary>
/// One gRPC stream to a server, as the actor reference of a member. Like Akka.Remote, it drops messages while it has no
/// connection. It has no timer: the channel's keep-alives open the stream, and measure its silence.
/// </summary>
/// <remarks>Thread-safe. Each stream has a connection of its own, which a balancer may give to any member.</remarks>
/// <param name="name">Unique among the node's links.</param>
/// <param name="options">With the link's only endpoint.</param>
internal sealed class ServerLink(string name, EtcdClientOptions options) : ActorRefBase
{
    // In keep-alives. The channel gives up much sooner, but a stream that is only slow must not be cut.
    private const int MaxSilence = 20;
    private const int MaxPause = 2;

    // A wrong password costs the server a hash for each attempt.
    private const int MaxPauseAfterRejection = 16;

    private readonly Lock _gate = new();
    private readonly LoginSession? _login = options.Credentials is { } credentials ? new(credentials) : null;
    private Attempt? _attempt;
    private ulong _channel;
    private IActorRef _caller = ActorRefs.Nobody;
    private IActorRef _writer = ActorRefs.Nobody;
    private long _generation;
    private int _failures;
    private int _pause;

    /// <summary>No actor has this path: only the reference reaches the link.</summary>
    public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / $"harmony-link-{name}";

    /// <summary>The server's URL.</summary>
    public string Endpoint => options.Endpoints[0];

    /// <summary>Identifies the stream. The batches that were sent on another are lost.</summary>
    public string Route => $"{name}/{Volatile.Read(ref _generation)}";

    /// <summary>Why the last stream failed; null once a server has responded.</summary>
    public LinkFailure? Failure { get; private set; }

    /// <summary>The name of the link that has a <see cref="Route"/>.</summary>
    public static string NameIn(string route) => route[..route.IndexOf('/', StringComparison.Ordinal)];

    /// <summary>Closes the stream. The next keep-alive opens another.</summary>
    public void Disconnect()
    {
        lock (_gate)
        {
            _ = _attempt?.End.CancelAsync();
        }
    }

    /// <summary>Closes the stream of a node that has stopped.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            (_caller, _writer) = (ActorRefs.Nobody, ActorRefs.Nobody);
            Disconnect();
        }
    }

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        lock (_gate)
        {
            if (message is not ClientFrames frames)
            {
                _writer = sender;
                _attempt?.Send((ForwardedBatch)message);
                return;
            }

            (_caller, _channel) = (sender, frames.Channel);
            if (frames.Frames.Count == 0)
            {
                Tick();
            }

            _attempt?.Send(new ConnectRequest { Calls = frames });
        }
    }

    private static async Task SendAsync(Attempt attempt, EtcdStream<ConnectRequest, ConnectResponse> stream)
    {
        try
        {
            await foreach (ConnectRequest request in attempt.Unsent.Reader.ReadAllAsync().ConfigureAwait(false))
            {
                await stream.WriteAsync(request).ConfigureAwait(false);
            }
        }
        catch (EtcdException)
        {
            // The read reports why the call has ended.
        }
    }

    private void Tick()
    {
        if (_attempt is null && _pause-- <= 0)
        {
            Attempt attempt = _attempt = new();
            _ = Task.Run(() => RunAsync(attempt));
        }
        else if (_attempt is { IsOpen: true } && ++_attempt.Silence > MaxSilence)
        {
            Disconnect();
        }
    }

    private async Task RunAsync(Attempt attempt)
    {
        BackgroundWork.Begin();
        LinkFailure? failure = null;
        try
        {
            await ExchangeAsync(attempt).ConfigureAwait(false);
        }
        catch (Exception e)
        {
            failure = attempt.End.IsCancellationRequested ? null : LinkFailure.Of(e, options);
        }

        lock (_gate)
        {
            attempt.Unsent.Writer.Complete();
            (_attempt, Failure) = (null, failure);
            _pause = Math.Min(_failures++, failure is { NeedsOperator: true } ? MaxPauseAfterRejection : MaxPause);
            _generation++;

            // Sequence 0 resets the channel.
            _caller.Tell(new MemberFrames { Channel = _channel }, this);
        }
    }

    private async Task ExchangeAsync(Attempt attempt)
    {
        CancellationToken end = attempt.End.Token;
        using var client = new EtcdClient(options, handler: null, _login);
        using EtcdStream<ConnectRequest, ConnectResponse> stream = await client.Transport
            .OpenAsync(
                client.Current, EtcdMethods.Connect, ConnectResponse.Parser, options.RequestTimeout, end,
                new ConnectRequest(), goesOn: true)
            .ConfigureAwait(false);
        attempt.IsOpen = true;
        _ = SendAsync(attempt, stream);
        try
        {
            // Cheaper than a token for each read.
            using CancellationTokenRegistration closing = end.Register(stream.Dispose);
            while (await stream.ReadAsync(CancellationToken.None).ConfigureAwait(false) is { } response)
            {
                Deliver(attempt, response);
            }
        }
        catch (EtcdException e) when (EtcdErrors.AsksForLogin(e.Detail))
        {
            stream.RejectLogin?.Invoke();
            throw;
        }
    }

    private void Deliver(Attempt attempt, ConnectResponse response)
    {
        IActorRef caller, writer;
        lock (_gate)
        {
            (attempt.Silence, _failures, Failure) = (0, 0, null);
            (caller, writer) = (_caller, _writer);
        }

        foreach (ForwardedBatchAnswerMessage outcome in response.Outcomes)
        {
            writer.Tell(PeerSerializer.FromWire(outcome), this);
        }

        if (response.Calls is { } frames)
        {
            caller.Tell(frames, this);
        }
    }

    private sealed class Attempt
    {
        // Bounded by the window of writes and by the open calls.
        public Channel<ConnectRequest> Unsent { get; } =
            Channel.CreateUnbounded<ConnectRequest>(new() { SingleReader = true });

        // It has no timer and is not linked, so it needs no disposal.
        public CancellationTokenSource End { get; } = new();

        public bool IsOpen { get; set; }

        public int Silence { get; set; }

        public void Send(ConnectRequest request) => Unsent.Writer.TryWrite(request);

        public void Send(ForwardedBatch batch)
        {
            const int PartBytes = FrameBatch.MaxPieceBytes;
            for (; batch.Payload.Length > PartBytes; batch = batch with { Payload = batch.Payload[PartBytes..] })
            {
                Send(new ConnectRequest { BatchPart = UnsafeByteOperations.UnsafeWrap(batch.Payload[..PartBytes]) });
            }

            Send(new ConnectRequest { Batch = PeerSerializer.ToWire(batch) });
        }
    }
}
