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
internal sealed class BatchUpload(LocalNode node, ResponseQueue responses, MemoryBudget budget) : IDisposable
{
    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(100);

    private readonly int _maxBytes = node.Settings.Limits.RequestBytesMaximum + LimitSettings.RequestOverheadBytes;
    private ArrayBufferWriter<byte>? _payload;
    private long _unreportedBytes;
    private TimeSpan _reportedAt;
    private bool _lacksRoom;

    /// <summary>Takes a request of the stream, and returns the batch that it completes; null for none.</summary>
    public ForwardedBatchMessage? Add(ConnectRequest request)
    {
        Report(request.BatchPart.Length + (request.Batch?.Payload.Length ?? 0));
        if (!request.BatchPart.IsEmpty && _payload is null && !_lacksRoom)
        {
            _lacksRoom = budget.TryEnter(_maxBytes) is not null;
            _payload = _lacksRoom ? null : new(node.Settings.Raft.AppendBytesMaximum);
        }

        Append(request.BatchPart);
        if (request.Batch is not { } batch || (_payload is null && !_lacksRoom))
        {
            return request.Batch;
        }

        if (_lacksRoom)
        {
            Clear();
            responses.Add(
                PeerSerializer.ToWire(new ForwardedBatchResponse(batch.BatchId, BatchOutcome.Overloaded, [])));
            return null;
        }

        Append(batch.Payload);
        batch.Payload = UnsafeByteOperations.UnsafeWrap(_payload!.WrittenMemory);
        Clear();
        return batch;
    }

    /// <inheritdoc/>
    public void Dispose() => Clear();

    // What is cut off here is still too large for the relay, which rejects it.
    private void Append(ByteString part) =>
        _payload?.Write(part.Span[..Math.Min(part.Length, _maxBytes - _payload.WrittenCount)]);

    // A trickle of small batches is no reason to wait for a lost one.
    private void Report(int bytes)
    {
        _unreportedBytes += bytes;
        if (bytes > 0 && _unreportedBytes >= Budgets.LargeBytes && node.Clock() - _reportedAt >= ReportInterval)
        {
            (_unreportedBytes, _reportedAt) = (0, node.Clock());
            responses.AddProgress();
        }
    }

    private void Clear()
    {
        if (_payload is not null)
        {
            budget.Leave(_maxBytes);
        }

        (_payload, _lacksRoom) = (null, false);
    }
}
