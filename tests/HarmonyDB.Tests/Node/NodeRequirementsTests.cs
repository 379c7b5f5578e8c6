using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit.Xunit2;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Node;
using HarmonyDB.Telemetry;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.Node;

/// <summary>Nodes in an ActorSystem that an application made for itself.</summary>
public sealed class NodeRequirementsTests : TestKit
{
    private const string TwoMembers =
        "cluster.members = [{ name = n1, raft-address = \"127.0.0.1:1\" }, { name = n2, "
        + "raft-address = \"127.0.0.1:2\" }]";
    private readonly TemporaryFolder _folder = new();

    public NodeRequirementsTests()
        : base(
            ConfigurationFactory.ParseString(
                "akka { actor.provider = remote, remote.dot-netty.tcp { hostname = \"127.0.0.1\", port = 0, "
                + "maximum-frame-size = 17MiB } }"),
            "harmony")
    {
    }

    [Fact]
    public async Task A11_Serializer_IsStillThere_WhenAnotherExtensionHasBroughtItsDefaults()
    {
        Configure("cluster.members = [{ name = n1, raft-address = \"127.0.0.1:1\" }]");
        var database = HarmonyDb.Get(Sys);

        Sys.Settings.InjectTopLevelFallback(ConfigurationFactory.ParseString("another.extension = on"));

        Assert.All(
            PeerSerializer.Types, type => Assert.IsType<PeerSerializer>(Sys.Serialization.FindSerializerForType(type)));
        await database.StopAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Speed", "Slow")]
    public async Task A7_ActorSystemIsDowned_NodeStopsInGoodOrder_AndSaysThatItFailed(bool hadJoined)
    {
        Configure("cluster.members = [{ name = n1, raft-address = \"127.0.0.1:1\" }]");
        var database = HarmonyDb.Get(Sys);

        await CoordinatedShutdown.Get(Sys).Run(hadJoined
            ? CoordinatedShutdown.ClusterDowningReason.Instance
            : CoordinatedShutdown.ClusterJoinUnsuccessfulReason.Instance);

        NodeStopReason reason = await database.Completion;
        Assert.True(reason.Failed);
        Assert.StartsWith("Akka.Cluster has terminated", reason.Reason, StringComparison.Ordinal);
    }

    [Fact]
    public void Get_RemotingIsNotAtTheRaftAddress_Throws()
    {
        Configure(TwoMembers);
        ConfigurationProblemException exception =
            Assert.Throws<ConfigurationProblemException>(() => HarmonyDb.Get(Sys));
        Assert.Contains(
            "is 127.0.0.1:1, but its Akka.Remote is at 127.0.0.1:", exception.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("akka.remote.dot-netty.tcp.maximum-frame-size = 17MiB")]
    public void Get_OthersButNoRemoting_Throws(string akka)
    {
        using var system = ActorSystem.Create(
            "harmony", Settings(TwoMembers).WithFallback(ConfigurationFactory.ParseString(akka)));
        ConfigurationProblemException exception = Assert.Throws<ConfigurationProblemException>(
            () => HarmonyDb.Get(system));
        Assert.StartsWith("This ActorSystem has no remoting", exception.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("enable-ssl = off", false)]
    [InlineData("enable-ssl = on", true)]
    [InlineData("enable-ssl = on, ssl.require-mutual-authentication = off", false)]
    [Trait("Speed", "Slow")]
    public void A8_AuthoritiesOfPeers_CountWhereTheyMakePeers(string tcp, bool count)
    {
        int authorities = PeerProtections.CountAuthorities(
            new SettingsReader(ConfigurationFactory.ParseString($"akka.remote.dot-netty.tcp {{ {tcp} }}")), null);
        using var trusted = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        Assert.Equal(count ? trusted.Certificates.Count : 0, authorities);
    }

    [Theory]
    [InlineData(TwoMembers, "on", true)]
    [InlineData(TwoMembers, "off", false)]
    [InlineData("cluster.members = [{ name = n1, raft-address = \"127.0.0.1:1\" }]", "on", false)]
    public void A5_PassiveConnections_AreWarnedOfWhereThereArePeers(string cluster, string passive, bool isWarned)
    {
        Config config = Settings(cluster)
            .WithFallback(ConfigurationFactory.ParseString($"akka.remote.use-passive-connections = {passive}"));
        var logger = new RecordingLogger();

        NodeRequirements.Warn(config, NodeSettings.From(config), new NodeLog(logger));

        Assert.Equal(
            isWarned,
            logger.Lines.Any(line => line.StartsWith("Warning PassiveConnections", StringComparison.Ordinal)));
    }

    protected override void AfterAll()
    {
        base.AfterAll();
        _folder.Dispose();
    }

    private void Configure(string cluster) => Sys.Settings.InjectTopLevelFallback(Settings(cluster));

    private Config Settings(string cluster) => ConfigurationFactory.ParseString($$"""
        harmony {
          name = n1
          data-dir = {{HoconPath.Quote(_folder.File("data"))}}
          log.segment-bytes = 4MiB
          {{cluster}}
        }
        """);
}
