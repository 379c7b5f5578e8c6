using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>Where a node listens, and under which address its peers reach it. No name is looked up in DNS.</summary>
public abstract class AddressTests(string transport) : NodeSystems(transport)
{
    private const string Insecure = "harmony.server.insecure = on";

    private static readonly IPAddress[] Elsewhere = [IPAddress.Parse("192.0.2.1")];

    private readonly List<string> _warnings = [];

    [Theory]
    [InlineData("[0:0:0:0:0:0:0:1]:4053", "[::1]:4053")]
    [InlineData("::1:4053", "[::1]:4053")]
    [InlineData("[fd00:0000::00ab]:4053", "[fd00::ab]:4053")]
    [InlineData("[FD00::AB]:4053", "[FD00::AB]:4053")]
    [InlineData("[::ffff:127.0.0.1]:4053", "127.0.0.1:4053")]
    [InlineData("Node-1:04053", "Node-1:4053")]
    public void RaftAddress_InAnySpelling_IsTheOneThatRemotingUses(string given, string expected)
    {
        Assert.Equal(expected, NodeSettings.From(NodeConfig(Insecure, given)).Self.RaftAddress);
        Assert.True(new ClusterMember(default, default, "n1", given, [], false).IsAt(expected.ToLowerInvariant()));
    }

    [Fact]
    public async Task Listen_DiffersFromTheRaftAddress_PeersUseTheRaftAddress()
    {
        int port = FreePort();
        ActorSystem node = Create(NodeConfig($"harmony.peer.listen = \"127.0.0.1:{port}\"", $"localhost:{port}"));
        ActorSystem behindNat = Create(NodeConfig($"harmony.peer.listen = \"127.0.0.1:{FreePort()}\"", "127.0.0.1:1"));

        Assert.Equal($"akka.tcp://harmony@localhost:{port}", RemoteSystem.AddressOf(node).ToString());
        Assert.Equal(1, RemoteSystem.AddressOf(behindNat).Port);
        await AssertReachesAsync(behindNat, node);
    }

    [Fact]
    public void Listen_BeyondLoopbackWithoutTls_IsRejected() => Assert.Contains(
        "harmony.peer.listen 0.0.0.0:4053 is not loopback",
        Assert.Throws<ConfigurationProblemException>(
            () => NodeSettings.From(NodeConfig("harmony.peer.listen = \"0.0.0.0:4053\""))).Message,
        StringComparison.Ordinal);

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task OwnName_ResolvesLateAndFirstToAnotherMachine_IsWaitedFor()
    {
        var answers = new Queue<IPAddress[]>([[], Elsewhere, [.. Elsewhere, IPAddress.Loopback]]);

        ActorSystem node = await CreateAsync("", answers.Dequeue);

        Assert.Equal("db-0.test", RemoteSystem.AddressOf(node).Host);
        Assert.Collection(
            _warnings,
            warning => Assert.Contains("db-0.test does not resolve", warning, StringComparison.Ordinal),
            warning => Assert.Contains("not an address of this machine", warning, StringComparison.Ordinal));
    }

    [Fact]
    public async Task OwnName_NeverResolves_IsAProblemAfterTheTimeout() => Assert.Contains(
        "db-0.test does not resolve",
        (await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => CreateAsync("harmony.resolve-timeout = 1ms", () => []))).Message,
        StringComparison.Ordinal);

    [SkippableFact]
    public async Task OwnName_HasOnlyAnIpv6Address_PeersAreResolvedToIpv6()
    {
        if (!HasIpv6Loopback())
        {
            throw new SkipException("Needs an IPv6 loopback address.");
        }

        ActorSystem node = await CreateAsync("", () => [IPAddress.IPv6Loopback]);

        Config tcp = node.Settings.Config.GetConfig(HarmonyConfig.Tcp);
        Assert.Equal(("::1", true), (tcp.GetString("hostname"), tcp.GetBoolean("dns-use-ipv6")));
        await AssertReachesAsync(
            Create(NodeConfig(raftAddress: $"[::1]:{FreePort()}")),
            Create(NodeConfig(raftAddress: $"[0:0::0:1]:{FreePort()}")));
    }

    [Fact]
    public void ForRemoting_LeavesAddressSerializersAndSocketBuffersAlone()
    {
        Config config = HarmonyConfig.ForRemoting(HarmonyConfig.Parse("harmony.name = n1"));

        Assert.All(
            ["akka.actor.provider", "akka.actor.serializers.json", $"{HarmonyConfig.Tcp}.hostname"],
            path => Assert.False(config.HasPath(path)));
        Assert.All(
            ["send-buffer-size", "receive-buffer-size"],
            size => Assert.Equal(0, config.GetByteSize($"{HarmonyConfig.Tcp}.{size}")));
    }

    private static bool HasIpv6Loopback() => Socket.OSSupportsIPv6 && Record.Exception(() =>
    {
        using var listener = new TcpListener(IPAddress.IPv6Loopback, 0);
        listener.Start();
    }) is null;

    private async Task<ActorSystem> CreateAsync(string more, Func<IPAddress[]> lookUp) =>
        Keep(await NodeActorSystem.CreateAsync(
            NodeConfig($"{Insecure}\n{more}", $"db-0.test:{FreePort()}"),
            _warnings.Add,
            (_, _) => Task.FromResult(lookUp()),
            CancellationToken.None));

    public sealed class OnSockets() : AddressTests("sockets");

    public sealed class OnDotNetty() : AddressTests("dotnetty");
}
