using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.TestKit;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>
/// <c>harmony.peer.tls</c>: which nodes are accepted as peers, and that no failed handshake stops a node.
/// </summary>
public abstract class PeerTlsTests(string transport) : NodeSystems(transport)
{
    private const string AllowedNames = "allowed-names = [n1, \"*.db.test\"]";

    private static readonly TestCertificate Root = TestCertificate.Root("root");
    private static readonly TestCertificate Ours = Root.IssueCa("ours");

    [Fact]
    public async Task Peers_OfAnIntermediateCa_ReachEachOther()
    {
        ActorSystem first = Create(Tls(Ours.Issue("n1"), Ours.Pem, AllowedNames));
        ActorSystem second = Create(Tls(Ours.Issue("x", hosts: ["127.0.0.1", "n2.db.test"]), Root.Pem, AllowedNames));

        Assert.Equal("akka.ssl.tcp", RemoteSystem.AddressOf(first).Protocol);
        await AssertReachesAsync(first, second);
        await AssertReachesAsync(second, first);
    }

    [Theory]
    [InlineData("sibling CA", "does not come from a trusted CA")]
    [InlineData("forged", "is not valid (NotSignatureValid")]
    [InlineData("name", "none of the names")]
    [Trait("Speed", "Slow")]
    public async Task Stranger_IsRejectedInBothDirections_AndTheNodeGoesOn(string fault, string reason)
    {
        TestCertificate shown = fault switch
        {
            "sibling CA" => Root.IssueCa("theirs").Issue("n1"),
            "forged" => Root.IssueCa("ours").Issue("n1"),
            _ => Ours.Issue("n2", hosts: ["127.0.0.1", "a.b.db.test"]),
        };
        ActorSystem node = Create(Tls(Ours.Issue("n1"), Ours.Pem, AllowedNames));
        ActorSystem stranger = Create(Tls(shown, Ours.Pem));
        TestProbe errors = Events<Error>(node);

        Send(stranger, node);
        await ExpectErrorAsync(errors, "The peer at ", reason);
        Send(node, stranger);
        await ExpectErrorAsync(errors, "The peer at ssl.tcp://", reason);

        await AssertReachesAsync(node, Create(Tls(Ours.Issue("n1"), Ours.Pem)));
        Assert.Null(CoordinatedShutdown.Get(node).ShutdownReason);
        await ExpectNoMsgAsync(TimeSpan.Zero);
    }

    [Fact]
    public async Task Peer_WithACertificateForAnotherHost_IsSentNothing()
    {
        ActorSystem node = Create(Tls(Ours.Issue("n1"), Ours.Pem));
        ActorSystem other = Create(Tls(Ours.Issue("n2", hosts: ["other.test"]), Ours.Pem));
        TestProbe errors = Events<Error>(node);

        TestProbe letters = Events<DeadLetter>(node);
        Send(node, other);

        await ExpectErrorAsync(errors, "The peer at ", "is not for the host 127.0.0.1");
        await letters.FishForMessageAsync<DeadLetter>(letter => letter.Message is "secret");
    }

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Speed", "Slow")]
    public async Task Peer_DiesDuringTheHandshake_TheNodeGoesOn(bool usesPem)
    {
        ActorSystem node = Create(
            usesPem ? Tls(Ours.Issue("n1"), Ours.Pem) : NodeConfig(TestCertificates.For("127.0.0.1")));
        using var dying = new TcpListener(IPAddress.Loopback, 0);
        dying.Start();
        TestProbe errors = Events<Error>(node);

        node.ActorSelection($"akka.ssl.tcp://harmony@{dying.LocalEndpoint}/user/any").Tell("lost", ActorRefs.NoSender);
        (await dying.AcceptSocketAsync()).Dispose();

        await ExpectErrorAsync(errors, "TLS handshake failed", "");
        await AssertReachesAsync(
            node, Create(usesPem ? Tls(Ours.Issue("n2"), Ours.Pem) : NodeConfig(TestCertificates.For("127.0.0.1"))));
        Assert.Null(CoordinatedShutdown.Get(node).ShutdownReason);
    }

    [Theory]
    [InlineData("key-file = \"\"", "", "needs all of cert-file, key-file and trusted-ca-file")]
    [InlineData("allowed-names = \"n1,n2\"", "", "give a list of names")]
    [InlineData("trusted-ca-file = missing.pem", "", "harmony.peer.tls.trusted-ca-file 'missing.pem' cannot be read")]
    [InlineData("", "enable-ssl = off", "would be ignored")]
    [InlineData("", "transport-class = Other", "would be ignored")]
    [InlineData("", "ssl.certificate.path = n1.pfx", "remove one of them")]
    public async Task Settings_ThatCannotTakeEffect_AreRejected(string tls, string tcp, string problem)
    {
        Config config = HarmonyConfig.Parse($"akka.remote.dot-netty.tcp {{ {tcp} }}")
            .WithFallback(Tls(Ours.Issue("n1"), Ours.Pem, tls));

        ConfigurationProblemException rejected = await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => NodeActorSystem.CreateAsync(config, Assert.Fail));

        Assert.Contains(problem, rejected.Message, StringComparison.Ordinal);
    }

    private static async Task ExpectErrorAsync(TestProbe errors, string start, string reason) =>
        await errors.FishForMessageAsync<Error>(error => error.Message.ToString() is { } text
            && text.StartsWith(start, StringComparison.Ordinal) && text.Contains(reason, StringComparison.Ordinal));

    // The message goes to the test actor, if it arrives.
    private void Send(ActorSystem from, ActorSystem to)
    {
        IActorRef inbox = to.ActorOf(Props.Create(() => new Forwarder(TestActor, null)));
        from.ActorSelection(RemoteSystem.PathOf(to, inbox.Path.ToStringWithoutAddress()))
            .Tell("secret", ActorRefs.NoSender);
    }

    private Config Tls(TestCertificate shown, string trustedPem, string more = "") =>
        NodeConfig(PemSettings(shown, trustedPem, more));

    public sealed class OnSockets() : PeerTlsTests("sockets");

    public sealed class OnDotNetty() : PeerTlsTests("dotnetty");
}
