using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Remote.Transport.DotNetty;
using Akka.TestKit;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>The socket transport beside DotNetty, and with DotNetty's settings.</summary>
public sealed class MixedTransportTests() : NodeSystems("sockets")
{
    private const string DotNetty = "harmony.transport = dotnetty";

    [Theory]
    [InlineData("none")]
    [InlineData("pem")]
    [Trait("Speed", "Slow")]
    public async Task MixedCluster_ReplicatesLargeValuesBothWays(string tls)
    {
        string shared = $$"""
            {{TlsSettings(tls)}}
            harmony.limits.request-timeout = 50s
            harmony.cluster.members = [
              { name = sockets, raft-address = "127.0.0.1:{{FreePort()}}" }
              { name = dotnetty, raft-address = "127.0.0.1:{{FreePort()}}" }
            ]
            """;
        ActorSystem[] systems = [Member("sockets"), Member("dotnetty")];
        HarmonyDb[] members = [.. systems.Select(system => HarmonyDb.Get(system))];
        byte[] value = new byte[500_000];

        for (byte i = 0; i < 2; i++)
        {
            new Random(i).NextBytes(value);
            await members[i].PutAsync(new[] { i }, value);
            Assert.Equal(value, (await members[1 - i].GetAsync(new[] { i }))?.Value.ToArray());
        }

        await Task.WhenAll(members.Select(member => member.StopAsync()));

        ActorSystem Member(string name) =>
            Create(NodeConfig($"{shared}\nharmony {{ name = {name}, transport = {name} }}"));
    }

    [SkippableTheory]
    [InlineData("none", "byte-order = big-endian, enforce-ip-family = on, tcp-reuse-addr = on, hostname = localhost")]
    [InlineData("none", "applied-adapters = [trttl], public-hostname = localhost")]
    [InlineData("pkcs12", "")]
    [InlineData("pkcs12", "ssl.require-mutual-authentication = off")]
    [InlineData("pkcs12", "ssl.validate-certificate-hostname = off, hostname = localhost")]
    [InlineData("wrong authority", "")]
    [Trait("Speed", "Slow")]
    public async Task DotNettySettings_MeanTheSame(string tls, string tcp)
    {
        string certificate = tls == "wrong authority" ? TestCertificates.Bad(tls) : TlsSettings(tls);
        string settings = $"{certificate}\n{HarmonyConfig.Tcp} {{ {tcp} }}";
        ActorSystem sockets = Create(NodeConfig(settings));
        ActorSystem dotNetty = Create(NodeConfig($"{settings}\n{DotNetty}"));

        Assert.Equal(RemoteSystem.AddressOf(dotNetty).WithPort(1), RemoteSystem.AddressOf(sockets).WithPort(1));
        await AssertReachesAsync(sockets, dotNetty);
        await AssertReachesAsync(dotNetty, sockets);
    }

    [Theory]
    [InlineData("", -2)]
    [InlineData(DotNetty, 2)]
    public async Task Pkcs12File_ItsExpiryIsReported(string transport, int daysLeft)
    {
        var reported = new List<double>();
        using var listener = new MeterListener();
        listener.InstrumentPublished = (instrument, self) =>
        {
            if (instrument.Name == "harmonydb.peer.certificate.remaining")
            {
                self.EnableMeasurementEvents(instrument);
            }
        };
        listener.SetMeasurementEventCallback<double>(
            (_, seconds, _, _) => reported.Add(Math.Round(seconds / TimeSpan.SecondsPerDay)));
        listener.Start();

        Create(NodeConfig($"{TestCertificates.EndingIn(daysLeft)}\n{transport}"));

        await AwaitAssertAsync(() =>
        {
            listener.RecordObservableInstruments();
            Assert.Contains(daysLeft, reported);
        });
    }

    [Theory]
    [InlineData("")]
    [InlineData(DotNetty)]
    [Trait("Speed", "Slow")]
    public async Task SuppressValidation_LeavesTheHostNameCheckOn(string transport)
    {
        string settings = $"{TestCertificates.Bad("wrong name")}\n{transport}";
        ActorSystem node = Create(NodeConfig(settings));
        TestProbe letters = Events<DeadLetter>(node);

        node.ActorSelection(RemoteSystem.PathOf(Create(NodeConfig(settings)), "/user/any")).Tell("secret");

        await letters.FishForMessageAsync<DeadLetter>(letter => letter.Message is "secret");
    }

    [Theory]
    [InlineData("ssl.certificate.use-thumbprint-over-file", "on")]
    [InlineData("ssl.certificate.common-name", "n1")]
    [InlineData("ssl.certificate.flags", "[machine-key-set]")]
    [InlineData("ssl.certificate.path", "\".\"")]
    [InlineData("ssl.future-check", "{ mode = strict }")]
    [InlineData("enable-backwards-compatibility", "on")]
    [InlineData("transport-protocol", "udp")]
    [InlineData("transport-class", "Other")]
    public void SettingThatNeedsDotNetty_IsRejected(string key, string value)
    {
        Config supported = NodeConfig($"{HarmonyConfig.Tcp}.ssl.certificate.path = n1.pfx");
        Config config = HarmonyConfig.Parse($"{HarmonyConfig.Tcp}.{key} = {value}").WithFallback(supported);

        Assert.Equal((true, false), (ChoosesSockets(supported), ChoosesSockets(config)));
        var rejected = Assert.Throws<ConfigurationProblemException>(() => Create(config));
        Assert.Contains(key, rejected.Message, StringComparison.Ordinal);

        static bool ChoosesSockets(Config config) => TransportSettings.ChoosesSockets(
            new SettingsReader(HarmonyConfig.Parse("harmony.transport = auto").WithFallback(config)));
    }

    [SkippableFact]
    public void SslSetupInCode_IsRejected()
    {
        var setup = BootstrapSetup.Create().WithConfig(HarmonyConfig.ForActorSystem(NodeConfig(TlsSettings("pkcs12"))))
            .And(DotNettySslSetup.FromSource(
                Akka.IO.TlsCertificateSource.FromCallback(() => null!), false, true, true, (_, _, _, _, _) => false));

        Exception rejected = Assert.ThrowsAny<Exception>(() => Keep(ActorSystem.Create("harmony", setup)));

        Assert.Contains("cannot honour a DotNettySslSetup", rejected.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("n1")]
    [InlineData("")]
    public void SystemMadeWithoutForRemoting_RejectsTheSetting_WithOrWithoutData(string name)
    {
        Config config = NodeConfig($"harmony.name = \"{name}\"").WithFallback(RemoteSystem.Config());
        ActorSystem system = Keep(ActorSystem.Create("harmony", config));

        var rejected = Assert.Throws<ConfigurationProblemException>(() => HarmonyDb.Connect(system));

        Assert.Contains("harmony.transport = sockets would be ignored", rejected.Message, StringComparison.Ordinal);
    }
}
