using System.Collections.Concurrent;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Benchmarks.Reads;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Connected;

/// <summary>A process that reads in one way. It runs the load that each line of its input names.</summary>
internal static class ReaderNode
{
    public const string Verb = "reader-node";

    /// <summary>Starts the process, and opens its database.</summary>
    /// <param name="way">string, mirror, local, client, dataless, embedded or postgres.</param>
    /// <param name="target">A connection string, this node's and the members' addresses, or a directory.</param>
    /// <param name="hocon">The settings of a node.</param>
    /// <param name="wrapper">The command prefix.</param>
    /// <param name="token">Cancels the waits for its responses.</param>
    public static LineProcess Start(
        string way, string target, string hocon, IReadOnlyList<string> wrapper, CancellationToken token) => new(
        wrapper, token, typeof(ReaderNode).Assembly.Location, Verb, "--member", way, "--of", target, "--hocon", hocon);

    public static async Task<int> RunAsync(Arguments arguments)
    {
        string target = arguments.Options["--of"];
        string way = arguments.Options["--member"];
        ReadLoad? ours = way == "postgres" ? null : new HarmonyReads(
            await OpenAsync(way, target, arguments.Options["--hocon"]),
            way == "local" ? ReadConsistency.Local : ReadConsistency.Linearizable,
            isMirrored: way is "mirror" or "local");

        // One caller is slower with the many connections that an earlier load has left in a pool.
        var pools = new ConcurrentDictionary<string, ReadLoad>();
        while (await LineProcess.ReadCommandAsync() is { } line)
        {
            ReadLoad load = ours ?? pools.GetOrAdd(
                string.Join(' ', line.Split(' ').Take(2)), _ => new PostgresReads(target, "Maximum Pool Size=32"));
            Console.WriteLine($"@{string.Join(' ', await load.RunAsync(line))}");
        }

        return 0;
    }

    /// <summary>Opens a database for the rest of the process's life.</summary>
    public static async Task<IHarmonyDb> OpenAsync(string way, string target, string hocon)
    {
        if (way == "client")
        {
            return new HarmonyDbClient(EtcdClientOptions.Parse(target));
        }

        IHost host = await ApplicationHost.StartAsync(
            "harmony",
            "akka { loglevel = ERROR, stdout-loglevel = ERROR }",
            akka => way switch
            {
                "string" or "mirror" or "local" => akka.WithHarmonyDb(db => db.RequireConnectionString(target)),
                "embedded" => akka.WithHarmonyDb(db => db.DataDirectory = target),
                _ => WithoutData(akka, target.Split(','), hocon),
            });
        return HarmonyDb.Connect(host.GetSystem());
    }

    private static AkkaConfigurationBuilder WithoutData(AkkaConfigurationBuilder akka, string[] addresses, string hocon)
    {
        var own = new Uri($"tcp://{addresses[0]}");
        return akka.WithRemoting(own.Host, own.Port).WithHarmonyDb(db =>
        {
            db.Hocon = $"server.insecure = on\n{hocon}";
            db.Members = [.. addresses[1..]];
        });
    }
}
