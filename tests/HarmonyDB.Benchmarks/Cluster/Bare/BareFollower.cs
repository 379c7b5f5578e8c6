using Akka.Actor;

namespace HarmonyDB.Benchmarks.Cluster.Bare;

/// <summary>Flushes each batch, and responds with its count.</summary>
internal sealed class BareFollower : ReceiveActor
{
    private long _batches;

    public BareFollower(BareLog log) => Receive<byte[]>(batch =>
    {
        log.Append(batch);
        Sender.Tell(++_batches);
    });
}
