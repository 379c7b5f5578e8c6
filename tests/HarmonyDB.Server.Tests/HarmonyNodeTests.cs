using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>What a node says that cannot start, and what it leaves when it does not stop.</summary>
public sealed class HarmonyNodeTests
{
    [Fact]
    public async Task Start_PortOfTheRaftAddressInUse_IsNoFaultOfTheConfiguration()
    {
        using var other = new TcpListener(IPAddress.Loopback, 0);
        other.Start();
        var address = other.LocalEndpoint.ToString()!;
        var refused = await Assert.ThrowsAsync<ListenException>(() => HarmonyNode.StartAsync(Settings(address)));
        Assert.Contains($"{address}: another program has the port", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task NewNode_ReportsItsQuotaAHashThatIsNotZeroAndPeerUrlsAsGiven()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("harmony-node-");
        int[] ports = [.. FreePorts.Take(3)];
        string learner = $"127.0.0.1:{ports[2]}";
        Config config = HarmonyConfig.Parse($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(Path.Combine(directory.FullName, "data"))}}
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{ports[0]}}" }]
              server.client-urls = ["http://127.0.0.1:{{ports[1]}}"]
              store.quota-bytes = 3GiB
              limits.request-timeout = 30s
            }
            """);
        await using (HarmonyNode node = await HarmonyNode.StartAsync(config))
        {
            using var client = Connect(node);
            Assert.NotEqual(0u, (await client.HashAsync(node.ClientEndpoint)).Hash);
            Assert.Equal(3L << 30, (await client.StatusAsync(node.ClientEndpoint)).DbSizeQuota);

            var added = await client.MemberAddAsync(new() { PeerURLs = { $"https://{learner}" }, IsLearner = true });
            Assert.Equal([$"https://{learner}"], added.Member.PeerURLs);
            await client.MemberUpdateAsync(new() { ID = added.Member.ID, PeerURLs = { $"http://{learner}" } });
        }

        await using (HarmonyNode node = await HarmonyNode.StartAsync(config))
        {
            using var client = Connect(node);
            var list = await client.MemberListAsync(new() { Linearizable = true });
            Assert.Equal([$"tcp://127.0.0.1:{ports[0]}", $"http://{learner}"], list.Members.Select(m => m.PeerURLs[0]));
        }

        directory.Delete(recursive: true);

        static Client.EtcdClient Connect(HarmonyNode node) => new(new Client.EtcdClientOptions
        {
            Endpoints = [node.ClientEndpoint.ToString()],
            RequestTimeout = TimeSpan.FromMinutes(1),
            ConnectTimeout = TimeSpan.FromMinutes(1),
        });
    }

    [Fact]
    public async Task Start_AnotherNodeListensAtTheRaftAddress_IsRefused()
    {
        var address = $"127.0.0.1:{FreePorts.Take(1)[0]}";
        var other = HarmonyConfig.CreateActorSystem(Settings(address));
        var refused = await Assert.ThrowsAsync<ListenException>(() => HarmonyNode.StartAsync(Settings(address)));
        Assert.Contains($"{address}: another program has the port", refused.Message, StringComparison.Ordinal);
        await other.Terminate();
    }

    [Fact]
    public async Task Start_WrongAkkaSetting_IsNotToldAsAProblemOfAPort()
    {
        var config = ConfigurationFactory.ParseString("akka.loglevel = LOUD")
            .WithFallback(Settings($"127.0.0.1:{FreePorts.Take(1)[0]}"));
        var refused = await Assert.ThrowsAsync<ConfigurationProblemException>(() => HarmonyNode.StartAsync(config));
        Assert.Contains("LOUD", refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("port", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Start_CertificateThatIsNotThere_IsToldBeforeAnythingIsMade()
    {
        var config = ConfigurationFactory.ParseString("""
            harmony {
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:1", client-urls = ["https://127.0.0.1:1"] }]
              server.tls { cert-file = "missing.pem", key-file = "missing.key" }
            }
            """).WithFallback(Settings("127.0.0.1:1"));
        var refused = await Assert.ThrowsAsync<ConfigurationProblemException>(() => HarmonyNode.StartAsync(config));
        Assert.StartsWith(
            "harmony.server.tls.cert-file 'missing.pem' cannot be read", refused.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists("never-made"));
    }

    [Fact(Timeout = 60_000)]
    [Trait("Speed", "Slow")]
    public async Task Stop_DatabaseDoesNotStopInTime_SystemEndsOnceItCan()
    {
        var folder = Directory.CreateTempSubdirectory("harmony-node-");
        string data = HoconPath.Quote(Path.Combine(folder.FullName, "data"));
        var config = ConfigurationFactory.ParseString($"harmony {{ data-dir = {data}, log.segment-bytes = 4MiB }}")
            .WithFallback(Settings($"127.0.0.1:{FreePorts.Take(1)[0]}"))
            .WithFallback("harmony.store.quota-bytes = 1");
        using var stall = new StallingLoggerProvider("QuotaExceeded");
        var system = ActorSystem.Create("harmony", HarmonyConfig.ForActorSystem(config));
        var database = HarmonyDb.Get(system, stall);
        var node = new HarmonyNode(
            system, database, await HarmonyServer.StartAsync(database, new HarmonyServerOptions { Port = 0 }));
        await stall.HasBegun;
        await Assert.ThrowsAsync<TimeoutException>(node.StopAsync);

        stall.End();
        await system.WhenTerminated;
        folder.Delete(recursive: true);
    }

    private static Config Settings(string raftAddress) => ConfigurationFactory.ParseString($$"""
        harmony {
          name = n1
          data-dir = "never-made"
          cluster.members = [{ name = n1, raft-address = "{{raftAddress}}", client-urls = ["http://127.0.0.1:1"] }]
        }
        akka.stdout-loglevel = OFF
        """);
}
