// The application that make.sh runs: a local database, its etcd API, and persistent actors that obey its input.
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

const string Settings = """
    limits.max-request-bytes = 64KiB
    log.segment-bytes = 256KiB
    store.checkpoint-interval = 1h
    server.auth.bcrypt-cost = 4
    """;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddAkka("fixture", akka => akka
    .WithHarmonyDb(db => (db.DataDirectory, db.Hocon) = ("data", Settings))
    .WithEtcdApi($"http://{args[0]}")
    .WithHarmonyPersistence());
using IHost host = builder.Build();
await host.StartAsync();
var system = host.Services.GetRequiredService<ActorSystem>();
var actors = new Dictionary<string, IActorRef>();

// Each argument is ID:COMMAND:VALUE.
foreach (string[] words in args.Skip(1).Select(argument => argument.Split(':')))
{
    if (!actors.TryGetValue(words[0], out IActorRef? actor))
    {
        actors[words[0]] = actor = system.ActorOf(Props.Create(() => new Entity(words[0])));
    }

    await actor.Ask((words[1], words[2]), TimeSpan.FromSeconds(30));
}

File.WriteAllText("written", "");
await host.WaitForShutdownAsync();

internal sealed class Entity(string id) : UntypedPersistentActor
{
    private IActorRef _asker = ActorRefs.Nobody;

    public override string PersistenceId => id;

    protected override void OnRecover(object message)
    {
    }

    protected override void OnCommand(object message)
    {
        switch (message)
        {
            case ("event", string text):
                Persist(LastSequenceNr % 2 == 1 ? new Tagged(text, ["even"]) : (object)text, _ => Sender.Tell(true));
                break;
            case ("snapshot", string text):
                _asker = Sender;
                SaveSnapshot(text);
                break;
            case ("delete", string through):
                _asker = Sender;
                DeleteMessages(long.Parse(through));
                break;
            case SaveSnapshotSuccess or DeleteMessagesSuccess:
                _asker.Tell(true);
                break;
        }
    }
}
