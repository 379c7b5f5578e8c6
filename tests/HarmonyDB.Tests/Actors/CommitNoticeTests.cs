using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Actors;

/// <summary>When a follower is notified that a write is committed.</summary>
[Trait("Speed", "Slow")]
public sealed class CommitNoticeTests : RaftScenario
{
    private static readonly TimeSpan Never = TimeSpan.FromHours(1);

    private Term _term;

    [Fact]
    public void OwnWrite_ThatAnotherFollows_IsToldWithThat()
    {
        Lead(Never);
        Propose(3, isOwn: true);
        Commit(3);
        Propose(4, isOwn: true);

        AppendEntries next = NextAtPeer();
        Assert.Equal((1, new LogIndex(3)), (next.Entries.Count, next.LeaderCommit));
    }

    [Fact]
    public void OwnWrite_ThatIsTheLast_IsToldWithoutAHeartbeat()
    {
        Lead(TimeSpan.FromMilliseconds(1));
        Propose(3, isOwn: true);
        Commit(3);

        AssertNotice(3);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public void ForwardedWrite_IsToldAtOnce_WhateverIsCommittedWithIt(bool isFirstOwn, bool isSecondOwn)
    {
        Lead(Never);
        Propose(3, isFirstOwn);
        Propose(4, isSecondOwn);
        Commit(4);

        // The leader's own flushes may commit the two one by one.
        ulong forwarded = isSecondOwn ? 3ul : 4ul;
        Assert.True(Expect<AppendEntries>(PeerTwo, append => append.LeaderCommit.Value >= forwarded).IsNotice);
    }

    private void Lead(TimeSpan delay)
    {
        CommitNoticeDelay = delay;
        Given(new HardState(new Term(1), MemberId.None, new LogIndex(1)));
        Start();
        _term = Elect();
        AcknowledgeFirst(_term);
        Expect<AppendEntries>(PeerTwo, append => append.IsNotice && append.LeaderCommit.Value == 2);
    }

    private void Propose(ulong index, bool isOwn) =>
        Raft.Tell(new ProposeBatch(index, Batch("a", "1"))
        {
            Place = new BatchPlace(isOwn ? Client : PeerTwo, index, 0) { IsOwn = isOwn },
        });

    private void Commit(ulong index)
    {
        Expect<AppendEntries>(PeerTwo, append => append.Entries is [.., { Index.Value: var last }] && last == index);
        From(new AppendEntriesResponse(Two, Self, _term, true, new LogIndex(index), default, default));
        Client.FishForMessage(message =>
            message is CompleteBatchEffect { Outcome: BatchOutcome.Applied } answer && answer.BatchId == index);
    }

    private AppendEntries NextAtPeer() => Assert.IsType<AppendEntries>(PeerTwo.ExpectMsg<PeerFrame>().Message);

    private void AssertNotice(ulong commit) =>
        Assert.True(Expect<AppendEntries>(PeerTwo, append => append.LeaderCommit.Value == commit).IsNotice);
}
