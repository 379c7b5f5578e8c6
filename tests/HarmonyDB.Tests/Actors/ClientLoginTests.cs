using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Requests;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>The writes of a node with a connection string, when its login ends.</summary>
public sealed class ClientLoginTests() : ClientScenario("")
{
    private const ulong OldKind = SessionRules.ClientBit | 0x70000;
    private const ulong NewKind = OldKind | SessionRules.OutlastsLoginBit;

    private static readonly CommandResult Outdated =
        new() { Refusal = CommandRefusal.AuthRefused, AuthRefusal = (int)AuthRefusal.OldRevision };

    [Fact]
    public void RejectedWrite_IsSentAgainUnderItsNumber_AheadOfALaterOne()
    {
        ForwardedBatch first = Begin(NewKind);
        SubmitOnce("b");
        Peer.ExpectMsg<ForwardedBatch>();
        Answer(first, Outdated);

        Follow(term: 3);

        Assert.Equal(
            [("a", 1UL), ("b", 2UL)],
            Commands(Peer.ExpectMsg<ForwardedBatch>()).Select(c => (c.Put.Key.ToStringUtf8(), c.Session.Sequence)));
        User.ExpectNoMsg(TimeSpan.Zero);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void NewLoginFails_TheWriteGetsItsRejection_UnlessAnotherAttemptMayHaveHappened(bool wasSentBefore)
    {
        ForwardedBatch batch = Begin(NewKind);
        if (wasSentBefore)
        {
            Follow(term: 3);
            batch = Peer.ExpectMsg<ForwardedBatch>();
        }

        Miss(term: 4);
        Answer(batch, Outdated);
        IsLoginRejected = true;
        WhyUnserved = "The password is wrong.";
        Pass(wasSentBefore ? Timeout : TimeSpan.Zero);

        CommandResponse response = User.ExpectMsg<CommandResponse>();
        Assert.Equal(wasSentBefore ? null : Outdated, response.Result);
        Assert.Equal(wasSentBefore, response.Failure is OutcomeUnknownException { Message: var text }
            && text.EndsWith(WhyUnserved, StringComparison.Ordinal));
    }

    [Fact]
    public void SessionThatEndsWithItsLogin_HasRecordedTheRejection()
    {
        Answer(Begin(OldKind), Outdated);
        Assert.Equal(Outdated, User.ExpectMsg<CommandResponse>().Result);
    }

    private static IEnumerable<Command> Commands(ForwardedBatch batch) =>
        CommandBatch.Parser.ParseFrom(batch.Payload.Span).Commands;

    private ForwardedBatch Begin(ulong session)
    {
        RenewsLogin = session == NewKind;
        Follow(term: 2);
        SubmitOnce("a");
        ForwardedBatch registration = Peer.ExpectMsg<ForwardedBatch>();
        Assert.Equal(RenewsLogin, Assert.Single(Commands(registration)).SessionRegister.OutlastsLogin);
        Answer(registration, new CommandResult { SessionId = session });
        return Peer.ExpectMsg<ForwardedBatch>();
    }

    private void Answer(ForwardedBatch batch, CommandResult result) =>
        Client.Tell(new ForwardedBatchResponse(batch.BatchId, BatchOutcome.Applied, [result]), Peer.Ref);
}
