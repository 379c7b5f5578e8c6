using HarmonyDB.Messages;

namespace HarmonyDB.Requests;

/// <summary>
/// Tracks the ready-made batches that a leader has proposed: those that other nodes forwarded, and those that it
/// decided on itself, such as lease expiries. Each sender gets one <see cref="ForwardedBatchResponse"/>. Pure.
/// </summary>
internal sealed class ReceivedBatches(PendingWriteLimits limits, Action<object, object> reply)
{
    private readonly Dictionary<ulong, Received> _batches = [];
    private long _bytes;

    public bool IsEmpty => _batches.Count == 0;

    /// <summary>Whether there is room for another node's batch. This node's own writes take none of it.</summary>
    public bool HasRoomFor(long bytes) =>
        _batches.Count < limits.RequestsMaximum && (_bytes == 0 || _bytes + bytes <= limits.BytesMaximum);

    /// <summary>Tracks a batch under its number on this node.</summary>
    public void Add(ulong batchId, object sender, ulong senderBatchId, long bytes, TimeSpan now, TimeSpan timeout)
    {
        _batches.Add(batchId, new Received(sender, senderBatchId, new SentBatch([], bytes, now), now + timeout));
        _bytes += bytes;
    }

    /// <summary>The batch with this number; null if there is none.</summary>
    public SentBatch? Find(ulong batchId) => _batches.GetValueOrDefault(batchId)?.Batch;

    /// <summary>Responds to a batch's sender. An unknown number is ignored.</summary>
    public void Complete(ulong batchId, BatchOutcome outcome, IReadOnlyList<CommandResult> results)
    {
        if (_batches.Remove(batchId, out Received? received))
        {
            _bytes -= received.Batch.Bytes;
            reply(received.Sender, new ForwardedBatchResponse(
                received.SenderBatchId, outcome, WriteOutcomes.FitIntoFrame(results, limits.AnswerBytesMaximum)));
        }
    }

    /// <summary>Reports an unknown outcome for the batches that are past their deadline.</summary>
    public void Expire(TimeSpan now)
    {
        foreach (ulong batchId in _batches.Where(b => b.Value.Deadline <= now).Select(b => b.Key).ToArray())
        {
            Complete(batchId, BatchOutcome.Unknown, []);
        }
    }

    /// <summary>Reports an unknown outcome for all batches.</summary>
    public void Abandon() => Expire(TimeSpan.MaxValue);

    private sealed record Received(object Sender, ulong SenderBatchId, SentBatch Batch, TimeSpan Deadline);
}
