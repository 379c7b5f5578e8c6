using Akka.Actor;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.Dispatch;
using HarmonyDB.Node;
using Xunit;

namespace HarmonyDB.Tests.Node;

public sealed class HarmonySupervisorTests : TestKit
{
    private IActorRef _log = ActorRefs.Nobody;
    private int _made;

    public HarmonySupervisorTests()
        : base(TestSettings.ForActors)
    {
    }

    [Fact]
    public void A17_PartFailsWhileTheNodeIsAskedToStop_TheNodeHasFailed()
    {
        using var gate = new ManualResetEventSlim();
        IActorRef node = Start();
        _log.Tell(gate);
        ExpectMsg("waiting");
        node.Tell(new StopParts());

        // The others have stopped, so the node is stopping; only now the log's flush fails.
        ExpectMsg("stopped");
        gate.Set();

        NodeStopReason reason = ExpectMsg<NodeStopReason>();
        Assert.True(reason.Failed);
        Assert.IsType<IOException>(reason.Failure);
    }

    [Fact]
    public void PartFailsWithAWrappedError_TheReasonNamesTheCause()
    {
        var cause = new IOException("Writing store.hdb failed: No data available.");
        Sys.ActorSelection(Start().Path / "storage")
            .Tell(new InvalidOperationException("The checkpoint failed.", new AggregateException(cause)));

        Assert.Equal(
            "storage stopped: The checkpoint failed. Writing store.hdb failed: No data available.",
            ((NodeStopReason)FishForMessage(m => m is NodeStopReason)).Reason);
    }

    [Fact]
    public void Stop_NothingFailed_TheNodeHasNotFailed()
    {
        Start().Tell(new StopParts());
        Assert.False(((NodeStopReason)FishForMessage(m => m is NodeStopReason)).Failed);
    }

    [Theory]
    [InlineData("log")]
    [InlineData("storage")]
    [InlineData("snapshots")]
    [InlineData("client")]
    [InlineData("members")]
    [InlineData("housekeeping")]
    [InlineData("raft")]
    [InlineData("watch")]
    public void A17_AnyPartFails_AllStopAndNoneIsStartedAgain(string part)
    {
        const int Parts = 9;
        IActorRef node = Start();
        Watch(node);
        Sys.ActorSelection(node.Path / part).Tell(Part.Fail);

        var reason = (NodeStopReason)FishForMessage(m => m is NodeStopReason);
        Assert.True(reason.Failed);
        Assert.Contains(part, reason.Reason, StringComparison.Ordinal);
        Assert.IsType<InvalidDataException>(reason.Failure);
        ExpectTerminated(node);
        Assert.Equal(Parts, Volatile.Read(ref _made));
    }

    [Fact]
    public void R52_StateIsWrong_OtherPartsAreMadeOnceAllHaveStoppedAndTheSecondTimeTheNodeStops()
    {
        const int Parts = 9;
        IActorRef test = TestActor;
        int failures = 0;
        NodeParts? parts = null;
        IActorRef node = Start(made => parts = made with
        {
            RebuildBlocker = _ => ++failures == 1 ? null : " Again.",
            Rebuild = _ =>
            {
                test.Tell("anew");
                return Task.FromResult(parts!);
            },
        });

        node.Tell(new PartFailed("The state is wrong", new InvalidDataException("It is.")));
        ExpectMsg("stopped");
        ExpectMsg("anew");
        ExpectMsg("started");
        Watch(node);
        node.Tell(new PartFailed("The state is wrong", new InvalidDataException("It is.")));
        ExpectMsg("stopped");
        NodeStopReason reason = ExpectMsg<NodeStopReason>();
        Assert.Equal(("The state is wrong: It is. Again.", true), (reason.Reason, reason.Failed));
        ExpectTerminated(node);
        Assert.Equal(2 * Parts, Volatile.Read(ref _made));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A17_PartsAreToStopForAFailure_WhatTheyAreBusyWithIsGivenUpFirst(bool beginsAnew)
    {
        IActorRef test = TestActor;
        IActorRef node = Start(
            made => made with { Stopping = () => test.Tell("stopping"), RebuildBlocker = _ => beginsAnew ? null : "" });
        node.Tell(new PartFailed("The state is wrong", new InvalidDataException("It is.")));
        ExpectMsg("stopping");
        ExpectMsg("stopped");
    }

    [Fact]
    public void R52_AskedToStopWhileTheStoreIsMadeAnew_TheNodeHasNotFailed()
    {
        IActorRef test = TestActor;
        var reopened = new TaskCompletionSource<NodeParts>();
        IActorRef node = Start(made => made with
        {
            RebuildBlocker = _ => null,
            Rebuild = _ =>
            {
                test.Tell("anew");
                return reopened.Task;
            },
        });

        node.Tell(new PartFailed("The state is wrong", new InvalidDataException("It is.")));
        ExpectMsg("stopped");
        ExpectMsg("anew");
        node.Tell(new StopParts());
        Assert.Equal(new NodeStopReason("It was asked to stop.", false, null), ExpectMsg<NodeStopReason>());
    }

    [Fact]
    public void R52_AskedToStopAfterItBeganAnew_TheReasonIsThat()
    {
        NodeParts? parts = null;
        IActorRef node = Start(
            made => parts = made with { RebuildBlocker = _ => null, Rebuild = _ => Task.FromResult(parts!) });
        node.Tell(new PartFailed("The state is wrong", new InvalidDataException("It is.")));
        ExpectMsg("stopped");
        ExpectMsg("started");
        node.Tell(new StopParts());
        ExpectMsg("stopped");
        Assert.Equal(new NodeStopReason("It was asked to stop.", false, null), ExpectMsg<NodeStopReason>());
    }

    [Fact]
    public void A17_PartFailsWhileTheNodeBeginsAnew_ItStops()
    {
        using var gate = new ManualResetEventSlim();
        IActorRef node = Start(made => made with { RebuildBlocker = _ => null });
        _log.Tell(gate);
        ExpectMsg("waiting");
        node.Tell(new PartFailed("The state is wrong", new InvalidDataException("It is.")));
        ExpectMsg("stopped");
        gate.Set();
        Assert.IsType<IOException>(ExpectMsg<NodeStopReason>().Failure);
    }

    private IActorRef Start(Func<NodeParts, NodeParts>? alter = null)
    {
        IActorRef test = TestActor;
        Props quiet = Props.Create(() => new Part(ActorRefs.Nobody, Made));

        // It blocks, as a flush does, so it has a thread of its own, as LogActor has.
        Props log = Props.Create(() => new Part(ActorRefs.Nobody, Made)).WithDispatcher(NodeDispatchers.Log);
        var parts = new NodeParts(
            () => log,
            () => quiet,
            () => quiet,
            () => quiet,
            () => Props.Create(() => new Part(test, Made)),
            _ => quiet,
            _ => quiet,
            made =>
            {
                _log = made.Log;
                return quiet;
            },
            _ => quiet,
            (_, _) => test.Tell("started"),
            reason => test.Tell(reason));
        parts = alter?.Invoke(parts) ?? parts;
        IActorRef node = Sys.ActorOf(Props.Create(() => new HarmonySupervisor(parts)));
        ExpectMsg("started");
        return node;
    }

    private void Made() => Interlocked.Increment(ref _made);

    private sealed class Part : ReceiveActor
    {
        public const string Fail = "fail";

        private readonly IActorRef _stopped;

        public Part(IActorRef stopped, Action made)
        {
            _stopped = stopped;
            made();
            Receive<string>(
                text => text == Fail, _ => throw new InvalidDataException("It came upon something that cannot be."));
            Receive<Exception>(failure => throw failure);
            Receive<ManualResetEventSlim>(gate =>
            {
                Sender.Tell("waiting");
                gate.Wait();
                throw new IOException("The flush failed.");
            });
        }

        protected override void PostStop() => _stopped.Tell("stopped");
    }
}
