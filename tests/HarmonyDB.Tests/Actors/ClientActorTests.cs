using Akka.Actor;
using Akka.Configuration;
using Google.Protobuf;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>Batches, forwarding and read indexes, one at a time.</summary>
public sealed class ClientActorTests : ClientScenario
{
    public ClientActorTests()
        : base("max-pending-requests = 3, max-batch-commands = 2")
    {
    }

    [Fact]
    public void Write_ThisNodeLeads_IsProposedAndAnsweredAfterApply()
    {
        Lead();
        Submit("a");
        ProposeBatch batch = Raft.ExpectMsg<ProposeBatch>();
        Assert.Equal(["a"], Keys(batch.Payload));
        Raft.Reply(new CompleteBatchEffect(batch.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 2 }]));
        Assert.Equal(2, User.ExpectMsg<CommandResponse>().Result!.Revision);
    }

    [Fact]
    public void Write_AnotherNodeLeads_IsForwardedOnceAndItsAnswerPassedOn()
    {
        Follow(term: 2);
        Submit("a");
        ForwardedBatch batch = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal(ClusterId, batch.ClusterId);
        Peer.Reply(
            new ForwardedBatchResponse(batch.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 9 }]));
        Assert.Equal(9, User.ExpectMsg<CommandResponse>().Result!.Revision);
    }

    [Fact]
    public void Write_NoLeader_WaitsAndThenTimesOutWithNothingDone()
    {
        Submit("a");
        Pass(Timeout);
        RequestTimeoutException failure = Assert.IsType<RequestTimeoutException>(
            User.ExpectMsg<CommandResponse>().Failure);
        Assert.False(failure.MayHaveHappened);
        Peer.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Write_LeaderFellAfterItWasHandedOver_IsUnknownAndNotResent()
    {
        Follow(term: 2);
        Submit("a");
        Peer.ExpectMsg<ForwardedBatch>();
        Follow(term: 3);
        OutcomeUnknownException failure = Assert.IsType<OutcomeUnknownException>(
            User.ExpectMsg<CommandResponse>().Failure);
        Assert.True(failure.MayHaveHappened);
        Peer.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Write_NotTaken_GoesToTheNextLeaderInOrder()
    {
        Follow(term: 2);
        Submit("a");
        ForwardedBatch first = Peer.ExpectMsg<ForwardedBatch>();
        Submit("b");
        ForwardedBatch second = Peer.ExpectMsg<ForwardedBatch>();
        foreach (ForwardedBatch batch in (ForwardedBatch[])[first, second])
        {
            Peer.Send(Client, new ForwardedBatchResponse(batch.BatchId, BatchOutcome.NotTaken, []));
        }

        Lead();
        Assert.Equal(["a", "b"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
    }

    [Fact]
    public void Write_NotTaken_IsNotHandedOverAgainWithEveryNewRequest()
    {
        Follow(term: 2);
        Submit("a");
        ForwardedBatch first = Peer.ExpectMsg<ForwardedBatch>();
        Peer.Reply(new ForwardedBatchResponse(first.BatchId, BatchOutcome.NotTaken, []));
        Submit("b");
        Read();
        Raft.ExpectMsg<AskReadIndex>();
        Peer.ExpectNoMsg(TimeSpan.Zero);

        Pass(TimeSpan.FromMilliseconds(20));
        Assert.Equal(["a", "b"], Keys(Peer.ExpectMsg<ForwardedBatch>().Payload));
    }

    [Fact]
    public void Write_OwnNodeDoesNotTakeIt_WaitsForWhatWasHandedOverBehindIt()
    {
        Lead();
        Submit("a");
        ProposeBatch first = Raft.ExpectMsg<ProposeBatch>();
        Submit("b");
        ProposeBatch second = Raft.ExpectMsg<ProposeBatch>();
        Assert.Equal(new BatchPlace(first.Place!.Origin, second.BatchId, first.BatchId) { IsOwn = true }, second.Place);
        Raft.Send(Client, new CompleteBatchEffect(first.BatchId, BatchOutcome.NotTaken, []));
        Pass(TimeSpan.FromMilliseconds(20));
        Pass(TimeSpan.FromMilliseconds(20));
        Raft.Send(Client, new CompleteBatchEffect(second.BatchId, BatchOutcome.NotTaken, []));
        Pass(TimeSpan.FromMilliseconds(20));
        Assert.Equal(["a", "b"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
    }

    [Fact]
    public void Write_OwnLeadershipEndsBeforeItIsRefused_LaterOnesDoNotOvertakeIt()
    {
        Lead();
        Submit("a");
        ProposeBatch late = Raft.ExpectMsg<ProposeBatch>();
        Follow(term: 3);
        Submit("b");
        Pass(TimeSpan.FromMilliseconds(20));
        Raft.Send(Client, new CompleteBatchEffect(late.BatchId, BatchOutcome.NotTaken, []));
        Pass(TimeSpan.FromMilliseconds(20));
        Assert.Equal(["a", "b"], Keys(Peer.ExpectMsg<ForwardedBatch>().Payload));
    }

    [Fact]
    public void Forwarded_KeepsItsPlaceAmongThoseOfItsNode()
    {
        Lead();
        Client.Tell(new ForwardedBatch(ClusterId, 5, Batch("a")) { After = 4 }, Peer.Ref);
        Assert.Equal(new BatchPlace(Peer.Ref, 5, 4), Raft.ExpectMsg<ProposeBatch>().Place);
    }

    [Fact]
    public void Write_LeaderForbidsAnotherOfItsBatch_IsHandedOverWithoutThat()
    {
        Submit("good");
        Submit("bad");
        Follow(term: 2);
        ForwardedBatch both = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal(["good", "bad"], Keys(both.Payload));
        Peer.Reply(new ForwardedBatchResponse(both.BatchId, BatchOutcome.Invalid, []));

        ForwardedBatch good = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal(["good"], Keys(good.Payload));
        ForwardedBatch bad = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal(["bad"], Keys(bad.Payload));
        Peer.Reply(new ForwardedBatchResponse(bad.BatchId, BatchOutcome.Invalid, []));
        Assert.IsType<InvalidRequestException>(User.ExpectMsg<CommandResponse>().Failure);
        Peer.Reply(
            new ForwardedBatchResponse(good.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 9 }]));
        Assert.Equal(9, User.ExpectMsg<CommandResponse>().Result!.Revision);
    }

    [Fact]
    public void Write_MoreThanABatchWaits_GoesInSeveral()
    {
        foreach (string key in new[] { "a", "b", "c" })
        {
            Submit(key);
        }

        Lead();
        Assert.Equal(["a", "b"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
        Assert.Equal(["c"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
    }

    [Theory]
    [InlineData(16, 2)]
    [InlineData(127, 16)]
    [InlineData(128, 64)]
    public void Write_MuchMoreIsUnderWay_WaitsForCompanyOrItsEnd(int underWay, int company)
    {
        IActorRef client = Create(Settings(""));
        void Write(string key)
        {
            client.Tell(new SubmitCommand(Put(key), Timeout), User.Ref);

            // Twice: what gathers is handed over by a message of its own.
            for (int i = 0; i < 2; i++)
            {
                client.Tell(new Identify(i), TestActor);
                ExpectMsg<ActorIdentity>();
            }
        }

        for (int i = 0; i < underWay; i++)
        {
            Write($"{i}");
        }

        client.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(2)), Raft.Ref);
        ProposeBatch first = Raft.ExpectMsg<ProposeBatch>();
        Assert.Equal(underWay, Keys(first.Payload).Count());
        string[] keys = [.. Enumerable.Range(0, company).Select(i => $"a{i}")];
        Array.ForEach(keys[..^1], Write);
        Raft.ExpectNoMsg(TimeSpan.Zero);
        Write(keys[^1]);
        ProposeBatch second = Raft.ExpectMsg<ProposeBatch>();
        Assert.Equal(keys, Keys(second.Payload));

        Write("c");
        Raft.ExpectNoMsg(TimeSpan.Zero);
        AnswerApplied(client, first);
        AnswerApplied(client, second);
        Assert.Equal(["c"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(11, false)]
    public void Write_OneIsInFlight_WaitsForItOnlyAfterAShortRoundTrip(int roundTripMilliseconds, bool waits)
    {
        Lead();
        Submit("a");
        ProposeBatch first = Raft.ExpectMsg<ProposeBatch>();
        Pass(TimeSpan.FromMilliseconds(roundTripMilliseconds));
        AnswerApplied(Client, first);
        Submit("b");
        ProposeBatch second = Raft.ExpectMsg<ProposeBatch>();

        // Reads are handed over after writes, so the order of the two shows whether the write waited.
        Submit("c");
        Read();
        if (waits)
        {
            Raft.ExpectMsg<AskReadIndex>();
            AnswerApplied(Client, second);
        }

        Assert.Equal(["c"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
    }

    [Theory]
    [InlineData("max-batch-commands = 4", 1)]
    [InlineData("", 10_000)]
    public void Write_FillsABatch_WaitsForNothing(string limits, int valueBytes)
    {
        const int Commands = 64;
        IActorRef client = Create(Settings(limits, "raft.max-append-bytes = 8KiB"));
        for (int i = 0; i < Commands; i++)
        {
            Command put = Put($"{i}");
            put.Put.Value = ByteString.CopyFrom(new byte[valueBytes]);
            client.Tell(new SubmitCommand(put, Timeout), User.Ref);
        }

        client.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(2)), Raft.Ref);
        for (int commands = 0; commands < Commands;)
        {
            commands += Keys(Raft.ExpectMsg<ProposeBatch>().Payload).Count();
        }
    }

    [Fact]
    public void Write_RequestsAreLimitedBelowAnAppend_BatchFitsALogEntry()
    {
        NodeSettings settings = Settings("max-request-bytes = 1KiB");
        IActorRef client = Create(settings);
        for (int i = 0; i < 200; i++)
        {
            client.Tell(new SubmitCommand(Put(new string('k', 900)), Timeout), User.Ref);
        }

        client.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(2)), Raft.Ref);
        for (int commands = 0; commands < 200;)
        {
            ProposeBatch batch = Raft.ExpectMsg<ProposeBatch>();
            Assert.True(
                batch.Payload.Length <= settings.Limits.RequestBytesMaximum + LimitSettings.RequestOverheadBytes,
                $"{batch.Payload.Length} bytes");
            commands += Keys(batch.Payload).Count();
            AnswerApplied(client, batch);
        }
    }

    [Fact]
    public void R39_OwnProposal_IsForItsTermAloneAndNeverForwarded()
    {
        Follow(term: 1);
        Client.Tell(new ProposeInTerm(new Term(1), 7, Batch("a")), User.Ref);
        Assert.Equal((7UL, BatchOutcome.NotTaken), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
        Lead();
        Client.Tell(new ProposeInTerm(new Term(1), 8, Batch("a")), User.Ref);
        Assert.Equal((8UL, BatchOutcome.NotTaken), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));

        Client.Tell(new ProposeInTerm(new Term(2), 9, Batch("a")), User.Ref);
        ProposeBatch proposed = Raft.ExpectMsg<ProposeBatch>();
        Assert.Equal(new Term(2), proposed.OnlyIn);
        Raft.Reply(
            new CompleteBatchEffect(proposed.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 2 }]));
        Assert.Equal((9UL, BatchOutcome.Applied), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
        Peer.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Forwarded_ThisNodeDoesNotLead_IsNotTakenAndNotForwardedAgain()
    {
        Follow(term: 2);
        Client.Tell(new ForwardedBatch(ClusterId, 5, Batch("a")), User.Ref);
        Assert.Equal((5ul, BatchOutcome.NotTaken), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
        Peer.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Forwarded_StateOfThisNodeIsWrong_IsNotTaken()
    {
        Lead();
        WasFoundCorrupt = true;
        Client.Tell(new ForwardedBatch(ClusterId, 5, Batch("a")), User.Ref);
        Assert.Equal((5ul, BatchOutcome.NotTaken), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
        Raft.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Forwarded_MoreThanTheLeaderHolds_IsToldAsOverload()
    {
        IActorRef full = Create(Settings("max-pending-requests = 1"));
        full.Tell(new LeaderKnown(true, "127.0.0.1:4053", new Term(2)), Raft.Ref);
        full.Tell(new ForwardedBatch(ClusterId, 5, Batch("a")), User.Ref);
        Raft.ExpectMsg<ProposeBatch>();
        full.Tell(new ForwardedBatch(ClusterId, 6, Batch("b")), User.Ref);
        Assert.Equal((6ul, BatchOutcome.Overloaded), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
    }

    [Fact]
    public void A1_Forwarded_ResultsAboveAFrame_AreToldAtOnceAndTheOthersArrive()
    {
        Lead();
        Client.Tell(new ForwardedBatch(ClusterId, 5, Batch("a", "b")), User.Ref);
        ProposeBatch batch = Raft.ExpectMsg<ProposeBatch>();
        var large = new CommandResult
        {
            Revision = 2,
            Deleted = 1,
            Previous = { new StoredKeyValue { Value = ByteString.CopyFrom(new byte[4 << 20]) } },
        };
        Raft.Reply(
            new CompleteBatchEffect(batch.BatchId, BatchOutcome.Applied, [large, new CommandResult { Revision = 3 }]));
        ForwardedBatchResponse answer = User.ExpectMsg<ForwardedBatchResponse>();
        Assert.Equal([true, false], answer.Results.Select(r => r.PreviousLeftOut));
        Assert.Equal([2L, 3L], answer.Results.Select(r => r.Revision));
        Assert.True(answer.Results.Sum(r => r.CalculateSize()) < 1 << 10);
    }

    [Fact]
    public void A1_FitIntoFrame_LargeAnswerComesFirst_DoesNotTakeTheRoomOfSmallOnes()
    {
        var large =
            new CommandResult { Previous = { new StoredKeyValue { Value = ByteString.CopyFrom(new byte[900]) } } };
        var small = new CommandResult { Txn = new TxnCommandResult { Succeeded = true } };
        Assert.Equal(
            [true, false, false],
            WriteOutcomes.FitIntoFrame([large, small, small], bytesMaximum: 920).Select(r => r.PreviousLeftOut));
    }

    [Theory]
    [InlineData("", 1536 << 10)]
    [InlineData("maximum-frame-size = 1600KiB", 1536 << 10)]
    [InlineData("maximum-frame-size = 4MiB", (4 << 20) - (64 << 10))]
    [InlineData("maximum-frame-size = 17MiB", 4 << 20)]
    [InlineData("maximum-frame-size = 1GiB", 4 << 20)]
    public void A1_Forwarded_RoomForResults_IsThatOfAFrameAsFarAsAllNodesHaveIt(string tcp, int bytes) =>
        Assert.Equal(bytes, RemotingFrames.MaxResponseBytes(
            ConfigurationFactory.ParseString($"akka.remote.dot-netty.tcp {{ {tcp} }}"), Settings("").Limits));

    [Fact]
    public void A1_Write_WhatItReplacedCouldNotTravel_IsToldAsApplied()
    {
        Follow(term: 2);
        Submit("a");
        ForwardedBatch batch = Peer.ExpectMsg<ForwardedBatch>();
        Peer.Reply(new ForwardedBatchResponse(
            batch.BatchId, BatchOutcome.Applied, [new CommandResult { Revision = 9, PreviousLeftOut = true }]));
        OutcomeUnknownException failure = Assert.IsType<OutcomeUnknownException>(
            User.ExpectMsg<CommandResponse>().Failure);
        Assert.Contains("applied at revision 9", failure.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0xBADul, "a", BatchOutcome.NotTaken)]
    [InlineData(ClusterId, "", BatchOutcome.Invalid)]
    internal void Forwarded_OtherClusterOrUnsoundBatch_IsNotTaken(ulong clusterId, string key, BatchOutcome outcome)
    {
        Lead();
        Client.Tell(new ForwardedBatch(clusterId, 5, Batch(key)), User.Ref);
        Assert.Equal((5ul, outcome), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
        Client.Tell(new ForwardedBatch(ClusterId, 6, Batch("sound")), User.Ref);
        Assert.Equal(["sound"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
    }

    [Fact]
    public void Forwarded_BatchWithWhatThisVersionDoesNotKnow_IsNotTaken()
    {
        Lead();
        // A field 15 behind the commands: no member of this version could apply the entry, so it must not enter the
        // log.
        Client.Tell(new ForwardedBatch(ClusterId, 5, (byte[])[.. Batch("a"), 15 << 3, 1]), User.Ref);
        Assert.Equal((5ul, BatchOutcome.Invalid), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
        Raft.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void Reads_ManyWaiting_AreConfirmedByOneQuestion()
    {
        Lead();
        Read();
        AskReadIndex first = Raft.ExpectMsg<AskReadIndex>();
        Read();
        Read();
        Client.Tell(new CompleteReadEffect(first.RequestId, true), Raft.Ref);
        Assert.Null(User.ExpectMsg<ReadResponse>().Failure);

        AskReadIndex second = Raft.ExpectMsg<AskReadIndex>();
        Client.Tell(new CompleteReadEffect(second.RequestId, true), Raft.Ref);
        Assert.Null(User.ExpectMsg<ReadResponse>().Failure);
        Assert.Null(User.ExpectMsg<ReadResponse>().Failure);
    }

    [Fact]
    public void R18_R21_QuestionLost_IsAskedAgainWithAFreshId()
    {
        Lead();
        Read();
        AskReadIndex lost = Raft.ExpectMsg<AskReadIndex>();
        Pass(TimeSpan.FromMilliseconds(200));
        AskReadIndex again = Raft.ExpectMsg<AskReadIndex>();
        Assert.NotEqual(lost.RequestId, again.RequestId);
        Client.Tell(new CompleteReadEffect(again.RequestId, true), Raft.Ref);
        Assert.Null(User.ExpectMsg<ReadResponse>().Failure);
    }

    [Fact]
    public void R21_AnswerComesAfterTheQuestionWasAskedAgain_ReadProceeds()
    {
        Lead();
        Read();
        AskReadIndex slow = Raft.ExpectMsg<AskReadIndex>();
        Pass(TimeSpan.FromMilliseconds(200));
        AskReadIndex again = Raft.ExpectMsg<AskReadIndex>();
        Read();

        Client.Tell(new CompleteReadEffect(slow.RequestId, true), Raft.Ref);
        Assert.Null(User.ExpectMsg<ReadResponse>().Failure);
        Client.Tell(new CompleteReadEffect(again.RequestId, true), Raft.Ref);
        AskReadIndex later = Raft.ExpectMsg<AskReadIndex>();
        User.ExpectNoMsg(TimeSpan.Zero);
        Client.Tell(new CompleteReadEffect(later.RequestId, true), Raft.Ref);
        Assert.Null(User.ExpectMsg<ReadResponse>().Failure);
    }

    [Fact]
    public void Forwarded_WhileAnEarlierBatchWaitsForTheDisk_KeepsItsOrder_AndReadsContinue()
    {
        var disk = new TaskCompletionSource<SpaceVerdict>();
        var admit = new SpaceVerdict(SpaceDecision.Admit);
        Judge = (batch, _) => Keys(batch).Contains("slow") ? new(disk.Task) : new(admit);
        Lead();
        Peer.Send(Client, new ForwardedBatch(ClusterId, 1, Batch("slow")));
        Peer.Send(Client, new ForwardedBatch(ClusterId, 2, Batch("next")));
        Read();
        Raft.ExpectMsg<AskReadIndex>();

        disk.SetResult(admit);

        Assert.Equal(["slow"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
        Assert.Equal(["next"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
    }

    [Fact]
    public void Forwarded_WithoutRoomBesideAnEarlierBatch_WaitsForItsOutcome_ButNotForever()
    {
        Judge = (_, pending) => new(new SpaceVerdict(pending > 0 ? SpaceDecision.Wait : SpaceDecision.Admit, 1));
        Lead();
        Peer.Send(Client, new ForwardedBatch(ClusterId, 1, Batch("first")));
        Peer.Send(Client, new ForwardedBatch(ClusterId, 2, Batch("second")));
        Peer.Send(Client, new ForwardedBatch(ClusterId, 3, Batch("third")));

        AnswerApplied(Client, Raft.ExpectMsg<ProposeBatch>());
        Assert.Equal(BatchOutcome.Applied, Peer.ExpectMsg<ForwardedBatchResponse>().Outcome);
        Assert.Equal(["second"], Keys(Raft.ExpectMsg<ProposeBatch>().Payload));
        Pass(SpaceGate.MaxWait);

        ForwardedBatchResponse rejected = Peer.ExpectMsg<ForwardedBatchResponse>();
        Assert.Equal((3ul, BatchOutcome.DiskFull), (rejected.BatchId, rejected.Outcome));
    }

    [Fact]
    public void Read_NeverConfirmed_TimesOut()
    {
        Lead();
        Read();
        Pass(Timeout);
        Assert.IsType<RequestTimeoutException>(User.ExpectMsg<ReadResponse>().Failure);
    }

    private void AnswerApplied(IActorRef client, ProposeBatch batch) =>
        Raft.Send(client, new CompleteBatchEffect(
            batch.BatchId, BatchOutcome.Applied, [.. Keys(batch.Payload).Select(_ => new CommandResult())]));
}
