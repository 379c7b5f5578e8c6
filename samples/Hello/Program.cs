using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
builder.Services.AddHarmonyDb();
builder.Services.AddAkka("hello", akka => akka
    .ConfigureLoggers(log => log.LogLevel = Akka.Event.LogLevel.WarningLevel)
    .WithHarmonyDb(db => db.DataDirectory = "hello-data")
    .WithHarmonyPersistence());

using IHost host = builder.Build();
await host.StartAsync();
IActorRef greeter = host.Services.GetRequiredService<ActorSystem>().ActorOf<Greeter>();
Console.WriteLine(await greeter.Ask<string>("Ada", TimeSpan.FromMinutes(1)));
await host.StopAsync();

internal sealed class Greeter : ReceivePersistentActor
{
    private int _visits;

    public Greeter()
    {
        // Persist stores an event, and Recover replays the stored events at the next start.
        Command<string>(name => Persist(name, _ => Sender.Tell($"Hello, {name}. This is visit {++_visits}.")));
        Recover<string>(_ => _visits++);
    }

    public override string PersistenceId => "greeter";
}
