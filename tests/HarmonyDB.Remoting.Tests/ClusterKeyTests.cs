using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.TestKit;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary><c>harmony.peer.cluster-key</c>: who is a peer, and how the key changes in a running cluster.</summary>
public sealed class ClusterKeyTests() : NodeSystems("auto")
{
    private const string Old = "mJ3v0pX8yq7bT1LwZ9cRk4sHn6dEa2UfGiO5xYtVB+Q=";
    private const string New = "8Rw2/fKc5NzYh0uLq1VdXa7mB4oJt9GeSi3PvC6kyHs=";

    [Theory]
    [InlineData("", $"none,{New}", $"{New},none", New)]
    [InlineData(Old, $"{Old},{New}", $"{New}, {Old}", New)]
    [Trait("Speed", "Slow")]
    public async Task Rollout_EachStepTalksToTheNext_OnEitherTransport(params string[] steps)
    {
        ActorSystem[] sockets = [.. steps.Select(keys => Node(keys, "sockets"))];
        ActorSystem[] dotNetty = [.. steps.Select(keys => Node(keys, "dotnetty"))];

        (ActorSystem, ActorSystem)[] pairs =
            [.. sockets.Zip(dotNetty), .. sockets.Zip(dotNetty[1..]), .. dotNetty.Zip(sockets[1..])];
        await Task.WhenAll(pairs.SelectMany(
            pair => new[] { AssertReachesAsync(pair.Item1, pair.Item2), AssertReachesAsync(pair.Item2, pair.Item1) }));

        Assert.All([.. sockets, .. dotNetty], node => Assert.Equal("akka.tcp", RemoteSystem.AddressOf(node).Protocol));
        Assert.Equal(
            RemotingDefaults.TlsTransport, new SettingsReader(dotNetty[^1].Settings.Config).TransportClass);
    }

    [Theory]
    [InlineData("sockets", Old, "its key is not in this node's harmony.peer.cluster-key")]
    [InlineData("dotnetty", Old, "its key is not in this node's harmony.peer.cluster-key")]
    [InlineData("sockets", "", "handshake")]
    [InlineData("dotnetty", "", "")]
    [Trait("Speed", "Slow")]
    public async Task Stranger_IsRejectedInBothDirections_AndTheNodeGoesOn(string transport, string key, string reason)
    {
        // A stranger that accepts this node's key too leaves the decision to the node.
        ActorSystem node = Node(New, transport);
        ActorSystem stranger = Node(key is "" ? $"none,{Old}" : $"{key},{New}", "sockets");
        TestProbe errors = Events<Error>(node);

        await AssertLostAsync(stranger, node);
        await errors.FishForMessageAsync<Error>(error => $"{error.Message}".Contains(reason, StringComparison.Ordinal));
        await AssertLostAsync(node, stranger);

        await AssertReachesAsync(node, Node(New, transport));
        Assert.Null(CoordinatedShutdown.Get(node).ShutdownReason);
        await ExpectNoMsgAsync(TimeSpan.Zero);
    }

    [Theory]
    [InlineData("sockets", New)]
    [InlineData("dotnetty", New)]
    [InlineData("sockets", $"{New},none")]
    public async Task NodeWithAKeyFirst_BeginsWithTls(string transport, string keys)
    {
        using var peer = new TcpListener(IPAddress.Loopback, 0);
        peer.Start();

        Node(keys, transport).ActorSelection($"akka.tcp://harmony@{peer.LocalEndpoint}/user/any").Tell("secret");

        using TcpClient connection = await peer.AcceptTcpClientAsync();
        byte[] first = new byte[2];
        await connection.GetStream().ReadExactlyAsync(first);
        Assert.Equal([0x16, 0x03], first);
    }

    // Nodes of different releases must derive the same pair. The digest is from Python's HMAC and OpenSSL.
    [Fact]
    public void KeyPair_IsTheDocumentedOne_AndNoOtherCertificatePasses()
    {
        var trust = ClusterKeyTrust.For(Sys, ClusterKey.From(new SettingsReader(Settings(Old, "auto")))!);
        using var other = System.Security.Cryptography.X509Certificates.X509Certificate2.CreateFromPem(
            TestCertificate.Root("HarmonyDB cluster key").Pem);

        Assert.Equal(
            "6b21844a5114923f853326c01f0824482974540fa8d0e6ebf000f429684f9cef",
            Convert.ToHexStringLower(SHA256.HashData(trust.Certificate.TargetCertificate.GetPublicKey())));
        Assert.Null(trust.FindProblem(trust.Certificate.TargetCertificate, [], null));
        Assert.NotNull(trust.FindProblem(other, [trust.Certificate.TargetCertificate], null));
    }

    [Theory]
    [InlineData("correct horse battery staple", "", "weak or malformed key at position 1")]
    [InlineData("Y29ycmVjdCBob3JzZSBiYXR0ZXJ5IHN0YXBsZSAxMjM=", "", "weak or malformed")]
    [InlineData("//////////////////////////////////////////8=", "", "weak or malformed")]
    [InlineData("mJ3v0pX8yq7bT1LwZ9cRkw==", "", "weak or malformed")]
    [InlineData($"{Old},", "", "at position 2")]
    [InlineData("none, none", "", "has no key")]
    [InlineData($"{Old},{Old},{Old},{Old},{Old}", "", "it may have 4")]
    [InlineData(Old, "akka.remote.dot-netty.tcp.ssl.certificate.path = n1.pfx", "Remove one of the two")]
    [InlineData(Old, "akka.cluster.seed-nodes = [\"akka.ssl.tcp://a@localhost:1\"]", "with akka.tcp://")]
    public void Key_ThatCannotBeUsed_IsRefused_AndNotQuoted(string keys, string more, string problem)
    {
        Config config = HarmonyConfig.Parse(more).WithFallback(Settings(keys, "auto"));

        var refused = Assert.Throws<ConfigurationProblemException>(() => HarmonyConfig.ForRemoting(config));

        Assert.Contains(problem, refused.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(keys[..8], refused.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData(Old)]
    public void Key_ThatRemotingHasNotGot_FailsTheStart(string inUse)
    {
        Config made = HarmonyConfig.ForActorSystem(NodeConfig(inUse is "" ? "" : Key(inUse)));
        ActorSystem system = Keep(ActorSystem.Create("harmony", made));
        system.Settings.InjectTopLevelFallback(
            HarmonyConfig.Parse($"harmony.databases.b {{ temporary = on, peer.cluster-key = \"{New}\" }}"));

        var refused = Assert.Throws<ConfigurationProblemException>(() => HarmonyDb.Connect(system, "b"));

        Assert.Contains("cluster-key (ClusterKey) would be ignored", refused.Message, StringComparison.Ordinal);
    }

    private static string Key(string keys) => $"harmony.peer.cluster-key = \"{keys}\"";

    private Config Settings(string keys, string transport) =>
        NodeConfig($"{Key(keys)}\nharmony.transport = {transport}");

    private ActorSystem Node(string keys, string transport) => Create(Settings(keys, transport));

    // The message goes to the test actor, if it arrives.
    private async Task AssertLostAsync(ActorSystem from, ActorSystem to)
    {
        TestProbe letters = Events<DeadLetter>(from);
        IActorRef inbox = to.ActorOf(Props.Create(() => new Forwarder(TestActor, null)));
        from.ActorSelection(RemoteSystem.PathOf(to, inbox.Path.ToStringWithoutAddress())).Tell("secret");
        await letters.FishForMessageAsync<DeadLetter>(letter => letter.Message is "secret");
    }
}
