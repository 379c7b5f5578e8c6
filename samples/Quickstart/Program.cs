using System.Globalization;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Samples.Quickstart;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

if (args is not ["4051" or "4052" or "4053"])
{
    Console.Error.WriteLine("usage: Quickstart 4051|4052|4053    Start all three, each in its own terminal.");
    return 2;
}

HostApplicationBuilder builder = Host.CreateApplicationBuilder();

// Start it three times, with the ports 4051, 4052 and 4053. The first start waits for all three.
int port = int.Parse(args[0], CultureInfo.InvariantCulture);
string[] seeds = [.. Enumerable.Range(4051, 3).Select(seed => $"akka.tcp://shop@127.0.0.1:{seed}")];
builder.Services.AddHarmonyDb();
builder.Services.AddAkka("shop", akka => akka
    .WithRemoting("127.0.0.1", port)
    .WithClustering(new() { SeedNodes = seeds, Roles = ["harmony"] })
    .WithHarmonyDb(db => db.DataDirectory = $"data/{port}")
    .WithHarmonyPersistence()
    .WithHarmonyProjection<EventCounts>());

using IHost host = builder.Build();
await host.StartAsync();

CancellationToken stopping = host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
var projections = host.Services.GetRequiredService<HarmonyProjections>();
try
{
    // An actor's recovery times out, and you may take longer than that to start the other nodes.
    await projections.WaitAsync("counts", stopping);
    IActorRef counter = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create<StartCounter>(port));
    int start = await counter.Ask<int>("started", stopping);

    // After this wait the read model has the event.
    await projections.WaitAsync("counts", stopping);
    long all = await projections.ReadModel("counts").Open(EventCounts.ByActor).ScanAsync()
        .Select(actor => actor.Value).SumAsync(stopping);
    Console.WriteLine($"Start {start} of node {port}. Starts of all nodes: {all}.");
}
catch (Exception) when (stopping.IsCancellationRequested)
{
    // The program was stopped while it waited.
}

await host.WaitForShutdownAsync();
return Environment.ExitCode;
