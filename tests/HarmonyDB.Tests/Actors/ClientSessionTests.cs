using Akka.Actor;
using Google.Protobuf;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using HarmonyDB.Requests;
using HarmonyDB.Tests.Keyspace;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>Requests of ClientActor's session: resent until they get a response, and numbered once.</summary>
public sealed class ClientSessionTests : ClientScenario
{
    private const ulong SessionId = 0x70000;
    private static readonly TimeSpan RepeatAfter = 2 * Settings("").Raft.ElectionTimeoutMaximum;

    public ClientSessionTests()
        : base("max-pending-requests = 100")
    {
    }

    [Fact]
    public void FirstRequest_RegistersTheSessionBeforeItIsHandedOver()
    {
        Follow(term: 2);
        SubmitOnce("a");
        ForwardedBatch registration = Peer.ExpectMsg<ForwardedBatch>();
        Assert.NotNull(Assert.Single(Commands(registration)).SessionRegister);
        Peer.ExpectNoMsg(TimeSpan.Zero);
        Answer(registration, new CommandResult { Revision = 1, SessionId = SessionId });

        Assert.Equal((SessionId, 1UL, 0UL), Session(Assert.Single(Commands(Peer.ExpectMsg<ForwardedBatch>()))));
    }

    [Fact]
    public void R54_LeaderDiesBetweenApplyAndReply_TheRetryGetsTheFirstAnswer()
    {
        using var keyspace = new KeyspaceFixture();
        Follow(term: 2);
        SubmitOnce("a");
        ForwardedBatch registration = Peer.ExpectMsg<ForwardedBatch>();
        Answer(registration, [.. keyspace.Apply([Parse(registration)])]);
        ForwardedBatch lost = Peer.ExpectMsg<ForwardedBatch>();
        CommandResult first = Assert.Single(keyspace.Apply([Parse(lost)]));

        // The leader is gone with the response; the state it applied to is every member's.
        Follow(term: 3);
        ForwardedBatch again = Peer.ExpectMsg<ForwardedBatch>();
        Answer(again, [.. keyspace.Apply([Parse(again)])]);

        Assert.Equal(first, User.ExpectMsg<CommandResponse>().Result);
        Assert.Equal((2L, 2L), (first.Revision, keyspace.StateMachine.Revision));
    }

    [Fact]
    public void R54_OwnLeadershipLost_GoesToTheNextLeader()
    {
        Lead();
        SubmitOnce("a");
        ProposeBatch registration = Raft.ExpectMsg<ProposeBatch>();
        Raft.Reply(new CompleteBatchEffect(
            registration.BatchId, BatchOutcome.Applied, [new CommandResult { SessionId = SessionId }]));
        ProposeBatch lost = Raft.ExpectMsg<ProposeBatch>();
        Raft.Reply(new CompleteBatchEffect(lost.BatchId, BatchOutcome.Unknown, []));

        // To itself first, while it does not know better.
        ProposeBatch refused = Raft.ExpectMsg<ProposeBatch>();
        Raft.Reply(new CompleteBatchEffect(refused.BatchId, BatchOutcome.NotTaken, []));
        Follow(term: 3);
        Assert.Equal((SessionId, 1UL, 0UL), Session(Assert.Single(Commands(Peer.ExpectMsg<ForwardedBatch>()))));
    }

    [Fact]
    public void R54_RegistrationGetsLost_IsHandedOverAgainAndTheFirstAnswerCounts()
    {
        Follow(term: 2);
        SubmitOnce("a");
        ForwardedBatch silent = Peer.ExpectMsg<ForwardedBatch>();
        Pass(RepeatAfter);
        ForwardedBatch again = Peer.ExpectMsg<ForwardedBatch>();
        Assert.NotNull(Assert.Single(Commands(again)).SessionRegister);
        Answer(again, new CommandResult { Revision = 1, SessionId = SessionId });
        Assert.Equal((SessionId, 1UL, 0UL), Session(Assert.Single(Commands(Peer.ExpectMsg<ForwardedBatch>()))));

        // The other session has no owner, and expires.
        Answer(silent, new CommandResult { Revision = 1, SessionId = SessionId + 1 });
        SubmitOnce("b");
        Assert.Equal((SessionId, 2UL, 0UL), Session(Assert.Single(Commands(Peer.ExpectMsg<ForwardedBatch>()))));
    }

    [Fact]
    public void AnswersOfEarlierRequests_AreAcknowledgedWithLaterOnes()
    {
        Register();
        for (ulong sequence = 2; sequence <= 4; sequence++)
        {
            SubmitOnce("b");
            ForwardedBatch batch = Peer.ExpectMsg<ForwardedBatch>();
            Assert.Equal((SessionId, sequence, sequence - 1), Session(Assert.Single(Commands(batch))));
            Answer(batch, new CommandResult { Revision = 3 });
            User.ExpectMsg<CommandResponse>();
        }
    }

    [Fact]
    public void R54_RequestsOfTheSessionBesideOthers_OnlyTheyAreTriedAgain()
    {
        Register();
        Miss(term: 2);
        SubmitOnce("once");
        Submit("any");
        Follow(term: 3);
        var handedOver = new List<Command>();
        while (handedOver.Count < 2)
        {
            handedOver.AddRange(Commands(Peer.ExpectMsg<ForwardedBatch>()));
        }

        Follow(term: 4);
        Assert.IsType<OutcomeUnknownException>(User.ExpectMsg<CommandResponse>().Failure);
        Assert.Equal("once", Assert.Single(Commands(Peer.ExpectMsg<ForwardedBatch>())).Put.Key.ToStringUtf8());
        Peer.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void R54_LeaderIsSilent_IsHandedOverAgainAndTheFirstAnswerCounts()
    {
        Register();
        SubmitOnce("b");
        ForwardedBatch silent = Peer.ExpectMsg<ForwardedBatch>();
        Pass(RepeatAfter);
        ForwardedBatch again = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal(Commands(silent), Commands(again));

        Answer(silent, new CommandResult { Revision = 7 });
        Assert.Equal(7, User.ExpectMsg<CommandResponse>().Result!.Revision);
        Answer(again, new CommandResult { Revision = 7 });
        User.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void TwoBatchesAreInFlight_LaterWritesShareOne_AfterAResponseOrAPause()
    {
        Register();
        SubmitOnce("b");
        ForwardedBatch first = Peer.ExpectMsg<ForwardedBatch>();
        SubmitOnce("c");
        Peer.ExpectMsg<ForwardedBatch>();

        SubmitOneByOne("d", "e");
        Answer(first, new CommandResult { Revision = 3 });
        Assert.Equal(["d", "e"], Keys(Peer.ExpectMsg<ForwardedBatch>().Payload));

        SubmitOneByOne("f", "g");
        Pass(TimeSpan.FromMilliseconds(10));
        Assert.Equal(["f", "g"], Keys(Peer.ExpectMsg<ForwardedBatch>().Payload));

        void SubmitOneByOne(params string[] keys)
        {
            foreach (string key in keys)
            {
                SubmitOnce(key);
                Pass(TimeSpan.Zero);
            }
        }
    }

    [Fact]
    public void BatchGetsLost_CountsOnceAndIsLetGoWhenItsRequestsAreAnswered()
    {
        var leader = new LeaderKnown(false, "127.0.0.1:4063", new Term(2));
        var writes = new PendingWrites(
            new PendingWriteLimits(RequestsMaximum: 2, 1 << 20, 100, 1 << 20, 1 << 20, RepeatAfter), Reply);
        void Add(string key) =>
            writes.Add(new PendingCommand(Put(key), 10, User.Ref, TimeSpan.FromHours(1)) { UsesSession = true });
        Add("a");
        Assert.True(writes.TryTakeBatch(leader, TimeSpan.Zero, out ulong registration, out _, out _));
        writes.Complete(registration, BatchOutcome.Applied, [new CommandResult { SessionId = SessionId }]);
        Assert.True(writes.TryTakeBatch(leader, TimeSpan.Zero, out ulong lost, out _, out _));
        writes.Expire(RepeatAfter);
        Add("b");
        Assert.True(writes.TryTakeBatch(leader, RepeatAfter, out ulong again, out _, out _));
        writes.Complete(
            again, BatchOutcome.Applied, [new CommandResult { Revision = 2 }, new CommandResult { Revision = 3 }]);
        Assert.Equal([2L, 3L], User.ReceiveN(2).Select(answer => ((CommandResponse)answer).Result?.Revision));

        writes.Expire(RepeatAfter);
        Assert.True(writes.IsEmpty);
        writes.Complete(lost, BatchOutcome.Applied, [new CommandResult { Revision = 2 }]);
        User.ExpectNoMsg(TimeSpan.Zero);
    }

    [Fact]
    public void BatchGetsLost_WhatWasSentBehindIt_ComesBackAndGoesBehindItAgain()
    {
        Register();
        SubmitOnce("b");
        ForwardedBatch lost = Peer.ExpectMsg<ForwardedBatch>();
        SubmitOnce("c");
        ForwardedBatch behind = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal((0UL, lost.BatchId), (lost.After, behind.After));
        Peer.Send(Client, new ForwardedBatchResponse(behind.BatchId, BatchOutcome.NotTaken, []));
        SubmitOnce("d");
        Pass(RepeatAfter / 2);
        Pass(RepeatAfter / 2);

        ForwardedBatch again = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal(["b", "c", "d"], Keys(again.Payload));
        Assert.Equal(0UL, again.After);
    }

    [Fact]
    public void BatchGetsLost_IsHandedOverAgainSoonAfterOneBehindItIsRefused()
    {
        Register();
        SubmitOnce("b");
        Peer.ExpectMsg<ForwardedBatch>();
        Submit("c");
        ForwardedBatch behind = Peer.ExpectMsg<ForwardedBatch>();
        Peer.Send(Client, new ForwardedBatchResponse(behind.BatchId, BatchOutcome.NotTaken, []));
        Pass(RepeatAfter / 4);
        Assert.Equal(["b", "c"], Keys(Peer.ExpectMsg<ForwardedBatch>().Payload));
    }

    [Fact]
    public void BatchGetsLost_WhatTheLeaderHasIsNotHandedOverAgainAtOnce()
    {
        var leader = new LeaderKnown(false, "127.0.0.1:4063", new Term(2));
        var writes = new PendingWrites(
            new PendingWriteLimits(100, 1 << 20, 100, 1 << 20, 1 << 20, RepeatAfter), Reply);
        ulong HandOver(string key)
        {
            writes.Add(new PendingCommand(Put(key), 10, User.Ref, TimeSpan.FromHours(1)) { UsesSession = true });
            Assert.True(writes.TryTakeBatch(leader, TimeSpan.Zero, out ulong batch, out _, out _));
            return batch;
        }

        writes.Complete(HandOver("a"), BatchOutcome.Applied, [new CommandResult { SessionId = SessionId }]);
        ulong taken = HandOver("b");
        HandOver("c");
        writes.Complete(HandOver("d"), BatchOutcome.NotTaken, []);
        writes.Expire(TimeSpan.FromMilliseconds(20));
        Assert.False(writes.TryTakeBatch(leader, TimeSpan.FromMilliseconds(20), out _, out _, out _));

        writes.Complete(
            taken, BatchOutcome.Applied, [new CommandResult { Revision = 2 }, new CommandResult { Revision = 3 }]);
        writes.Expire(RepeatAfter / 4);
        Assert.True(writes.TryTakeBatch(leader, RepeatAfter / 4, out _, out _, out byte[] again));
        Assert.Equal(["c", "d"], Keys(again));
    }

    [Fact]
    public void SameLeaderIsBack_WritesGoOnBehindWhatItHas()
    {
        Register();
        SubmitOnce("b");
        ForwardedBatch first = Peer.ExpectMsg<ForwardedBatch>();
        Miss(term: 2);
        Follow(term: 2);
        SubmitOnce("c");
        Assert.Equal(first.BatchId, Peer.ExpectMsg<ForwardedBatch>().After);
    }

    [Theory]
    [InlineData(BatchOutcome.DiskFull)]
    [InlineData(BatchOutcome.Invalid)]
    internal void LeaderRefusesLate_WhatWasHandedOverAgain_TheSecondAnswerDecides(BatchOutcome outcome)
    {
        Register();
        foreach (bool isTaken in (bool[])[true, false])
        {
            SubmitOnce("b");
            ForwardedBatch late = Peer.ExpectMsg<ForwardedBatch>();
            Pass(RepeatAfter);
            ForwardedBatch again = Peer.ExpectMsg<ForwardedBatch>();
            Peer.Send(Client, new ForwardedBatchResponse(late.BatchId, outcome, []));
            User.ExpectNoMsg(TimeSpan.Zero);
            if (isTaken)
            {
                Answer(again, new CommandResult { Revision = 7 });
                Assert.Equal(7, User.ExpectMsg<CommandResponse>().Result!.Revision);
            }
            else
            {
                Peer.Send(Client, new ForwardedBatchResponse(again.BatchId, outcome, []));
                Assert.False(User.ExpectMsg<CommandResponse>().Failure!.MayHaveHappened);
            }
        }
    }

    [Fact]
    public void Retry_SessionIsGone_IsUnknown()
    {
        Register();
        SubmitOnce("b");
        Peer.ExpectMsg<ForwardedBatch>();
        Follow(term: 3);
        Answer(Peer.ExpectMsg<ForwardedBatch>(), new CommandResult { Refusal = CommandRefusal.SessionExpired });

        Assert.True(Assert.IsType<OutcomeUnknownException>(User.ExpectMsg<CommandResponse>().Failure).MayHaveHappened);
    }

    [Fact]
    public void FirstTry_SessionIsGone_GoesIntoAnotherSession()
    {
        Register();
        SubmitOnce("b");
        Answer(Peer.ExpectMsg<ForwardedBatch>(), new CommandResult { Refusal = CommandRefusal.SessionExpired });
        Answer(Peer.ExpectMsg<ForwardedBatch>(), new CommandResult { SessionId = SessionId + 1 });
        ForwardedBatch again = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal((SessionId + 1, 1UL, 0UL), Session(Assert.Single(Commands(again))));
        Answer(again, new CommandResult { Revision = 9 });
        Assert.Equal(9, User.ExpectMsg<CommandResponse>().Result!.Revision);
    }

    [Fact]
    public void SessionIsGone_ForSeveralBatches_TheirRequestsStayInOrder()
    {
        Register();
        var refused = new List<ForwardedBatch>();
        foreach (string key in (string[])["b", "c", "d"])
        {
            SubmitOnce(key);
            refused.Add(Peer.ExpectMsg<ForwardedBatch>());
            Pass(TimeSpan.FromMilliseconds(10));
        }

        Answer(refused[0], new CommandResult { Refusal = CommandRefusal.SessionExpired });
        ForwardedBatch registration = Peer.ExpectMsg<ForwardedBatch>();
        SubmitOnce("e");
        Answer(refused[1], new CommandResult { Refusal = CommandRefusal.SessionExpired });
        Answer(refused[2], new CommandResult { Refusal = CommandRefusal.SessionExpired });
        Answer(registration, new CommandResult { SessionId = SessionId + 1 });
        Assert.Equal(["b", "c", "d", "e"], Keys(Peer.ExpectMsg<ForwardedBatch>().Payload));
    }

    [Theory]
    [InlineData(BatchOutcome.DiskFull)]
    [InlineData(BatchOutcome.Invalid)]
    internal void Retry_IsRefused_IsUnknownForTheFirstTryMayHaveHappened(BatchOutcome outcome)
    {
        Register();
        SubmitOnce("b");
        Peer.ExpectMsg<ForwardedBatch>();
        Follow(term: 3);
        Peer.Send(Client, new ForwardedBatchResponse(Peer.ExpectMsg<ForwardedBatch>().BatchId, outcome, []));
        Assert.IsType<OutcomeUnknownException>(User.ExpectMsg<CommandResponse>().Failure);
    }

    [Fact]
    public void Deadline_BeforeARetryIsAnswered_IsUnknownAndBeforeTheFirstTryIsNot()
    {
        Register();
        SubmitOnce("b");
        Peer.ExpectMsg<ForwardedBatch>();
        Miss(term: 3);
        Pass(Timeout);
        Assert.IsType<OutcomeUnknownException>(User.ExpectMsg<CommandResponse>().Failure);

        SubmitOnce("c");
        Pass(Timeout);
        Assert.IsType<RequestTimeoutException>(User.ExpectMsg<CommandResponse>().Failure);
    }

    [Fact]
    public void Registration_Unknown_IsTriedAgainWithTheNextLeader()
    {
        Follow(term: 2);
        SubmitOnce("a");
        Assert.NotNull(Assert.Single(Commands(Peer.ExpectMsg<ForwardedBatch>())).SessionRegister);
        Follow(term: 3);
        Answer(Peer.ExpectMsg<ForwardedBatch>(), new CommandResult { SessionId = SessionId });
        Assert.Equal((SessionId, 1UL, 0UL), Session(Assert.Single(Commands(Peer.ExpectMsg<ForwardedBatch>()))));
    }

    [Theory]
    [InlineData(BatchOutcome.DiskFull, typeof(DiskSpaceException))]
    [InlineData(BatchOutcome.Invalid, typeof(InvalidRequestException))]
    internal void Registration_LeaderRefusesIt_RequestsAreRefusedAtOnce(BatchOutcome outcome, Type failure)
    {
        Follow(term: 2);
        SubmitOnce("a");
        Peer.Send(Client, new ForwardedBatchResponse(Peer.ExpectMsg<ForwardedBatch>().BatchId, outcome, []));
        Assert.IsType(failure, User.ExpectMsg<CommandResponse>().Failure);
    }

    [Fact]
    public void Forwarded_EndOfSessions_IsNotTakenFromAPeer()
    {
        Lead();
        var expire = new Command { SessionExpire = new SessionExpireCommand { UnusedSince = 5 } };
        Client.Tell(
            new ForwardedBatch(ClusterId, 5, new CommandBatch { Commands = { expire } }.ToByteArray()), User.Ref);
        Assert.Equal((5ul, BatchOutcome.Invalid), Outcome(User.ExpectMsg<ForwardedBatchResponse>()));
    }

    [Fact]
    public void Session_WindowIsFull_TakesNoMoreUntilTheOldestIsAnswered()
    {
        var session = new ClientSession();
        session.Become(SessionId);
        for (int i = 0; i < ClientSession.WindowMaximum; i++)
        {
            Assert.True(session.HasCapacity);
            session.TakeSequence();
        }

        Assert.False(session.HasCapacity);
        session.Answered(2);
        Assert.False(session.HasCapacity);
        session.Answered(1);
        Assert.Equal((true, 2UL), (session.HasCapacity, session.AnsweredThrough));
    }

    private static void Reply(object requester, object response) => ((IActorRef)requester).Tell(response);

    private static CommandBatch Parse(ForwardedBatch batch) => CommandBatch.Parser.ParseFrom(batch.Payload.Span);

    private static IReadOnlyList<Command> Commands(ForwardedBatch batch) => Commands(batch.Payload);

    private static IReadOnlyList<Command> Commands(ReadOnlyMemory<byte> payload) =>
        CommandBatch.Parser.ParseFrom(payload.Span).Commands;

    private static (ulong Id, ulong Sequence, ulong AnsweredThrough) Session(Command command) =>
        (command.Session.Id, command.Session.Sequence, command.Session.AnsweredThrough);

    // Completes the first request, so that the session exists.
    private void Register()
    {
        Follow(term: 2);
        SubmitOnce("a");
        Answer(Peer.ExpectMsg<ForwardedBatch>(), new CommandResult { SessionId = SessionId });
        Answer(Peer.ExpectMsg<ForwardedBatch>(), new CommandResult { Revision = 2 });
        User.ExpectMsg<CommandResponse>();
    }

    private void Answer(ForwardedBatch batch, params CommandResult[] results) =>
        Peer.Send(Client, new ForwardedBatchResponse(batch.BatchId, BatchOutcome.Applied, results));
}
