using Akka.Actor;
using Akka.Event;
using Akka.Remote;
using Akka.TestKit;
using HarmonyDB.Dispatch;
using HarmonyDB.Telemetry;
using HarmonyDB.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace HarmonyDB.Remoting.Tests;

[Trait("Speed", "Slow")]
public sealed class RetryGateGuardTests() : NodeSystems("sockets")
{
    // To Akka.Remote, a gate of an hour looks like a gate of a second after the clock stepped back by an hour.
    [Fact]
    public async Task ClockStepsBack_WhileAPeerIsGated_PeerIsReachedAgain()
    {
        var time = new ShiftedTime();
        string address = $"127.0.0.1:{FreePort()}";
        ActorSystem local =
            Create(NodeConfig($"akka.remote.retry-gate-closed-for = 1h\n{NodeDispatchers.Definitions}"));
        RetryGateGuard.Start((ExtendedActorSystem)local, time, new NodeLog(NullLogger.Instance));
        TestProbe disassociations = Events<DisassociatedEvent>(local);
        ActorSelection absent = local.ActorSelection($"akka.tcp://harmony@{address}/user/any");
        absent.Tell("refused", ActorRefs.NoSender);
        await disassociations.ExpectMsgAsync<DisassociatedEvent>();
        ActorSystem peer = Create(NodeConfig(raftAddress: address));
        TestProbe letters = Events<DeadLetter>(local);
        absent.Tell("gated", ActorRefs.NoSender);
        await letters.FishForMessageAsync<DeadLetter>(letter => letter.Message is "gated");

        time.StepBack(TimeSpan.FromHours(1));

        await AssertReachesAsync(local, peer);
    }
}
