using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>Counts what this process holds, so nothing else may run meanwhile.</summary>
[CollectionDefinition(nameof(ReconnectTests), DisableParallelization = true)]
[Collection(nameof(ReconnectTests))]
public abstract class ReconnectTests : Akka.TestKit.Xunit2.TestKit
{
    private const int Strangers = 2_000;
    private const int Restarts = 20;
    private const int Questions = 500;

    // A connection that is kept costs a descriptor, and more than this in buffers.
    private const int DescriptorsAllowed = 20;
    private const long BytesAllowed = 4 << 20;

    private readonly string _transport;

    protected ReconnectTests(string transport)
        : base(RemoteSystem.Config(more: RemoteSystem.On(transport)), "local")
    {
        _transport = RemoteSystem.On(transport);
    }

    [Fact]
    public async Task A16_ManyConnectionsThatCameAndWent_LeaveDescriptorsAndMemoryAsTheyWere()
    {
        var port = RemoteSystem.AddressOf(Sys).Port!.Value;

        // Once before it counts: what is made for the first connection stays.
        await ComeAndGoAsync(port, strangers: 50, restarts: 2, questions: 20);
        var (descriptors, bytes) = (Descriptors(), GC.GetTotalMemory(forceFullCollection: true));

        await ComeAndGoAsync(port, Strangers, Restarts, Questions);

        await AwaitAssertAsync(
            () =>
            {
                Assert.InRange(Descriptors(), 0, descriptors + DescriptorsAllowed);
                Assert.InRange(GC.GetTotalMemory(forceFullCollection: true), 0, bytes + BytesAllowed);
                return Task.CompletedTask;
            });
    }

    // Unknown clients that send something and leave; a peer that restarts repeatedly at one address; requests to it
    // while it is down.
    private async Task ComeAndGoAsync(int port, int strangers, int restarts, int questions)
    {
        for (var i = 0; i < strangers; i++)
        {
            using var stranger = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
            await stranger.ConnectAsync(IPAddress.Loopback, port);
            await stranger.SendAsync("GET "u8.ToArray());
            if (i == strangers - 1)
            {
                // It is taken and closed after the others, which would hold up the peers on a busy machine.
                Assert.Equal(0, await stranger.ReceiveAsync(new byte[1]));
            }
        }

        var peerPort = 0;
        for (var i = 0; i < restarts; i++)
        {
            var peer = RemoteSystem.Create("peer", peerPort, _transport);
            peerPort = RemoteSystem.AddressOf(peer).Port!.Value;
            var probe = CreateTestProbe(peer, "probe").Ref;
            var selection = Sys.ActorSelection(RemoteSystem.PathOf(peer, "/system/probe"));
            await AwaitAssertAsync(async () =>
            {
                // One may be lost with the connection to the peer before. The response to any counts, however late.
                selection.Tell(new Identify("probe"), TestActor);
                await FishForMessageAsync<ActorIdentity>(
                    identity => identity.Subject?.Path.Uid == probe.Path.Uid, TimeSpan.FromMilliseconds(200));
            });
            Shutdown(peer, RemoteSystem.WaitLimit, verifySystemShutdown: true);
        }

        var nobody = Sys.ActorSelection($"akka.tcp://peer@127.0.0.1:{peerPort}/user/nobody");
        await Task.WhenAll(Enumerable.Range(0, questions).Select(_ => Assert.ThrowsAsync<AskTimeoutException>(
            () => nobody.Ask<string>("there?", TimeSpan.FromMilliseconds(100)))));
    }

    // Windows has no such list, so only the memory is checked there.
    private static int Descriptors() => OperatingSystem.IsWindows() ? 0 : Directory.GetFiles("/dev/fd").Length;

    [Trait("Speed", "Slow")]
    public sealed class OnSockets() : ReconnectTests("sockets");

    [Trait("Speed", "Slow")]
    public sealed class OnDotNetty() : ReconnectTests("dotnetty");
}
