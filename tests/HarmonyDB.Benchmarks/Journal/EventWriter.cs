using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace HarmonyDB.Benchmarks.Journal;

/// <summary>A persistent actor that writes events of a shape, or JSON of 200 bytes.</summary>
internal sealed class EventWriter(string id, string? tag, EventShape shape) : UntypedPersistentActor
{
    private long _next = Random.Shared.Next();
    private long _recovered;

    public override string PersistenceId => id;

    protected override void OnRecover(object message) =>
        _recovered += message is OrderPlaced || (message is byte[] data && shape.TryRead(data)) ? 1 : 0;

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case GetRecovered:
                Sender.Tell(_recovered);
                break;
            case Write { Events: > 0 } write when !write.Stop.IsCancellationRequested:
                int left = (int)Math.Min(write.Events, write.AtOnce);
                Write rest = write with { Events = write.Events - left };
                if (left == 1)
                {
                    Persist(NextEvent(write), _ => Self.Forward(rest));
                    break;
                }

                PersistAll(Enumerable.Range(0, left).Select(_ => NextEvent(write)), _ =>
                {
                    if (--left == 0)
                    {
                        Self.Forward(rest);
                    }
                });
                break;
            case Write:
                Sender.Tell(LastSequenceNr);
                break;
        }
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell(new Status.Failure(cause));

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell(new Status.Failure(cause));

    private object NextEvent(Write write)
    {
        if (write.IsJson)
        {
            return OrderEvents.Data(Random.Shared.Next(1_000_000), (int)LastSequenceNr);
        }

        object data = shape.IsTyped ? OrderPlaced.Of(_next++, shape.FurtherCoupons) : shape.Next(_next++);
        return tag is null ? data : new Tagged(data, [tag]);
    }

    /// <summary>
    /// Writes events, each call after the last has completed. The response is the last sequence number.
    /// </summary>
    public sealed record Write(long Events, int AtOnce = 1, bool IsJson = false, CancellationToken Stop = default);

    /// <summary>The response is the number of events that were recovered.</summary>
    public sealed record GetRecovered;
}
