using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using HarmonyDB.Persistence;

namespace HarmonyDB.Fixtures;

/// <summary>What 0.7.0 adds to <c>files.tar.gz</c>. Its writer and its tests share this file.</summary>
internal static class ReleasedLedger
{
    public const string Name = "ledger";

    public static readonly string Entry = string.Join(',', Enumerable.Range(0, 1000).Select(i => $"entry {i}"));

    public static AkkaConfigurationBuilder WithLedger(this AkkaConfigurationBuilder akka, bool compress) =>
        akka.WithHarmonyPersistence(
            new HarmonyJournalOptions(false, Name) { JournalName = Name, Compress = compress },
            new HarmonySnapshotOptions(false, Name) { JournalName = Name, Compress = compress });

    /// <summary>"write" stores a snapshot and then an event. "read" returns what it has recovered.</summary>
    public sealed class Ledger : ReceivePersistentActor
    {
        public Ledger()
        {
            JournalPluginId = $"akka.persistence.journal.{Name}";
            SnapshotPluginId = $"akka.persistence.snapshot-store.{Name}";
            List<string> recovered = [];
            IActorRef caller = ActorRefs.Nobody;
            Recover<SnapshotOffer>(offer => recovered.Add((string)offer.Snapshot));
            Recover<string>(recovered.Add);
            Command<string>(text => text == "read", _ => Sender.Tell(recovered.ToArray()));
            Command<string>(_ =>
            {
                caller = Sender;
                SaveSnapshot($"snapshot {Entry}");
            });
            Command<SaveSnapshotSuccess>(_ => Persist(Entry, _ => caller.Tell(LastSequenceNr)));
        }

        public override string PersistenceId => Name;
    }
}
