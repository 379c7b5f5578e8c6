using System.Security.Cryptography;
using Google.Protobuf;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>
/// Turns the batches for one stream into requests, so that the stream makes progress even if a proxy ends it for its
/// size. At first few bytes are in flight, since a full window of resent batches would exceed the limit again before
/// any response. A batch that is larger than the limit continues where an earlier stream to this server ended.
/// </summary>
/// <remarks>Pure, and not thread-safe.</remarks>
/// <param name="pacedBytes">Until this much has its outcome, the bytes in flight are limited.</param>
/// <param name="send">Queues a request on the stream.</param>
internal sealed class BatchSender(long pacedBytes, Action<ConnectRequest> send)
{
    private const int PartBytes = FrameBatch.MaxPieceBytes;

    // One batch may be larger.
    private const int MaxPacedBytesInFlight = 256 << 10;

    // In keep-alives. A batch may be lost, and must not hold back the others for long.
    private const int MaxWait = 3;

    // Bounded by the window of writes.
    private readonly Queue<ForwardedBatch> _waiting = [];

    // The sizes of the batches in flight, while those are limited.
    private readonly Queue<int> _inFlight = [];
    private long _bytesInFlight;
    private int _ticksWithoutOutcome;

    /// <summary>What the server has of a batch from an earlier stream; null for nothing.</summary>
    public PartialBatch? AtServer { get; set; }

    /// <summary>The size of the payloads that were sent.</summary>
    public long SentBytes { get; private set; }

    private bool IsPaced => SentBytes - _bytesInFlight < pacedBytes;

    /// <summary>Sends a batch, now or in its turn.</summary>
    public void Add(ForwardedBatch batch)
    {
        _waiting.Enqueue(batch);
        SendDue();
    }

    /// <summary>Notes that the outcome of a batch has arrived.</summary>
    public void Completed()
    {
        _ticksWithoutOutcome = 0;
        _bytesInFlight -= _inFlight.TryDequeue(out int bytes) ? bytes : 0;
        SendDue();
    }

    /// <summary>Counts a keep-alive.</summary>
    public void Tick()
    {
        if (_inFlight.Count > 0 && ++_ticksWithoutOutcome >= MaxWait)
        {
            _inFlight.Clear();
            _bytesInFlight = 0;
            _ticksWithoutOutcome = 0;
            SendDue();
        }
    }

    private static bool StartsWith(ReadOnlySpan<byte> payload, PartialBatch start) => start.Length < payload.Length
        && start.Sha256.Span.SequenceEqual(SHA256.HashData(payload[..(int)start.Length]));

    private bool MaySend(ForwardedBatch batch) =>
        !IsPaced || _inFlight.Count == 0 || _bytesInFlight + batch.Payload.Length <= MaxPacedBytesInFlight;

    private void SendDue()
    {
        while (_waiting.TryPeek(out ForwardedBatch? batch) && MaySend(batch))
        {
            Send(_waiting.Dequeue());
        }
    }

    private void Send(ForwardedBatch batch)
    {
        ReadOnlyMemory<byte> rest = batch.Payload;
        if (AtServer is { } start && StartsWith(rest.Span, start))
        {
            send(new ConnectRequest { Resumes = start });
            rest = rest[(int)start.Length..];
            AtServer = null;
        }

        if (IsPaced)
        {
            _inFlight.Enqueue(rest.Length);
            _bytesInFlight += rest.Length;
        }

        SentBytes += rest.Length;
        for (; rest.Length > PartBytes; rest = rest[PartBytes..])
        {
            send(new ConnectRequest { BatchPart = UnsafeByteOperations.UnsafeWrap(rest[..PartBytes]) });
        }

        send(new ConnectRequest { Batch = PeerSerializer.ToWire(batch with { Payload = rest }) });
    }
}
