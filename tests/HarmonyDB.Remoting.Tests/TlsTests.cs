using System.Net;
using System.Net.Sockets;
using System.Text;
using Akka.Actor;
using Akka.Event;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>
/// Systems that talk over TLS, each with a certificate of its own, and those that they must not talk to.
/// </summary>
public abstract class TlsTests : Akka.TestKit.Xunit2.TestKit
{
    private readonly List<ActorSystem> _peers = [];
    private readonly string _transport;

    protected TlsTests(string transport)
        : base(RemoteSystem.Config(more: RemoteSystem.On(transport) + TestCertificates.For("127.0.0.1")), "local")
    {
        _transport = RemoteSystem.On(transport);
    }

    [SkippableFact]
    public void A9_CertificateForEachSystem_MessagesOfAllSizesArriveInOrder()
    {
        // At another host than the own: a client that looked for its own name would find another.
        var peer = Peer(TestCertificates.For("localhost"), "akka.remote.dot-netty.tcp.hostname = localhost");
        var probe = CreateTestProbe(peer, "probe");
        var selection = Sys.ActorSelection(RemoteSystem.PathOf(peer, "/system/probe"));
        Assert.StartsWith("akka.ssl.tcp://peer@localhost:", RemoteSystem.PathOf(peer, ""), StringComparison.Ordinal);

        selection.Tell("there", TestActor);
        probe.ExpectMsg("there");
        probe.Reply("and back");
        ExpectMsg("and back");
        for (var i = 0; i < 500; i++)
        {
            selection.Tell(new string('x', i * 200), TestActor);
        }

        for (var i = 0; i < 500; i++)
        {
            Assert.Equal(i * 200, probe.ExpectMsg<string>().Length);
        }
    }

    [SkippableTheory]
    [InlineData("none")]
    [InlineData("wrong authority")]
    [InlineData("expired")]
    [InlineData("for servers only")]
    public void A8_PeerThatConnectsWithABadCertificate_IsRefused(string fault)
    {
        var peer = Peer(TestCertificates.Bad(fault));
        var letters = CreateTestProbe(peer);
        peer.EventStream.Subscribe(letters.Ref, typeof(DeadLetter));

        peer.ActorSelection(RemoteSystem.PathOf(Sys, TestActor.Path.ToStringWithoutAddress()))
            .Tell("let me in", ActorRefs.NoSender);

        letters.FishForMessage<DeadLetter>(l => l.Message is "let me in");
        ExpectNoMsg(TimeSpan.Zero);
    }

    [SkippableTheory]
    [InlineData("wrong authority")]
    [InlineData("expired")]
    [InlineData("wrong name")]
    public void A8_PeerThatAnswersWithABadCertificate_IsToldNothing(string fault)
    {
        var peer = Peer(TestCertificates.Bad(fault));
        var probe = CreateTestProbe(peer, "probe");
        Sys.EventStream.Subscribe(TestActor, typeof(DeadLetter));

        Sys.ActorSelection(RemoteSystem.PathOf(peer, "/system/probe")).Tell("a secret", TestActor);

        FishForMessage<DeadLetter>(l => l.Message is "a secret");
        probe.ExpectNoMsg(TimeSpan.Zero);
    }

    [SkippableTheory]
    [InlineData("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")]
    [InlineData("\u0016\u0003\u0001\u0002\u0000\u0001\u0000\u0001\u00fc\u0003\u0003")]
    [InlineData("\u0016\u0003\u0001\u0000\u0005hello")]
    [InlineData("")]
    public void A10_StrangerAtTheTlsPort_IsClosed_AndPeersAreServed(string says)
    {
        using (var stranger = Connect(Sys))
        {
            stranger.Send(Encoding.Latin1.GetBytes(says));
            stranger.Shutdown(SocketShutdown.Send);
            AssertClosed(stranger);
        }

        AssertServed(Sys);
    }

    [SkippableFact]
    public void A10_PeerWithoutTls_GetsNothingThrough_AndPeersAreServed()
    {
        var peer = Peer("");
        var address = $"akka.tcp://local@127.0.0.1:{RemoteSystem.AddressOf(Sys).Port}";

        var letters = CreateTestProbe(peer);
        peer.EventStream.Subscribe(letters.Ref, typeof(DeadLetter));

        peer.ActorSelection(address + TestActor.Path.ToStringWithoutAddress()).Tell("in the clear", ActorRefs.NoSender);

        letters.FishForMessage<DeadLetter>(l => l.Message is "in the clear");
        ExpectNoMsg(TimeSpan.Zero);
        AssertServed(Sys);
    }

    [SkippableFact]
    public void S4_ManyThatSayNothing_OrAByteNowAndThen_AreClosedInTime_AndPeersAreServed()
    {
        const int Silent = 300;
        var server = Peer(TestCertificates.For("127.0.0.1"), "akka.remote.dot-netty.tcp.connection-timeout = 8s");
        var silent = Enumerable.Range(0, Silent).Select(_ => Connect(server)).ToList();
        using var slow = Connect(server);

        // A record of 16 KiB is announced, and comes a byte at a time.
        slow.Send([0x16, 3, 1, 0x40, 0]);
        var isClosed = false;
        for (var i = 0; i < 3_000 && !isClosed; i++)
        {
            slow.Send([1]);
            isClosed = slow.Poll(TimeSpan.FromMilliseconds(20), SelectMode.SelectRead);
        }

        Assert.True(isClosed);
        silent.ForEach(AssertClosed);
        silent.ForEach(s => s.Dispose());
        AssertServed(server);
    }

    protected override void AfterAll()
    {
        _peers.ForEach(p => Shutdown(p, RemoteSystem.WaitLimit));
        Shutdown(RemoteSystem.WaitLimit, verifySystemShutdown: true);
    }

    private ActorSystem Peer(string tls, string more = "")
    {
        var peer = RemoteSystem.Create("peer", more: _transport + tls + "\n" + more);
        _peers.Add(peer);
        return peer;
    }

    private static Socket Connect(ActorSystem system)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        {
            ReceiveTimeout = (int)RemoteSystem.WaitLimit.TotalMilliseconds,
        };
        socket.Connect(IPAddress.Loopback, RemoteSystem.AddressOf(system).Port!.Value);
        return socket;
    }

    private void AssertServed(ActorSystem system)
    {
        var probe = CreateTestProbe(system, "served");
        Peer(TestCertificates.For("127.0.0.1"))
            .ActorSelection(RemoteSystem.PathOf(system, "/system/served"))
            .Tell("served", ActorRefs.NoSender);
        probe.ExpectMsg("served");
    }

    // It may say goodbye in its way before.
    private static void AssertClosed(Socket socket)
    {
        try
        {
            while (socket.Receive(new byte[1024]) > 0)
            {
            }
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.ConnectionReset)
        {
            // Closed with something unread.
        }
    }

    [Trait("Speed", "Slow")]
    public sealed class OnSockets() : TlsTests("sockets");

    [Trait("Speed", "Slow")]
    public sealed class OnDotNetty() : TlsTests("dotnetty");
}
