using System.Buffers;
using Akka.Actor;

namespace HarmonyDB.Benchmarks.Cluster.Bare;

/// <summary>
/// Sends the pending batch to the followers, flushes it meanwhile, and responds when the first follower has it too. One
/// batch at a time.
/// </summary>
internal sealed class BareLeader : ReceiveActor
{
    private readonly BareLog _log;
    private readonly IReadOnlyList<IActorRef> _followers;
    private readonly ArrayBufferWriter<byte> _bytes = new();
    private List<Put> _gathered = [];
    private List<Put> _sent = [];
    private long _batches;

    public BareLeader(BareLog log, IReadOnlyList<IActorRef> followers)
    {
        _log = log;
        _followers = followers;
        Receive<Put>(put =>
        {
            _gathered.Add(put);
            put.Bytes.CopyTo(_bytes.GetSpan((int)put.Bytes.Length));
            _bytes.Advance((int)put.Bytes.Length);
            SendGathered();
        });
        Receive<long>(batches =>
        {
            if (batches == _batches)
            {
                _sent.ForEach(put => put.SetResult());
                _sent.Clear();
                SendGathered();
            }
        });
    }

    private void SendGathered()
    {
        if (_sent.Count > 0 || _gathered.Count == 0)
        {
            return;
        }

        (_sent, _gathered) = (_gathered, _sent);
        _batches++;
        var batch = _bytes.WrittenSpan.ToArray();
        _bytes.ResetWrittenCount();
        foreach (var follower in _followers)
        {
            follower.Tell(batch);
        }

        _log.Append(batch);
    }

    /// <summary>A request, and the caller that waits for its response.</summary>
    /// <param name="bytes">Valid until then.</param>
    internal sealed class Put(ReadOnlySequence<byte> bytes)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public ReadOnlySequence<byte> Bytes => bytes;
    }
}
