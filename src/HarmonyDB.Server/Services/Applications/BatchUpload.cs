using System.Buffers;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Node;

namespace HarmonyDB.Server.Services;

/// <summary>
/// Joins the parts of one application's batches, and reports their arrival: on a slow link its keep-alives wait behind
/// them. For one task at a time.
/// </summary>
internal sealed class BatchUpload(LocalNode node, Caller caller, ResponseQueue responses, ApplicationBudgets budgets)
    : IDisposable
{
    // A small message that arrives in two parts shows no slow link.
    private const int MinReportedPartBytes = 4 << 10;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(100);

    private readonly int _maxBytes = node.Settings.Limits.RequestBytesMaximum + LimitSettings.RequestOverheadBytes;
    private ArrayBufferWriter<byte>? _payload;
    private ulong _application;
    private long _unreportedBytes;
    private TimeSpan _reportedAt;

    // Set if the batch that is arriving cannot be taken.
    private BatchOutcome? _rejection;

    private (string, ulong) Owner => (caller.User, _application);

    /// <summary>Takes a request of the stream, and returns the batch that it completes; null for none.</summary>
    public ForwardedBatchMessage? Add(ConnectRequest request)
    {
        if (request.Calls is { Frames.Count: 0 })
        {
            budgets.Uploads.Expire(node.Clock());
        }

        if (request.Application != 0)
        {
            _application = request.Application;
            responses.Offer(budgets.Uploads.Find(Owner));
        }

        Count(request.BatchPart.Length + (request.Batch?.Payload.Length ?? 0));
        if (_payload is null && _rejection is null && (!request.BatchPart.IsEmpty || request.Resumes is not null))
        {
            Begin(request.Resumes);
        }

        Append(request.BatchPart);
        if (request.Batch is not { } batch)
        {
            return null;
        }

        if (_rejection is { } rejection)
        {
            _rejection = null;
            responses.Add(PeerSerializer.ToWire(new ForwardedBatchResponse(batch.BatchId, rejection, [])));
            return null;
        }

        if (_payload is not null)
        {
            Append(batch.Payload);
            batch.Payload = UnsafeByteOperations.UnsafeWrap(End().WrittenMemory);
        }

        return batch;
    }

    /// <summary>Reports that this much of a request has arrived, and the rest has not.</summary>
    public void ReportPart(long bytes)
    {
        if (bytes >= MinReportedPartBytes)
        {
            Report();
        }
    }

    /// <summary>Keeps an incomplete batch for the application's next stream.</summary>
    public void Dispose()
    {
        if (_payload is not null && End() is { WrittenCount: > 0 } start && _application != 0)
        {
            budgets.Uploads.Keep(Owner, start, node.Clock());
        }
    }

    private void Begin(PartialBatch? resumed)
    {
        ArrayBufferWriter<byte>? payload =
            resumed is null ? new(node.Settings.Raft.AppendBytesMaximum) : budgets.Uploads.Take(Owner, resumed);
        if (payload is null)
        {
            _rejection = BatchOutcome.NotTaken;
        }
        else if (!budgets.TryEnterBatch(_maxBytes))
        {
            _rejection = BatchOutcome.Overloaded;
        }
        else
        {
            _payload = payload;
        }
    }

    private ArrayBufferWriter<byte> End()
    {
        ArrayBufferWriter<byte> payload = _payload!;
        _payload = null;
        budgets.Batches.Leave(_maxBytes);
        return payload;
    }

    // What is cut off here is still too large for the relay, which rejects it.
    private void Append(ByteString part) =>
        _payload?.Write(part.Span[..Math.Min(part.Length, _maxBytes - _payload.WrittenCount)]);

    // A trickle of small batches is no reason to wait for a lost one.
    private void Count(int bytes)
    {
        _unreportedBytes += bytes;
        if (bytes > 0 && _unreportedBytes >= Budgets.LargeBytes)
        {
            Report();
        }
    }

    private void Report()
    {
        if (node.Clock() - _reportedAt >= ReportInterval)
        {
            _unreportedBytes = 0;
            _reportedAt = node.Clock();
            responses.AddProgress();
        }
    }
}
