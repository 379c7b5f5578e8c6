using Akka.Actor;
using Akka.Configuration;
using Google.Protobuf;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>What a node's server has to log is in the node's log: its clients are directed to look there.</summary>
public sealed class NodeLoggingTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-logging-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact(Timeout = 60_000)]
    public async Task Fault_OfANodesServer_IsInTheNodesLog()
    {
        var config = ConfigurationFactory.ParseString($$"""
            harmony {
              name = logged
              data-dir = {{HoconPath.Quote(Path.Combine(_folder, "data"))}}
              cluster.members = [
                {
                  name = logged
                  raft-address = "127.0.0.1:{{FreePorts.Take(1)[0]}}"
                  client-urls = ["http://127.0.0.1:2379"]
                }
              ]
              log.segment-bytes = 4MiB
            }
            akka { loglevel = OFF, stdout-loglevel = OFF }
            """);
        using var log = new RecordingLogger();
        using var system = ActorSystem.Create("harmony", HarmonyConfig.ForActorSystem(config));
        var node = HarmonyDb.Get(system, log);
        Assert.Same(log, node.LoggerFactory);

        var options = HarmonyServerOptions.From(node) with { Port = 0 };
        var database = new FakeDatabase { Failure = new InvalidOperationException("a defect") };
        await using (var server = await HarmonyServer.StartAsync(database, options))
        {
            using var client = new EtcdClient(new EtcdClientOptions
            {
                Endpoints = [server.Endpoint.ToString()],
                RequestTimeout = TimeSpan.FromSeconds(30),
                ConnectTimeout = TimeSpan.FromSeconds(30),
            });
            var failed = await Assert.ThrowsAsync<EtcdException>(
                () => client.RangeAsync(new RangeRequest { Key = ByteString.CopyFromUtf8("a") }));
            Assert.Contains("the node's log has the details", failed.Message, StringComparison.Ordinal);
        }

        Assert.Single(log.Lines, line => line.Contains("a defect", StringComparison.Ordinal));
        await node.StopAsync();
    }
}
