using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>
/// Requests that wait in ClientActor: through an election, up to a deadline, within bounds, until the node stops.
/// </summary>
public sealed class ClientWaitingTests : ClientScenario
{
    private const int Kilobyte = 1 << 10;

    public ClientWaitingTests()
        : base("max-pending-bytes = 1MiB")
    {
    }

    [Fact]
    public void ProposalOfTheNodeItself_WaitsForItsAnswerHoweverLongThatTakes()
    {
        Lead();
        Client.Tell(new ProposeInTerm(new Term(2), 5, Batch("a")), User.Ref);
        ProposeBatch proposed = Raft.ExpectMsg<ProposeBatch>();
        Pass(TimeSpan.FromHours(1));
        User.ExpectNoMsg(TimeSpan.Zero);
        Raft.Reply(new CompleteBatchEffect(proposed.BatchId, BatchOutcome.Overloaded, []));
        Assert.Equal((5UL, BatchOutcome.Overloaded), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
    }

    [Fact]
    public void Election_WritesAndReadsWait_ThenGoToTheNewLeaderOnceAndInOrder()
    {
        Miss(term: 2);
        foreach (string key in new[] { "a", "b", "c" })
        {
            Submit(key);
        }

        // RaftActor knows best whether a read can be confirmed; without a leader it cannot.
        Read();
        AskReadIndex refused = Raft.ExpectMsg<AskReadIndex>();
        Raft.Send(Client, new CompleteReadEffect(refused.RequestId, false));
        Miss(term: 3);
        Pass(TimeSpan.FromMilliseconds(20));
        Raft.ExpectNoMsg(TimeSpan.Zero);
        Peer.ExpectNoMsg(TimeSpan.Zero);
        User.ExpectNoMsg(TimeSpan.Zero);

        Follow(term: 3);
        var handedOver = new List<string>();
        while (handedOver.Count < 3)
        {
            handedOver.AddRange(Keys(Peer.ExpectMsg<ForwardedBatch>().Payload));
        }

        Assert.Equal(["a", "b", "c"], handedOver);
        Assert.NotEqual(refused.RequestId, Raft.ExpectMsg<AskReadIndex>().RequestId);
        Pass(TimeSpan.FromMilliseconds(20));
        Peer.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Election_LeaderIsGoneWithoutASuccessor_WhatItWasGivenIsNotGivenUpYet()
    {
        Follow(term: 2);
        Submit("a");
        ForwardedBatch batch = Peer.ExpectMsg<ForwardedBatch>();
        Miss(term: 2);
        Pass(TimeSpan.FromMilliseconds(20));
        User.ExpectNoMsg(TimeSpan.Zero);
        Peer.Send(
            Client,
            new ForwardedBatchResponse(batch.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 4 }]));
        Assert.Equal(4, User.ExpectMsg<CommandResponse>().Result!.Revision);
    }

    [Fact]
    public void Deadline_OfOneCommandOfABatch_DoesNotWaitForTheOthers()
    {
        Miss(term: 2);
        Client.Tell(new SubmitCommand(Put("short"), TimeSpan.FromSeconds(1)), User.Ref);
        Submit("long");
        Pass(TimeSpan.Zero);
        Follow(term: 3);
        ForwardedBatch batch = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal(["short", "long"], Keys(batch.Payload));

        Pass(TimeSpan.FromSeconds(1));
        Assert.IsType<OutcomeUnknownException>(User.ExpectMsg<CommandResponse>().Failure);
        Peer.Send(Client, new ForwardedBatchResponse(batch.BatchId, BatchOutcome.Applied,
        [
            new CommandResult { Revision = 4 },
            new CommandResult { Revision = 5 },
        ]));
        Assert.Equal(5, User.ExpectMsg<CommandResponse>().Result!.Revision);
        Pass(Timeout);
        User.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Gateway_Requests_AreCountedUntilTheActorResponds()
    {
        LimitSettings limits = TestSettings.Read("harmony.limits.max-pending-requests = 1").Limits;
        var gateway = new RequestGateway(limits, TimeProvider.System);
        gateway.Connect(Client);

        for (int i = 0; i < 2; i++)
        {
            Task write = gateway.WriteAsync(Put("a"), new RequestOptions(Timeout, UsesSession: false), default);
            Task read = gateway.ReadIndexAsync(Timeout, default).AsTask();
            Assert.False(write.IsFaulted || read.IsFaulted);
            Pass(TimeSpan.Zero);
            Assert.NotNull(gateway.CheckRoom(1));
            Pass(Timeout);
            Pass(TimeSpan.Zero);
        }

        gateway.Stop(new NodeStoppedException("The test is over."));
    }

    [Fact]
    public void Deadline_HandedOverAndNeverAnswered_IsUnknownAndALateAnswerIsIgnored()
    {
        Follow(term: 2);
        Submit("a");
        ForwardedBatch batch = Peer.ExpectMsg<ForwardedBatch>();
        Pass(Timeout);
        Assert.True(Assert.IsType<OutcomeUnknownException>(User.ExpectMsg<CommandResponse>().Failure).MayHaveHappened);
        Peer.Send(
            Client,
            new ForwardedBatchResponse(batch.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 4 }]));
        Pass(TimeSpan.FromMilliseconds(20));
        User.ExpectNoMsg(TimeSpan.Zero);
        Peer.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Deadline_OfAForwardedBatch_IsToldToTheNodeThatForwardedIt()
    {
        Lead();
        Client.Tell(new ForwardedBatch(ClusterId, 5, Batch("a")), Peer.Ref);
        Raft.ExpectMsg<ProposeBatch>();
        Pass(TimeSpan.FromMinutes(1));
        Assert.Equal((5ul, BatchOutcome.Unknown), Outcome(Peer.ExpectMsg<ForwardedBatchResponse>()));
    }

    [Fact]
    public void Deadline_EachRequestHasItsOwn_TheLateOnesGoAndTheOthersStay()
    {
        Submit("a");
        Read();
        Pass(Timeout / 2);
        Submit("b");
        Read();
        Pass(Timeout / 2);
        Assert.IsType<RequestTimeoutException>(User.ExpectMsg<CommandResponse>().Failure);
        Assert.IsType<RequestTimeoutException>(User.ExpectMsg<ReadResponse>().Failure);
        Lead();
        Assert.Equal(["b"], Keys(((ProposeBatch)Raft.FishForMessage(m => m is ProposeBatch)).Payload));
    }

    [Fact]
    public void ForwardedBytes_MoreThanTheLimit_AreReturnedUntilOthersEnd_WhateverTheOwnWritesTake()
    {
        Lead();
        Submit("a", 1200 * Kilobyte);
        Raft.ExpectMsg<ProposeBatch>();
        Client.Tell(new ForwardedBatch(ClusterId, 5, Large(600)), Peer.Ref);
        ProposeBatch forwarded = Raft.ExpectMsg<ProposeBatch>();

        Client.Tell(new ForwardedBatch(ClusterId, 6, Large(600)), Peer.Ref);
        Assert.Equal((6ul, BatchOutcome.Overloaded), Outcome(Peer.ExpectMsg<ForwardedBatchResponse>()));

        Client.Tell(new CompleteBatchEffect(forwarded.BatchId, BatchOutcome.Unknown, []), Raft.Ref);
        Peer.ExpectMsg<ForwardedBatchResponse>();
        Client.Tell(new ForwardedBatch(ClusterId, 7, Large(1200)), Peer.Ref);
        Raft.ExpectMsg<ProposeBatch>();
    }

    [Fact]
    public void LoneWrite_BehindManyInFlight_DoesNotWaitForTheirEnd()
    {
        Lead();
        Submit("a");
        Raft.ExpectMsg<ProposeBatch>();
        for (int inFlight = 1; inFlight < 12; inFlight++)
        {
            Submit("b");
            Pass(Batching.MaxPause);
            Assert.Equal(["b"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
        }
    }

    [Fact]
    public void Stop_WhatWaitsAndWhatIsHandedOver_IsAnswered()
    {
        Follow(term: 2);
        Submit("handed over");
        ForwardedBatch batch = Peer.ExpectMsg<ForwardedBatch>();
        Miss(term: 2);
        Peer.Send(Client, new ForwardedBatch(ClusterId, 9, Batch("f")));
        Peer.ExpectMsg<ForwardedBatchResponse>();
        Read();
        Miss(term: 3);
        Pass(TimeSpan.Zero);
        Client.Tell(new Identify(batch), TestActor);
        ExpectMsg<ActorIdentity>();
        Sys.Stop(Client);

        Assert.IsType<OutcomeUnknownException>(User.ExpectMsg<CommandResponse>().Failure);
        Assert.IsType<NodeStoppedException>(User.ExpectMsg<ReadResponse>().Failure);
    }

    private static byte[] Large(int kilobytes) =>
        Google.Protobuf.MessageExtensions.ToByteArray(
            new CommandBatch { Commands = { Put("large", kilobytes * Kilobyte) } });
}
