using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Persistence;

namespace HarmonyDB.Fixtures;

/// <summary>What 0.10.0 adds to <c>files.tar.gz</c>. Its writer and its tests share this file.</summary>
internal static class ReleasedBank
{
    public const string Bank = "bank";
    public const string JournalId = $"akka.persistence.journal.{Bank}";

    /// <summary>The event that every rule rejects.</summary>
    public const string Forged = "forged";

    /// <summary>The events under the rule "adopting", which has seen only the first of its steps.</summary>
    public const int AdoptingEvents = 100;

    /// <summary>The rules, named after their states. Each has one stream, whose name is also its prefix.</summary>
    public static readonly string[] Rules = ["active", "adopting", "dropped", "finishing", "forgotten"];

    /// <summary>How many events each rule has accepted.</summary>
    public static readonly DictionaryDefinition<string, int> Counts = new("bank-counts");

    /// <summary>The events that the rules have accepted outside of a replay.</summary>
    public static readonly QueueDefinition<string> Notices = new("bank-notices");

    public static readonly DictionaryDefinition<string, int> Balances = new("bank-balances");
    public static readonly ListDefinition<string> Entries = new("entries");

    /// <summary>Adds the journal, and its rules as pending ones.</summary>
    public static AkkaConfigurationBuilder WithBank(this AkkaConfigurationBuilder akka, int ruleVersion = 2)
    {
        akka.WithHarmonyPersistence(
            new HarmonyJournalOptions(false, Bank) { JournalName = Bank },
            new HarmonySnapshotOptions(false, Bank) { JournalName = Bank });
        Array.ForEach(Rules, name => akka.WithHarmonyRule(_ => new Counting(name, ruleVersion), pending: true));
        return akka;
    }

    /// <summary>Appends to two streams and changes two balances, in one transaction.</summary>
    public static Task TransferAsync(
        HarmonyCollections collections, HarmonyEvents events, string from, string to, int amount) =>
        collections.TransactAsync(async scope =>
        {
            // The reads put the guards of a tag and a stream into the commit.
            TransactionEvents journal = events.In(scope);
            int number = ((await journal.ReadTaggedAsync(["transfer"])).Count / 2) + 1;
            await journal.GetHighestSequenceNumberAsync(from);
            foreach ((string account, int change) in new[] { (from, -amount), (to, amount) })
            {
                await journal.AppendAsync(account, new Tagged($"transfer {number}: {change}", ["transfer"]));
                await scope.Open(Balances).AddOrUpdateAsync(account, change, (_, balance) => balance + change);
            }
        });

    /// <summary>
    /// "read" returns what it has recovered, "snapshot" saves one, and "delete" deletes its events. Other texts are its
    /// events.
    /// </summary>
    public sealed class Customer : ReceivePersistentActor
    {
        public Customer(string id)
        {
            PersistenceId = id;
            JournalPluginId = JournalId;
            SnapshotPluginId = $"akka.persistence.snapshot-store.{Bank}";
            List<string> recovered = [];
            IActorRef caller = ActorRefs.Nobody;
            Recover<SnapshotOffer>(offer => recovered.Add((string)offer.Snapshot));
            Recover<string>(recovered.Add);
            Command<string>(text => text == "read", _ => Sender.Tell(recovered.ToArray()));
            Command<string>(text => text == "snapshot", _ =>
            {
                caller = Sender;
                SaveSnapshot($"snapshot {LastSequenceNr}");
            });
            Command<string>(text => text == "delete", _ =>
            {
                caller = Sender;
                DeleteMessages(LastSequenceNr);
            });
            Command<string>(text => Persist(new Tagged(text, [id]), _ => Sender.Tell(LastSequenceNr)));
            Command<SaveSnapshotSuccess>(_ => caller.Tell(LastSequenceNr));
            Command<DeleteMessagesSuccess>(deleted => caller.Tell(deleted.ToSequenceNr));
            Command<DeleteMessagesFailure>(failure => caller.Tell(new Status.Failure(failure.Cause)));
        }

        public override string PersistenceId { get; }

        protected override void OnPersistRejected(Exception cause, object @event, long sequenceNr) =>
            Sender.Tell(new Status.Failure(cause));

        protected override void OnPersistFailure(Exception cause, object @event, long sequenceNr) =>
            Sender.Tell(new Status.Failure(cause));
    }

    /// <summary>Lists the events of the stream "loan", of which the second was skipped.</summary>
    public sealed class Statement : ReadModelProjection
    {
        public Statement(string name, int version = 1)
            : base(name, version) => (JournalPluginId, Tag) = (JournalId, "loan");

        public override async ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken) =>
            await model.Open(Entries).AddLastAsync((string)envelope.Event, cancellationToken);
    }

    private sealed class Counting : JournalRule
    {
        public Counting(string name, int version)
            : base(name, streamPrefix: name, version) => JournalPluginId = JournalId;

        public override async ValueTask HandleAsync(RuleEvent e, ICollectionScope scope, CancellationToken token)
        {
            if (e.Event is Forged)
            {
                throw new FormatException("The event is forged.");
            }

            await scope.Open(Counts).AddOrUpdateAsync(Name, 1, (_, count) => count + 1, cancellationToken: token);
            await scope.Open(Notices).EnqueueAsync($"{e.Stream} {e.Event}", cancellationToken: token);
        }
    }
}
