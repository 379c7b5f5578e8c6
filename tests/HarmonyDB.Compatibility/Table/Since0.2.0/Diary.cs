using Akka.Actor;
using Akka.Persistence;

namespace HarmonyDB.Compatibility;

internal enum DiaryCommand
{
    Read,
    SnapshotAndDelete,
}

/// <summary>Persists every message other than its commands.</summary>
internal sealed class Diary : ReceivePersistentActor
{
    private readonly List<string> _recovered = [];
    private IActorRef _caller = ActorRefs.Nobody;

    public Diary(string id)
    {
        PersistenceId = id;
        Recover<SnapshotOffer>(offer => _recovered.Add($"{offer.Metadata.SequenceNr} {offer.Snapshot}"));
        Recover<RecoveryCompleted>(_ => _recovered.Add($"end at {LastSequenceNr}"));
        RecoverAny(entry => _recovered.Add($"{LastSequenceNr} {entry.GetType().Name} {entry}"));
        Command<DiaryCommand>(command => command == DiaryCommand.Read, _ => Sender.Tell(_recovered.ToArray()));
        Command<DiaryCommand>(_ =>
        {
            _caller = Sender;
            SaveSnapshot("snapshot");
        });
        Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
        Command<DeleteMessagesSuccess>(deleted => _caller.Tell(deleted.ToSequenceNr));
        CommandAny(entry => Persist(entry, _ => Sender.Tell(LastSequenceNr)));
    }

    public override string PersistenceId { get; }
}
