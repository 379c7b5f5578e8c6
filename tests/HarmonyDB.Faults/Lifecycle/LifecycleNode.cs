using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using static HarmonyDB.Faults.Journal.JournalNode;

namespace HarmonyDB.Faults.Lifecycle;

/// <summary>
/// A process of the run <c>lifecycle</c>: an application with the database's default membership settings, sharded
/// persistent actors and writers. It reports what it sees, and obeys the commands on its input.
/// </summary>
internal sealed class LifecycleNode(IServiceProvider services)
{
    public const string Verb = "lifecycle-node";

    private const int EntityCount = 40;
    private const int WriterCount = 4;
    private static readonly TimeSpan ProbeInterval = TimeSpan.FromMilliseconds(200);

    private readonly ActorSystem _system = services.GetRequiredService<ActorSystem>();
    private readonly IHarmonyDb _database = services.GetRequiredService<IHarmonyDb>();

    private IActorRef Region => ClusterSharding.Get(_system).ShardRegion("entities");

    /// <summary>Runs a node until it is stopped, downed, or its input closes.</summary>
    /// <param name="address">Its <c>host:port</c>.</param>
    /// <param name="directory">Its data directory.</param>
    /// <param name="transport">The value of <c>harmony.transport</c>.</param>
    /// <param name="seed">Different for each start of a node.</param>
    public static async Task<int> RunAsync(string address, string directory, string transport, int seed)
    {
        using IHost host = await ApplicationHost.StartAsync("faults", JournalNode.Settings, Configure, Log);
        new LifecycleNode(host.Services).Start(seed);
        await host.WaitForShutdownAsync();
        return Environment.ExitCode;

        AkkaConfigurationBuilder Configure(AkkaConfigurationBuilder akka) => akka
            .WithJournalNode(address, new() { Roles = ["harmony"] }, directory, transport)
            .WithShardRegion<Entity>(
                "entities",
                id => Props.Create(() => new Entity(id)),
                HashCodeMessageExtractor.Create(10, _ => null),
                new ShardOptions { StateStoreMode = StateStoreMode.Persistence });

        static void Log(ILoggingBuilder logging) => logging
            .AddSimpleConsole(log => (log.SingleLine, log.TimestampFormat) = (true, "[HH:mm:ss.fff] "))
            .AddFilter("Microsoft", LogLevel.None);
    }

    private void Start(int seed)
    {
        Cluster.Get(_system).RegisterOnMemberUp(() => Report("up"));
        _ = ProbeHealthAsync();
        _ = ProbeServiceAsync();
        for (int writer = 0; writer < WriterCount; writer++)
        {
            _ = WriteAsync(seed, writer);
        }

        ApplicationHost.ReadCommands(Obey, ended: () => Environment.Exit(0));
    }

    private void Obey(string command)
    {
        switch (command.Split(' ', 2))
        {
            case ["join", string address]:
                Cluster.Get(_system).Join(Address.Parse($"akka.tcp://faults@{address}"));
                break;
            case ["stop"]:
                services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
                break;
            case ["backup", string file]:
                _ = BackUpAsync(file);
                break;
            case [Dump]:
                _ = DumpAsync();
                break;
        }
    }

    private async Task ProbeHealthAsync()
    {
        var checks = services.GetRequiredService<HealthCheckService>();
        for (string? last = null; ; await Task.Delay(ProbeInterval))
        {
            HealthReport report = await checks.CheckHealthAsync(check => check.Name == "akka.harmonydb");
            HealthReportEntry entry = report.Entries["akka.harmonydb"];
            string health = $"health {entry.Status} {entry.Description?.ReplaceLineEndings(" ")}";
            if (health != last)
            {
                Report(health);
                last = health;
            }
        }
    }

    // A database is serving if it completes a linearizable read, whatever its health check says.
    private async Task ProbeServiceAsync()
    {
        for (ulong last = 0; ; await Task.Delay(ProbeInterval))
        {
            if (await TryReadAsync() is { } cluster && cluster != last)
            {
                Report($"serves {cluster:x16}");
                last = cluster;
            }
        }
    }

    private async Task<ulong?> TryReadAsync()
    {
        try
        {
            return (await _database.RangeAsync(new RangeRequest("any"u8.ToArray()))).Header.ClusterId;
        }
        catch (HarmonyException)
        {
            return null;
        }
    }

    // No command is sent twice, so an event that is stored twice is the journal's fault.
    private async Task WriteAsync(int seed, int writer)
    {
        var random = new Random(unchecked((seed * WriterCount) + writer));
        for (int count = 0; ; count++, await Task.Delay(50))
        {
            string entity = $"e{random.Next(EntityCount)}";
            string name = $"{seed}-{writer}-{count}";
            if (await TryAskAsync(Region, entity, name) is long sequenceNr)
            {
                Report($"ack {entity} {sequenceNr} {name}");
            }
        }
    }

    // After a linearizable read, this node's state has every write that was acknowledged before it.
    private async Task BackUpAsync(string file)
    {
        while (await TryReadAsync() is null)
        {
            await Task.Delay(ProbeInterval);
        }

        await using (FileStream output = File.Create(file))
        {
            await foreach (SnapshotPart part in _database.SnapshotAsync())
            {
                await output.WriteAsync(part.Data);
            }
        }

        Report("saved");
    }

    private async Task DumpAsync()
    {
        await DumpEntitiesAsync(Region, EntityCount);
        Report("dumped");
    }
}
