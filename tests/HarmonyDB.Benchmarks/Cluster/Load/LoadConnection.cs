using System.Buffers.Binary;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster.Load;

/// <summary>
/// One HTTP/2 connection that makes unary gRPC calls as fast as one thread can: what a client library costs would else
/// be most of what is measured on a machine that servers and clients share. Knows only what the load needs of HTTP/2
/// (RFC 9113).
/// </summary>
/// <remarks>For one thread, but for <see cref="Dispose"/>, which ends it.</remarks>
internal sealed class LoadConnection : IDisposable
{
    private const int HeaderBytes = 9;
    private const int HeadersBytesMaximum = 512;
    private const int InitialWindowBytes = 65535;
    private const int WindowBytes = int.MaxValue;
    private const int WindowUpdateBytes = 1 << 28;
    private const byte EndStream = 0x1;
    private const byte Acknowledgement = 0x1;
    private const byte EndHeaders = 0x4;
    private const byte Padded = 0x8;
    private const byte Priority = 0x20;
    private static readonly TimeSpan DrainTimeout = TimeSpan.FromSeconds(10);

    private readonly Socket _socket;
    private readonly HeaderEncoder _headers;
    private readonly Workload _workload;
    private readonly IRequestNumbers _numbers;
    private readonly int _inFlight;
    private readonly double _perSecond;
    private readonly Dictionary<int, Call> _calls = [];
    private readonly byte[] _input = new byte[1 << 18];
    private readonly byte[] _output = new byte[1 << 20];
    private readonly byte[] _block = new byte[HeadersBytesMaximum];
    private int _inputLength;
    private int _outputLength;
    private int _nextStream = 1;
    private long _sendWindow = InitialWindowBytes;
    private int _unreportedBytes;
    private long _issued;

    // The server takes no more for now: only a response or a window update changes that.
    private bool _isHeldBack;

    /// <summary>Connects.</summary>
    public LoadConnection(Uri endpoint, Workload workload, IRequestNumbers numbers, int inFlight, double perSecond)
    {
        _workload = workload;
        _numbers = numbers;
        _inFlight = inFlight;
        _perSecond = perSecond;
        _headers = new HeaderEncoder(endpoint.Authority) { Token = workload.Token };
        _socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        _socket.Connect(new IPEndPoint(IPAddress.Parse(endpoint.Host), endpoint.Port));
    }

    /// <summary>Latencies of the calls that ended well while they were counted.</summary>
    public Durations Latencies { get; } = new();

    /// <summary>Calls that ended otherwise, by what they ended with.</summary>
    public SortedDictionary<string, long> Failures { get; } = [];

    /// <summary>Makes calls until the end, and waits for the responses to the last ones.</summary>
    /// <param name="begin">From when on calls are counted, by <see cref="Stopwatch.GetTimestamp"/>.</param>
    /// <param name="end">When calls end.</param>
    public void Run(long begin, long end)
    {
        Greet();
        var started = Stopwatch.GetTimestamp();
        for (var now = started; now < end || _calls.Count > 0; now = Stopwatch.GetTimestamp())
        {
            if (now < end)
            {
                Issue(started, now);
            }
            else if (Stopwatch.GetElapsedTime(end, now) > DrainTimeout)
            {
                Fail("no answer", _calls.Count);
                return;
            }

            Send();
            if (_calls.Count == 0 && _perSecond == 0)
            {
                return;
            }

            if (Wait(started, end))
            {
                Receive(begin, end);
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _socket.Dispose();

    private void Greet()
    {
        "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.CopyTo(_output);
        _outputLength = 24;

        // No pushes, no dynamic table in responses, and windows that never fill.
        ReadOnlySpan<(ushort Id, uint Value)> settings = [(1, 0), (2, 0), (4, WindowBytes)];
        var payload = Frame(settings.Length * 6, type: 4, flags: 0, stream: 0);
        foreach (var (id, value) in settings)
        {
            BinaryPrimitives.WriteUInt16BigEndian(payload, id);
            BinaryPrimitives.WriteUInt32BigEndian(payload[2..], value);
            payload = payload[6..];
        }

        BinaryPrimitives.WriteInt32BigEndian(Frame(4, type: 8, flags: 0, stream: 0), WindowBytes - InitialWindowBytes);
    }

    private void Issue(long started, long now)
    {
        while (_calls.Count < _inFlight && _outputLength < _output.Length / 2)
        {
            var due = now;
            if (_perSecond > 0)
            {
                due = started + (long)(_issued / _perSecond * Stopwatch.Frequency);
                if (due > now)
                {
                    return;
                }
            }

            var template = _workload.Templates[_numbers.Kind(_workload.Templates.Count)];
            _isHeldBack = template.LengthBytes > _sendWindow;
            if (_isHeldBack || !_numbers.TryNext(out var number))
            {
                return;
            }

            var blockBytes = _headers.Write(_block, template.Path);
            _block.AsSpan(0, blockBytes).CopyTo(Frame(blockBytes, type: 1, EndHeaders, _nextStream));
            template.Write(Frame(template.LengthBytes, type: 0, EndStream, _nextStream), number);
            _sendWindow -= template.LengthBytes;
            _calls.Add(_nextStream, new Call(due, template.AnswerBytesMinimum));
            _nextStream += 2;
            _issued++;
        }
    }

    // Whether there is something to receive; else the next request is due, or the time is over.
    private bool Wait(long started, long end)
    {
        var until = end;
        if (_perSecond > 0 && _calls.Count < _inFlight && !_isHeldBack)
        {
            until = Math.Min(until, started + (long)(_issued / _perSecond * Stopwatch.Frequency));
        }

        var now = Stopwatch.GetTimestamp();
        var wait = now < end ? Stopwatch.GetElapsedTime(now, Math.Max(now, until)) : DrainTimeout;
        return SocketWait.ForInput(_socket, wait);
    }

    private Span<byte> Frame(int length, byte type, byte flags, int stream)
    {
        var header = _output.AsSpan(_outputLength, HeaderBytes);
        BinaryPrimitives.WriteInt32BigEndian(header, length << 8);
        header[3] = type;
        header[4] = flags;
        BinaryPrimitives.WriteInt32BigEndian(header[5..], stream);
        _outputLength += HeaderBytes + length;
        return _output.AsSpan(_outputLength - length, length);
    }

    private void Send()
    {
        for (var sent = 0; sent < _outputLength;)
        {
            sent += _socket.Send(_output.AsSpan(sent, _outputLength - sent));
        }

        _outputLength = 0;
    }

    private void Receive(long begin, long end)
    {
        var received = _socket.Receive(_input.AsSpan(_inputLength));
        if (received == 0)
        {
            throw new InvalidOperationException("The server closed the connection.");
        }

        _inputLength += received;
        var now = Stopwatch.GetTimestamp();
        var rest = _input.AsSpan(0, _inputLength);
        while (rest.Length >= HeaderBytes)
        {
            var length = BinaryPrimitives.ReadInt32BigEndian(rest) >>> 8;
            if (rest.Length < HeaderBytes + length)
            {
                break;
            }

            Take(
                rest[3], rest[4], BinaryPrimitives.ReadInt32BigEndian(rest[5..]), rest.Slice(HeaderBytes, length),
                begin, end, now);
            rest = rest[(HeaderBytes + length)..];
        }

        rest.CopyTo(_input);
        _inputLength = rest.Length;
    }

    private void Take(byte type, byte flags, int stream, ReadOnlySpan<byte> payload, long begin, long end, long now)
    {
        switch (type)
        {
            case 0:
                TakeData(stream, payload.Length);
                break;
            case 1 when (flags & EndHeaders) == 0:
                throw new InvalidOperationException("The server sends header blocks in several frames.");
            case 1 when (flags & EndStream) != 0:
                Finish(stream, HeaderStatus.Find(Block(payload, flags)), begin, end, now);
                break;
            case 3:
                Finish(stream, HeaderStatus.Missing, begin, end, now);
                break;
            case 4 when (flags & Acknowledgement) == 0:
                Frame(0, type: 4, Acknowledgement, stream: 0);
                break;
            case 6 when (flags & Acknowledgement) == 0:
                payload.CopyTo(Frame(payload.Length, type: 6, Acknowledgement, stream: 0));
                break;
            case 7:
                throw new InvalidOperationException("The server says that it goes away.");
            case 8 when stream == 0:
                _sendWindow += BinaryPrimitives.ReadInt32BigEndian(payload);
                break;
            default:
                break;
        }
    }

    private void TakeData(int stream, int length)
    {
        if (_calls.TryGetValue(stream, out var call))
        {
            _calls[stream] = call with { AnswerBytesMissing = call.AnswerBytesMissing - length };
        }

        _unreportedBytes += length;
        if (_unreportedBytes >= WindowUpdateBytes)
        {
            BinaryPrimitives.WriteInt32BigEndian(Frame(4, type: 8, flags: 0, stream: 0), _unreportedBytes);
            _unreportedBytes = 0;
        }
    }

    private static ReadOnlySpan<byte> Block(ReadOnlySpan<byte> payload, byte flags)
    {
        if ((flags & Padded) != 0)
        {
            payload = payload[1..^payload[0]];
        }

        return (flags & Priority) != 0 ? payload[5..] : payload;
    }

    private void Finish(int stream, int status, long begin, long end, long now)
    {
        if (!_calls.Remove(stream, out var call))
        {
            return;
        }

        if (status != 0)
        {
            Fail(status == HeaderStatus.Missing ? "no status" : ((GrpcStatusCode)status).ToString(), 1);
        }
        else if (call.AnswerBytesMissing > 0)
        {
            Fail("answer too short", 1);
        }
        else if (now >= begin && now < end)
        {
            Latencies.Add(Stopwatch.GetElapsedTime(call.Due, now));
        }
    }

    private void Fail(string reason, int calls) => Failures[reason] = Failures.GetValueOrDefault(reason) + calls;

    private readonly record struct Call(long Due, int AnswerBytesMissing);
}
