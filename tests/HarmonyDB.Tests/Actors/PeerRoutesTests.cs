using Akka.TestKit;
using Akka.TestKit.Xunit2;
using HarmonyDB.Actors;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using Xunit;

namespace HarmonyDB.Tests.Actors;

public sealed class PeerRoutesTests : TestKit
{
    private const string Address = "10.0.0.2:4053";
    private static readonly PeerFrame Heartbeat = new(
        1, new Heartbeat(new MemberId(1), new MemberId(2), new Term(1), new LogIndex(0), 1));
    private static readonly PeerFrame Entries = new(1, new AppendEntries(
        new MemberId(1), new MemberId(2), new Term(1), new LogIndex(0), new Term(0),
        [new Entry(new LogIndex(1), new Term(1), EntryKind.Command, new byte[1])], new LogIndex(0)));

    private static readonly PeerFrame Answer = new(1, new AppendEntriesResponse(
        new MemberId(1), new MemberId(2), new Term(1), true, new LogIndex(1), default, default));

    private static readonly PeerFrame Notice = new(1, new AppendEntries(
        new MemberId(1), new MemberId(2), new Term(1), new LogIndex(1), new Term(1), [],
        new LogIndex(1))
    { IsNotice = true });

    private readonly TestProbe _byName;
    private readonly PeerRoutes _routes;

    public PeerRoutesTests()
        : base(TestSettings.ForActors)
    {
        _byName = CreateTestProbe();
        _routes = new PeerRoutes(_ => _byName.Ref);
    }

    [Fact]
    public void Entries_GoByName_UntilThePeerIsHeard_ThenToTheActorThatWasHeardLast()
    {
        _routes.Send(Address, Entries, TestActor);
        _byName.ExpectMsg(new CoreMessage(Entries));

        foreach (TestProbe incarnation in new[] { CreateTestProbe(), CreateTestProbe() })
        {
            _routes.Heard(Address, incarnation.Ref);
            _routes.Send(Address, Entries, TestActor);
            incarnation.ExpectMsg(new CoreMessage(Entries));
            _routes.Send(Address, Answer, TestActor);
            incarnation.ExpectMsg(new CoreMessage(Answer));
        }
    }

    [Fact]
    public void Notice_ThatIsHeld_IsNotSentIfEntriesComeFirst()
    {
        _routes.HoldsNotices = true;
        _routes.Send(Address, Notice, TestActor);
        _routes.Send(Address, Entries, TestActor);
        _routes.SendHeld(TestActor);
        _routes.Send(Address, Heartbeat, TestActor);

        Assert.Equal([new CoreMessage(Entries), new CoreMessage(Heartbeat)], _byName.ReceiveN(2));
    }

    [Fact]
    public void R15_Notice_ThatIsHeld_IsOvertakenByNothingElse()
    {
        _routes.HoldsNotices = true;
        _routes.Send(Address, Notice, TestActor);
        _routes.Send(Address, Heartbeat, TestActor);

        Assert.Equal([new CoreMessage(Notice), new CoreMessage(Heartbeat)], _byName.ReceiveN(2));
        Assert.False(_routes.IsAnyHeld);
    }

    [Fact]
    public void A5_Heartbeats_GoByNameWhileThePeerIsSilent_SoThatItsNextIncarnationIsFound()
    {
        TestProbe stopped = CreateTestProbe();
        _routes.Send(Address, Heartbeat, TestActor);
        _byName.ExpectMsg(new CoreMessage(Heartbeat));

        _routes.Heard(Address, stopped.Ref);
        _routes.Send(Address, Heartbeat, TestActor);
        stopped.ExpectMsg(new CoreMessage(Heartbeat));

        _routes.Send(Address, Heartbeat, TestActor);
        _byName.ExpectMsg(new CoreMessage(Heartbeat));
    }
}
