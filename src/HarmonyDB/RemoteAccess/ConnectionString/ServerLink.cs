using Akka.Actor;
using HarmonyDB.Messages;
using HarmonyDB.Server.Client;

namespace HarmonyDB.RemoteAccess;

/// <summary>
/// Keeps one stream open to an endpoint, and is the actor reference of the member behind it. Like Akka.Remote, it drops
/// messages while it has no stream. It has no timer: it counts keep-alives.
/// </summary>
/// <remarks>
/// A silent stream may only be slow. So it stays open while others are tried beside it, and is replaced by the first
/// that responds sooner. Thread-safe.
/// </remarks>
/// <param name="name">Unique among the node's links.</param>
/// <param name="target">Where its streams go.</param>
internal sealed class ServerLink(string name, LinkTarget target) : ActorRefBase
{
    // All times are in keep-alives.
    private const int SilenceUntilRetry = 3;
    private const int MaxSilence = 100;
    private const int MaxOpeningAge = 34;

    // A balancer may give several attempts in a row to a server that hangs. A cold process needs longer for its first.
    private const int MaxOpening = 3;
    private const int AttemptInterval = 2;
    private const int FirstAttemptInterval = 7;

    // The first attempt after a stream has ended may find that the token has expired, so two are made at once.
    private const int ImmediateRetries = 2;
    private const int MaxImmediateRetriesPerTick = 16;
    private const int MaxPause = 2;

    // A wrong password costs the server a hash for each attempt.
    private const int MaxPauseAfterRejection = 16;

    // Streams that fail this soon after this many bytes, several in a row, have met a proxy's limit of size.
    private const int CutAge = 10;
    private const int CutBytes = 256 << 10;
    private const int CutsUntilWarning = 2;
    private const int PacedBytesAfterCut = 4 << 20;

    private readonly Lock _gate = new();
    private readonly LoginSession? _login = target.Options.Credentials is { } credentials ? new(credentials) : null;
    private readonly List<ServerStream> _opening = [];
    private ServerStream? _current;
    private IActorRef _caller = ActorRefs.Nobody;
    private IActorRef _writer = ActorRefs.Nobody;
    private long _generation;

    // The address of the next attempt: that of the last stream that responded, and after it the others in turn.
    private int _nextAddress;
    private int _failures;
    private int _pause;
    private int _immediateRetries;
    private int _cuts;

    /// <summary>No actor has this path: only the reference reaches the link.</summary>
    public override ActorPath Path { get; } = new RootActorPath(Address.AllSystems) / $"harmony-link-{name}";

    /// <summary>The server's URL.</summary>
    public string Endpoint => target.Options.Endpoints[0];

    /// <summary>Identifies the stream. The batches that were sent on another are lost.</summary>
    public string Route => $"{name}/{Volatile.Read(ref _generation)}";

    /// <summary>Why the last stream failed; null once a server has responded.</summary>
    public LinkFailure? Failure { get; private set; }

    /// <summary>Whether a proxy seems to end the streams for their size.</summary>
    public bool MeetsSizeLimit => Volatile.Read(ref _cuts) >= CutsUntilWarning;

    /// <summary>The name of the link that has a <see cref="Route"/>.</summary>
    public static string NameIn(string route) => route[..route.IndexOf('/', StringComparison.Ordinal)];

    /// <summary>Counts a keep-alive, and opens a stream if one is due.</summary>
    /// <returns>Whether anything has arrived since the last call, if only a part of a message.</returns>
    public bool Tick()
    {
        lock (_gate)
        {
            _immediateRetries = 0;
            _current?.Tick();
            if (_current?.Silence > MaxSilence)
            {
                _current.Close();
            }

            _opening.ForEach(stream => stream.Tick());
            _opening.FindAll(stream => stream.Age > MaxOpeningAge).ForEach(stream => stream.Close());
            if (!NeedsStream())
            {
                CloseOpening();
            }
            else if (_pause-- <= 0 && HasRoomForAttempt())
            {
                Open();
            }

            return _current?.Silence == 0;
        }
    }

    /// <summary>Whether both links use the same address of a host name that has several.</summary>
    public bool SharesAddressWith(ServerLink other) => Endpoint == other.Endpoint && target.AddressCount > 1
        && Volatile.Read(ref _current)?.AddressNumber == Volatile.Read(ref other._current)?.AddressNumber;

    /// <summary>Closes the stream, and opens another to the next address.</summary>
    public void Disconnect()
    {
        lock (_gate)
        {
            if (_current is not null)
            {
                _nextAddress = _current.AddressNumber + 1;
                _current.Close();
            }
        }
    }

    /// <summary>Closes the streams of a node that has stopped.</summary>
    public void Stop()
    {
        lock (_gate)
        {
            _current?.Close();
            _current = null;
            CloseOpening();
        }
    }

    /// <inheritdoc/>
    protected override void TellInternal(object message, IActorRef sender)
    {
        lock (_gate)
        {
            if (message is ClientFrames frames)
            {
                _caller = sender;
                _current?.Send(new ConnectRequest { Calls = frames });
            }
            else
            {
                _writer = sender;
                _current?.Batches.Add((ForwardedBatch)message);
            }
        }
    }

    private bool NeedsStream() => _current is null || _current.Silence >= SilenceUntilRetry;

    private bool HasRoomForAttempt() => _opening.Count == 0
        || (_opening.Count < MaxOpening
            && _opening[^1].Age >= (_generation == 0 ? FirstAttemptInterval : AttemptInterval));

    private void Open()
    {
        int address = _nextAddress % target.AddressCount;
        if (address == _current?.AddressNumber)
        {
            // That stream is silent.
            address = (address + 1) % target.AddressCount;
        }

        _nextAddress = address + 1;

        // Without a sign of a limit, the first outcome ends the pacing.
        var stream = new ServerStream(_cuts > 0 ? PacedBytesAfterCut : 1) { AddressNumber = address };
        _opening.Add(stream);
        _ = Task.Run(async () => Ended(
            stream,
            await stream.RunAsync(target, _login, response => Deliver(stream, response)).ConfigureAwait(false)));
    }

    private void CloseOpening()
    {
        _opening.ForEach(stream => stream.Close());
        _opening.Clear();
    }

    private void Deliver(ServerStream stream, ConnectResponse response)
    {
        lock (_gate)
        {
            if (_opening.Remove(stream))
            {
                CloseOpening();
                _current?.Close();
                _nextAddress = stream.AddressNumber;
                SwitchTo(stream);
            }

            if (stream != _current)
            {
                return;
            }

            _failures = 0;
            _pause = 0;
            Failure = null;
            stream.Batches.AtServer = response.Resumable ?? stream.Batches.AtServer;
            foreach (ForwardedBatchAnswerMessage outcome in response.Outcomes)
            {
                stream.Batches.Completed();
                _writer.Tell(PeerSerializer.FromWire(outcome), this);
            }

            if (response.Calls is { } frames)
            {
                _caller.Tell(frames, this);
            }
        }
    }

    private void Ended(ServerStream stream, LinkFailure? failure)
    {
        lock (_gate)
        {
            if (stream == _current)
            {
                bool isCut = failure is not null && stream.Age < CutAge && stream.Batches.SentBytes >= CutBytes;
                _cuts = isCut ? _cuts + 1 : 0;
                SwitchTo(null);
            }
            else if (!_opening.Remove(stream))
            {
                // Another stream has replaced it, or the node has stopped.
                return;
            }

            Failure = failure;
            _failures++;
            if (failure is { RejectsLogin: true })
            {
                // Another address would know the same users, unless it is of another database.
                _nextAddress = stream.AddressNumber;
            }

            if (failure is { NeedsOperator: true })
            {
                _pause = Math.Min(_failures - 1, MaxPauseAfterRejection);
            }
            else if (_failures > ImmediateRetries)
            {
                _pause = Math.Min(_failures - ImmediateRetries - 1, MaxPause);
            }
            else if (NeedsStream() && _opening.Count == 0 && _immediateRetries++ < MaxImmediateRetriesPerTick)
            {
                Open();
            }
        }
    }

    private void SwitchTo(ServerStream? stream)
    {
        _current = stream;
        _generation++;
        _caller.Tell(new StreamChanged(name), this);
    }
}
