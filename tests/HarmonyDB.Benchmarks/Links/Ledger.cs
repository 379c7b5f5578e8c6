using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>A persistent actor with events of 200 bytes. It always responds with its sequence number.</summary>
internal sealed class Ledger(string id) : UntypedPersistentActor
{
    private static readonly byte[] Payload = new byte[200];

    private IActorRef _saver = ActorRefs.Nobody;

    public enum Command
    {
        Persist,
        SaveSnapshot,
        Report,
    }

    public override string PersistenceId => id;

    public static Props PropsOf(string id) => Props.Create(() => new Ledger(id));

    protected override void OnRecover(object message)
    {
        // The sequence number is its only state.
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Command.Persist:
                Persist(Payload, _ => Sender.Tell(LastSequenceNr));
                break;
            case Command.SaveSnapshot:
                _saver = Sender;
                SaveSnapshot(Payload);
                break;
            case SaveSnapshotSuccess:
                _saver.Tell(LastSequenceNr);
                break;
            case SaveSnapshotFailure failure:
                _saver.Tell(new Status.Failure(failure.Cause));
                break;
            case Command.Report:
                Sender.Tell(LastSequenceNr);
                break;
        }
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell(new Status.Failure(cause));
}
