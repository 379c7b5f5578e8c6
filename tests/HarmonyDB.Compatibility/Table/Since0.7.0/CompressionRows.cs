using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using HarmonyDB.Client;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Compatibility;

/// <summary>Events and snapshots below and above the size from which they are compressed.</summary>
internal sealed class CompressionRows() : AkkaRowSet("0.7.0")
{
    private const string Plugin = "compressed";

    public override void Configure(AkkaConfigurationBuilder akka) => akka.WithHarmonyPersistence(
        new HarmonyJournalOptions(false, Plugin) { JournalName = Plugin, Compress = true },
        new HarmonySnapshotOptions(false, Plugin) { JournalName = Plugin, Compress = true });

    public override IEnumerable<Row> Rows()
    {
        foreach (int size in (int[])[100, 1_000])
        {
            string id = $"compression/{size}";
            yield return new(id, () => AskAsync(id, new string('x', size)), async () =>
            {
                IEventStreams streams = Db.Streams(Plugin);
                var stored = await streams.ReadAsync(new() { Stream = id }).SelectMany(page => page).SingleAsync();
                return (
                    await AskAsync(id, DiaryCommand.Read),
                    Text(StoredPayload.Decode(stored.Data).Bytes),
                    stored.Data.Length < size,
                    (await streams.LoadSnapshotAsync(id, new()))!.Data.Length < size);
            });
        }
    }

    private async Task<object> AskAsync(string id, object command)
    {
        IActorRef note = Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(() => new Note(id)));
        object reply = await note.Ask(command);
        await note.GracefulStop(TimeSpan.FromMinutes(1));
        return reply;
    }

    /// <summary>Stores a text as a snapshot and then as an event.</summary>
    internal sealed class Note : ReceivePersistentActor
    {
        public Note(string id)
        {
            PersistenceId = id;
            JournalPluginId = $"akka.persistence.journal.{Plugin}";
            SnapshotPluginId = $"akka.persistence.snapshot-store.{Plugin}";
            List<object> recovered = [];
            (IActorRef Caller, string Text) write = (ActorRefs.Nobody, "");
            Recover<SnapshotOffer>(offer => recovered.Add(offer.Snapshot));
            Recover<string>(text => recovered.Add(text));
            Command<DiaryCommand>(_ => Sender.Tell(recovered.ToArray()));
            Command<string>(text =>
            {
                write = (Sender, text);
                SaveSnapshot(text);
            });
            Command<SaveSnapshotSuccess>(_ => Persist(write.Text, _ => write.Caller.Tell(LastSequenceNr)));
        }

        public override string PersistenceId { get; }
    }
}
