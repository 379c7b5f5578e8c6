using Akka.Actor;
using Akka.Remote;
using Akka.TestKit;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Server;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

/// <summary>What the peer port of a node takes from an ordinary ActorSystem.</summary>
[Collection(nameof(PeerPortTests))]
public abstract class PeerPortTests : NodeSystems
{
    private static int _jsonObjects;
    private static int _deployedActors;

    protected PeerPortTests(string transport)
        : base(transport) => (_jsonObjects, _deployedActors) = (0, 0);

    [Fact]
    public async Task OwnSystem_TakesTheProtocolAndNothingElse()
    {
        string address = $"127.0.0.1:{FreePort()}";
        await using HarmonyNode node =
            await HarmonyNode.StartAsync(NodeConfig($"harmony.server.listen = \"127.0.0.1:{FreePort()}\"", address));
        await node.Database.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        ActorSystem other = Create(NodeConfig());
        TestProbe responses = CreateTestProbe();
        other.ActorOf(Props.Create(() => new Forwarder(responses.Ref, "raft")), "harmony");

        ActorSelection raft = RaftOf(other, address);
        var self = new NodeIdentity("n2", $"127.0.0.1:{RemoteSystem.AddressOf(other).Port}", [], Guid.NewGuid(), 0, 0);

        raft.Tell(new JsonObject(), ActorRefs.NoSender);
        raft.Tell(PoisonPill.Instance, ActorRefs.NoSender);
        raft.Tell(new Identify(1), other.ActorOf(Props.Create(() => new Forwarder(responses.Ref, null))));

        // Messages are processed in order, so the response to this one comes after any effect of the others.
        raft.Tell(new CoreMessage(new Hello(self, [])), ActorRefs.NoSender);
        CoreMessage response = await responses.ExpectMsgAsync<CoreMessage>();
        Assert.Equal("n1", Assert.IsType<HelloResponse>(response.Content).Sender.Name);

        // The deployment is followed by a death watch, for which the node closes the connection.
        TestProbe closed = Events<DisassociatedEvent>(other);
        DeployTo(other, address);
        await closed.ExpectMsgAsync<DisassociatedEvent>();
        await node.Database.PutAsync("a"u8.ToArray(), "2"u8.ToArray());
        Assert.Equal((0, 0), (_jsonObjects, _deployedActors));
    }

    [Fact]
    public async Task ApplicationsSystem_KeepsJsonAndRemoteDeployment()
    {
        string address = $"127.0.0.1:{FreePort()}";
        Create(NodeConfig(raftAddress: address));

        ActorSystem other = Create(NodeConfig());
        RaftOf(other, address).Tell(new JsonObject(), ActorRefs.NoSender);
        DeployTo(other, address);

        await AwaitAssertAsync(() => Assert.Equal((1, 1), (_jsonObjects, _deployedActors)));
    }

    private static ActorSelection RaftOf(ActorSystem from, string address) =>
        from.ActorSelection($"akka.tcp://harmony@{address}/user/harmony/raft");

    private static void DeployTo(ActorSystem from, string address) => from.ActorOf(Props.Create<Deployed>()
        .WithDeploy(Deploy.None.WithScope(new RemoteScope(Address.Parse($"akka.tcp://harmony@{address}")))));

    public sealed class JsonObject
    {
        // Only deserialization sets it.
        public int Value
        {
            get => 1;
            set => Interlocked.Add(ref _jsonObjects, value);
        }
    }

    public sealed class Deployed : ReceiveActor
    {
        public Deployed() => Interlocked.Increment(ref _deployedActors);
    }

    public sealed class OnSockets() : PeerPortTests("sockets");

    public sealed class OnDotNetty() : PeerPortTests("dotnetty");
}
