using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Remote.Transport;
using Google.Protobuf;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>The socket transport's bounds and threads. These tests run alone: one blocks the pool.</summary>
[Collection(nameof(ReconnectTests))]
public sealed class SocketTransportTests() : NodeSystems("sockets")
{
    private const string ShortTimeout = "connection-timeout = 200ms";

    private static readonly ByteString Small = ByteString.CopyFromUtf8("small");

    [SkippableTheory]
    [InlineData("none")]
    [InlineData("pem")]
    public async Task PeerThatDoesNotRead_DelaysNoOther_AndShutdownFlushesItsBacklog_AndLeavesNoThread(string tls)
    {
        Skip.IfNot(OperatingSystem.IsLinux(), "Needs /proc for the names of threads.");
        ActorSystem system = Node(TlsSettings(tls));
        string[] before = Threads();
        await using (TransportEnd node = new(system), slow = new(system), other = new(system))
        {
            slow.Reads.Reset();
            List<ByteString> sent = Fill(node.Connect(slow.Address));

            Assert.True(node.Connect(other.Address).Write(Small));
            Assert.Equal(Small, other.Next());
            Assert.Contains(Threads().Except(before), name => name.EndsWith("writer", StringComparison.Ordinal));

            ValueTask stopped = node.DisposeAsync();
            slow.Reads.Set();
            sent.ForEach(frame => Assert.True(frame == slow.Next()));
            Assert.Null(slow.Next());
            await stopped;
        }

        await AwaitAssertAsync(() => Assert.Empty(Threads().Except(before)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task PeerThatNeverReads_IsClosedOnceItsBacklogIsFull()
    {
        ActorSystem system = Node();
        await using TransportEnd node = new(system, "connection-timeout = 5s"), stuck = new(system);
        stuck.Reads.Reset();
        var warnings = Events<Akka.Event.Warning>(system);
        AssociationHandle connection = node.Connect(stuck.Address);

        await AwaitAssertAsync(() =>
        {
            Fill(connection);
            Assert.True(warnings.HasMessages);
        });

        Assert.Null(node.Next());
    }

    [Theory]
    [InlineData("none")]
    [InlineData("pem")]
    public async Task ConcurrentBursts_WhileThePoolIsBlocked_ArriveWholeAndInOrder(string tls)
    {
        const int Senders = 3, Frames = 3_000;
        ActorSystem system = Node($"{TlsSettings(tls)}\nharmony.peer.max-backlog-bytes = 64MiB");
        await using TransportEnd node = new(system), peer = new(system);

        WithBlockedPool(() =>
        {
            AssociationHandle connection = node.Connect(peer.Address);
            foreach (int sender in Enumerable.Range(0, Senders))
            {
                ByteString[] frames = [.. Enumerable.Range(0, Frames).Select(i => Frame(sender, i))];
                new Thread(() => Array.ForEach(frames, frame => connection.Write(frame))).Start();
            }

            int[] counts = new int[Senders];
            while (counts.Sum() < Senders * Frames)
            {
                ByteString frame = peer.Next()!;
                Assert.True(frame == Frame(frame[0], counts[frame[0]]++));
            }
        });

        static ByteString Frame(int sender, int i) =>
            ByteString.CopyFromUtf8($"{(char)sender}{i}".PadRight(i % 500 == 0 ? 100_000 : i % 300));
    }

    [Theory]
    [InlineData("none")]
    [InlineData("pem")]
    public async Task AtMaxConnections_SilentClientsGiveWay_AndPeersStay(string tls)
    {
        ActorSystem system = Node($"{TlsSettings(tls)}\nharmony.peer.max-connections = 2");
        await using TransportEnd node = new(system), peer = new(system);
        using Socket silent = Connect(node);

        AssociationHandle[] connections = [Established(), Established()];
        using Socket surplus = Connect(node);

        Assert.All([silent, surplus], socket => Assert.Equal(0, socket.Receive(new byte[1])));
        Assert.All(connections, connection => Assert.True(connection.Write(Small) && node.Next() == Small));
        var outbound = Assert.Throws<InvalidAssociationException>(Established);
        Assert.Contains("harmony.peer.max-connections", outbound.Message, StringComparison.Ordinal);

        AssociationHandle Established()
        {
            AssociationHandle connection = peer.Connect(node.Address);
            Assert.True(connection.Write(Small) && node.Next() == Small);
            return connection;
        }
    }

    [Theory]
    [InlineData(ShortTimeout, 100)]
    [InlineData("maximum-frame-size = 32000b", 31_997)]
    public async Task FirstFrame_TooSlowOrTooLarge_ClosesTheConnection(string tcp, int length)
    {
        await using TransportEnd node = new(Node(), tcp);
        using Socket client = Connect(node);

        client.Send(BitConverter.GetBytes(length));

        Assert.True(client.Poll(RemoteSystem.WaitLimit, SelectMode.SelectRead));
    }

    [Fact]
    public async Task Peer_SilentInTheTlsHandshake_TimesOut()
    {
        await using TransportEnd node = new(Node(TlsSettings("pem")), ShortTimeout);
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();

        var failure = Assert.Throws<InvalidAssociationException>(
            () => node.Connect(node.Address.WithPort(((IPEndPoint)silent.LocalEndpoint).Port)));

        Assert.Equal(SocketError.TimedOut, Assert.IsType<SocketException>(failure.GetBaseException()).SocketErrorCode);
    }

    [Fact]
    public async Task Connection_EndsBeforeAkkasHandshake_TakesThatFrame_AndReportsItsEnd()
    {
        await using TransportEnd node = new(Node());
        AssociationHandle connection = node.Connect(node.Address, listens: false);
        await node.DisposeAsync();

        connection.ReadHandlerSource.SetResult(node);

        Assert.Equal((true, false), (connection.Write(Small), connection.Write(Small)));
        Assert.Null(node.Next());
    }

    // Writes until the connection takes no more.
    private static List<ByteString> Fill(AssociationHandle connection)
    {
        var random = new Random(1);
        List<ByteString> sent = [];
        while (true)
        {
            byte[] bytes = new byte[random.Next(1, 100_000)];
            random.NextBytes(bytes);
            if (!connection.Write(ByteString.CopyFrom(bytes)))
            {
                return sent;
            }

            sent.Add(ByteString.CopyFrom(bytes));
            Assert.InRange(sent.Count, 0, 100);
        }
    }

    private static void WithBlockedPool(Action action)
    {
        ThreadPool.GetMinThreads(out int min, out _);
        ThreadPool.GetMaxThreads(out int max, out int maxPorts);
        var released = new ManualResetEventSlim();
        try
        {
            Assert.True(ThreadPool.SetMaxThreads(min, maxPorts));
            for (int i = 0; i < 1_000; i++)
            {
                ThreadPool.QueueUserWorkItem(_ => released.Wait(2 * RemoteSystem.WaitLimit));
            }

            action();
            Assert.NotEqual(0, ThreadPool.PendingWorkItemCount);
        }
        finally
        {
            released.Set();
            ThreadPool.SetMaxThreads(max, maxPorts);
        }
    }

    private static Socket Connect(TransportEnd node)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(IPAddress.Loopback, node.Address.Port!.Value);
        socket.ReceiveTimeout = (int)RemoteSystem.WaitLimit.TotalMilliseconds;
        return socket;
    }

    // The ids and names of the transports' threads. A thread may end while they are listed.
    private static string[] Threads()
    {
        List<string> threads = [];
        foreach (string task in Directory.GetDirectories("/proc/self/task"))
        {
            _ = Record.Exception(() => threads.Add($"{task} {File.ReadAllText($"{task}/comm").Trim()}"));
        }

        return [.. threads.Where(thread => thread.Contains(" socket-", StringComparison.Ordinal))];
    }

    // No timeout ends a test's wait, and the kernel buffers little.
    private ActorSystem Node(string more = "") => Create(NodeConfig($$"""
        harmony.peer.max-backlog-bytes = 1MiB
        akka.remote {
          flush-wait-on-shutdown = 1m
          dot-netty.tcp { connection-timeout = 1h, send-buffer-size = 128000b, receive-buffer-size = 128000b }
        }
        {{more}}
        """));
}
