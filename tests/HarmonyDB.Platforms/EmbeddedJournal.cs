using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Platforms;

/// <summary>An application with an embedded journal. Each run recovers a counter, adds to it, and dies.</summary>
internal static class EmbeddedJournal
{
    private const int EventsPerRun = 150;

    public static async Task<int> RunAsync(string directory)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddAkka("platform", akka => akka
            .WithHarmonyDb(db => db.DataDirectory = directory)
            .WithHarmonyPersistence());
        using IHost host = builder.Build();
        await host.StartAsync();

        IActorRef counter = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<Counter>());
        int count = 0;
        for (int i = 0; i < EventsPerRun; i++)
        {
            count = await counter.Ask<int>("add", TimeSpan.FromMinutes(1));
        }

        // Without a shutdown, so the next run has only what was acknowledged.
        Console.WriteLine($"count {count}");
        System.Diagnostics.Process.GetCurrentProcess().Kill();
        return 0;
    }

    private sealed class Counter : ReceivePersistentActor
    {
        private int _count;

        public Counter()
        {
            Recover<SnapshotOffer>(offer => _count = (int)offer.Snapshot);
            Recover<string>(_ => _count++);
            Command<SaveSnapshotSuccess>(_ => { });
            Command<string>(command => Persist(command, _ =>
            {
                if (++_count % 100 == 0)
                {
                    SaveSnapshot(_count);
                }

                Sender.Tell(_count);
            }));
        }

        public override string PersistenceId => "counter";
    }
}
