using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Hosting;
using HarmonyDB.Samples;
using HarmonyDB.Samples.Counter;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

const int CountsPerWorker = 25;
const int WorkersPerNode = 8;
byte[] key = "/count/visits"u8.ToArray();

// In your application each host is a process.
using var nodes = new SampleNodes();
var hosts = new List<IHost>();
foreach (int port in nodes.Ports)
{
    HostApplicationBuilder builder = SampleNodes.CreateBuilder();
    builder.Services.AddHarmonyDb();
    builder.Services.AddAkka("shop", akka => SampleNodes.Tune(akka)
        .WithRemoting("127.0.0.1", port)
        .WithClustering(new() { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{nodes.Ports[0]}"], Roles = ["harmony"] })
        .WithHarmonyDb(db =>
        {
            db.DataDirectory = nodes.DirectoryOf(port);
            db.LeaseReads = LeaseReadMode.Everywhere;
        })
        .WithActors((system, registry, resolver) =>
            registry.Register<CounterActor>(system.ActorOf(resolver.Props<CounterActor>(), "counter"))));
    hosts.Add(builder.Build());
    await hosts[^1].StartAsync();
}

// Every node counts, and the leader's host stops in the middle of it.
long counted = 0, rejected = 0, unknown = 0;
IHost leader = await LeaderAsync();
IHost[] others = [.. hosts.Where(host => host != leader)];
Console.WriteLine($"{(await DatabaseOf(leader).StatusAsync()).Name} leads; counting on {hosts.Count} nodes");
Task[] workers = [.. others.SelectMany(host => Enumerable.Range(0, WorkersPerNode).Select(_ => CountAsync(host)))];
await CountAsync(leader);
await leader.StopAsync();
Console.WriteLine("the leader has stopped; the others continue");
await Task.WhenAll(workers);

long stored = await DatabaseOf(others[0]).ReadAsync(key, 0, static (entry, _) => CounterActor.Read(entry.Value));
Console.WriteLine($"counted {counted}, rejected {rejected}, unknown {unknown}; stored {stored}");
await Task.WhenAll(others.Select(host => host.StopAsync()));
hosts.ForEach(host => host.Dispose());

// Every acknowledged count is stored exactly once.
return stored >= counted && stored <= counted + unknown && counted > 0 ? 0 : 1;

static IHarmonyDb DatabaseOf(IHost host) => host.Services.GetRequiredService<IHarmonyDb>();

async Task CountAsync(IHost host)
{
    IActorRef counter = host.Services.GetRequiredService<ActorRegistry>().Get<CounterActor>();
    for (int i = 0; i < CountsPerWorker; i++)
    {
        Counted result = await counter.Ask<Counted>(new Count("visits"), TimeSpan.FromSeconds(60));
        Interlocked.Increment(
            ref result.Failure is null ? ref counted : ref result.Failure.MayHaveHappened ? ref unknown : ref rejected);
    }
}

async Task<IHost> LeaderAsync()
{
    // A linearizable read waits until there is a leader.
    await DatabaseOf(hosts[0]).WithTimeout(TimeSpan.FromSeconds(60)).GetAsync(key);
    while (true)
    {
        foreach (IHost host in hosts)
        {
            if ((await DatabaseOf(host).StatusAsync()).Role == "Leader")
            {
                return host;
            }
        }

        await Task.Delay(50);
    }
}
