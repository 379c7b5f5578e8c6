using System.Security.Cryptography;
using Google.Protobuf;
using HarmonyDB.Messages;

namespace HarmonyDB.RemoteAccess;

/// <summary>
/// Turns the batches for one stream into requests, so that the stream makes progress even if a proxy ends it for its
/// size. The first batches travel one at a time, since a full window of resent batches would exceed the limit again
/// before any response. A batch that is larger than the limit continues where an earlier stream to this server ended.
/// </summary>
/// <remarks>Pure, and not thread-safe.</remarks>
/// <param name="pacedBytes">Until this much was sent, each batch waits for the outcome of the one before it.</param>
/// <param name="send">Queues a request on the stream.</param>
internal sealed class BatchSender(long pacedBytes, Action<ConnectRequest> send)
{
    private const int PartBytes = FrameBatch.MaxPieceBytes;

    // In keep-alives. A batch may be lost, and must not hold back the others for long.
    private const int MaxWait = 3;

    // Bounded by the window of writes.
    private readonly Queue<ForwardedBatch> _waiting = [];
    private int _ticksToWait;

    /// <summary>What the server has of a batch from an earlier stream; null for nothing.</summary>
    public PartialBatch? AtServer { get; set; }

    /// <summary>The size of the payloads that were sent.</summary>
    public long SentBytes { get; private set; }

    /// <summary>Sends a batch, now or in its turn.</summary>
    public void Add(ForwardedBatch batch)
    {
        _waiting.Enqueue(batch);
        SendDue();
    }

    /// <summary>Notes that the outcome of a batch has arrived.</summary>
    public void Completed()
    {
        _ticksToWait = 0;
        SendDue();
    }

    /// <summary>Counts a keep-alive.</summary>
    public void Tick()
    {
        _ticksToWait = Math.Max(0, _ticksToWait - 1);
        SendDue();
    }

    private static bool StartsWith(ReadOnlySpan<byte> payload, PartialBatch start) => start.Length < payload.Length
        && start.Sha256.Span.SequenceEqual(SHA256.HashData(payload[..(int)start.Length]));

    private void SendDue()
    {
        while (_ticksToWait == 0 && _waiting.TryDequeue(out ForwardedBatch? batch))
        {
            _ticksToWait = SentBytes < pacedBytes ? MaxWait : 0;
            Send(batch);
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

        SentBytes += rest.Length;
        for (; rest.Length > PartBytes; rest = rest[PartBytes..])
        {
            send(new ConnectRequest { BatchPart = UnsafeByteOperations.UnsafeWrap(rest[..PartBytes]) });
        }

        send(new ConnectRequest { Batch = PeerSerializer.ToWire(batch with { Payload = rest }) });
    }
}
