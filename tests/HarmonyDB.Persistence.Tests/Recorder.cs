using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Persistence.Tests;

/// <summary>
/// A persistent actor whose state is the list of its events. It persists any message but its two commands.
/// </summary>
public sealed class Recorder : UntypedPersistentActor
{
    private readonly List<object> _state = [];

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
                SnapshotStore.Forward(new SaveSnapshot(new(PersistenceId, LastSequenceNr, DateTime.UtcNow), _state));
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

    public sealed record GetState;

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
