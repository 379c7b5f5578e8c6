using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Persistence.Tests;

/// <summary>
/// A persistent actor whose state is the list of its events. It persists any message but its commands.
/// </summary>
public sealed class Recorder : UntypedPersistentActor
{
    private readonly List<object> _state = [];
    private IActorRef _caller = ActorRefs.Nobody;
    private bool _savesAtStop;

    public Recorder(string id, string journal, string snapshots)
    {
        (PersistenceId, JournalPluginId, SnapshotPluginId) = (id, journal, snapshots);
    }

    public override string PersistenceId { get; }

    protected override void OnRecover(object message)
    {
        if (message is SnapshotOffer { Snapshot: IEnumerable<object> state })
        {
            _state.AddRange(state);
        }
        else if (message is not RecoveryCompleted)
        {
            _state.Add(message);
        }
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case GetState:
                Sender.Tell(_state.ToArray());
                break;
            case TakeSnapshot:
                _caller = Sender;
                SaveSnapshot(_state);
                break;
            case DeleteAll:
                _caller = Sender;
                DeleteMessages(LastSequenceNr);
                break;
            case SaveAtStop:
                _savesAtStop = true;
                Sender.Tell(message);
                break;
            case ISnapshotResponse or DeleteMessagesSuccess or DeleteMessagesFailure:
                _caller.Tell(message);
                break;
            default:
                Persist(message, stored =>
                {
                    _state.Add(stored);
                    Sender.Tell(LastSequenceNr);
                });
                break;
        }
    }

    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell(new Status.Failure(cause));

    protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
        Sender.Tell(new Status.Failure(cause));

    protected override void PostStop()
    {
        if (_savesAtStop)
        {
            SaveSnapshot(new object[] { "at stop" });
        }

        base.PostStop();
    }

    public sealed record GetState;

    public sealed record DeleteAll;

    public sealed record SaveAtStop;

    public sealed record TakeSnapshot;
}

internal static class RecorderCalls
{
    public static Task<long> PersistAsync(this IActorRef recorder, object message) =>
        recorder.Ask<long>(message, Plugins.Timeout);

    public static Task<object[]> StateAsync(this IActorRef recorder) =>
        recorder.Ask<object[]>(new Recorder.GetState(), Plugins.Timeout);

    public static Task SnapshotAsync(this IActorRef recorder) =>
        recorder.Ask<SaveSnapshotSuccess>(new Recorder.TakeSnapshot(), Plugins.Timeout);
}
