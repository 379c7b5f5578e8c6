using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Benchmarks.Bursts;

/// <summary>Stores its data as an event or a snapshot for each callback that it gets, and then calls that.</summary>
internal sealed class BurstActor(string id, byte[] data, bool savesSnapshots) : UntypedPersistentActor
{
    private readonly Queue<Action<Exception?>> _waiting = new();

    public override string PersistenceId => id;

    protected override void OnRecover(object message)
    {
        // Its id is new.
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case Action<Exception?> ended when savesSnapshots:
                _waiting.Enqueue(ended);
                SaveSnapshot(data);
                break;
            case Action<Exception?> ended:
                Persist(data, _ => ended(null));
                break;
            case SaveSnapshotSuccess or SaveSnapshotFailure:
                _waiting.Dequeue()((message as SaveSnapshotFailure)?.Cause);
                break;
            case string:
                Sender.Tell(message);
                break;
        }
    }

    // The actor stops, so its waiting calls would never end.
    protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr)
    {
        Console.WriteLine($"A Persist has failed: {cause.Message}");
        Environment.Exit(1);
    }
}
