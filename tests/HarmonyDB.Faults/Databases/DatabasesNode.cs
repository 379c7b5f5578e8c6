using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Remote.Hosting;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;
using static HarmonyDB.Faults.Journal.JournalNode;

namespace HarmonyDB.Faults.Databases;

/// <summary>A process of the run <c>databases</c>. It holds one database, and writes to the entities of both.</summary>
internal static class DatabasesNode
{
    public const string Verb = "databases-node";
    public const string StopDatabase = "stop-database";

    public static readonly string[] Names = ["orders", "billing"];

    private const int EntitiesOfEach = 50;

    public static async Task<int> RunAsync(Arguments arguments, string transport, int seed)
    {
        string[] addresses = arguments.Text("--members", "").Split(',');
        (int index, bool isFounder) = (arguments.Number("--nodes", 0, 0, 5), arguments.Text("--case", "") == "founder");
        string[] seeds = [.. addresses.Where((_, i) => i == index == isFounder).Select(a => $"akka.tcp://faults@{a}")];
        (var address, string own) = (new Uri($"tcp://{addresses[index]}"), Names[index / 3]);
        string settings = $"{JournalNode.Settings}\nakka.cluster.failure-detector.acceptable-heartbeat-pause = 5s";
        using IHost host = await ApplicationHost.StartAsync("faults", settings, akka => Names.Aggregate(
            akka.WithRemoting(address.Host, address.Port).WithClustering(new() { SeedNodes = seeds, Roles = [own] }),
            (all, name) => all.WithHarmonyPersistence(pluginIdentifier: name, database: name).WithHarmonyDb(db =>
            {
                (db.Name, db.Role, db.DataDirectory) = (name, name, arguments.Text("--folder", ""));
                db.Hocon = $"log.segment-bytes = 4MiB, server.insecure = on, transport = {transport}";
                db.StopsHostOnFailure = false;
            })));
        ActorSystem system = host.GetSystem();
        Cluster.Get(system).RegisterOnMemberUp(() => Report("up"));
        var regions = Names.ToDictionary(name => name, name => ClusterSharding.Get(system).Start(
            name,
            id => Props.Create(() => new Entity(id, name)),
            ClusterShardingSettings.Create(system).WithRole(name).WithStateStoreMode(StateStoreMode.DData),
            HashCodeMessageExtractor.Create(6, _ => null)));
        var closed = new TaskCompletionSource();
        ApplicationHost.ReadCommands(command => _ = ObeyAsync(command), closed.SetResult);
        await await Task.WhenAny(closed.Task, system.WhenTerminated);
        return 0;

        async Task ObeyAsync(string command)
        {
            await (command switch
            {
                StopDatabase => HarmonyDb.GetNamed(system, own).StopAsync(),
                Dump => Task.WhenAll(Names.Select(name => DumpEntitiesAsync(regions[name], EntitiesOfEach, name))),
                _ => Task.WhenAll(Names.Select(name => WriteAsync(regions[name], name, seed))),
            });
            Report(command);
        }
    }

    private static async Task WriteAsync(IActorRef region, string database, int seed)
    {
        var random = new Random(seed);
        for (int count = 0; ; count++, await Task.Delay(20))
        {
            (string entity, string name) = ($"{database}{random.Next(EntitiesOfEach)}", $"{database}-{seed}-{count}");
            if (await TryAskAsync(region, entity, name) is long number)
            {
                Report($"ack {entity} {number} {name}");
                Report(database);
            }
        }
    }
}
