using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

/// <summary>What may be written under one number, and what waits for it.</summary>
public sealed class WriteOrderTests
{
    [Fact]
    public void R45_SnapshotAndEntriesUnderOneNumber_StopTheNode()
    {
        var order = new WriteOrder(_ => { });
        var snapshot = new SnapshotMetadata(
            new LogIndex(5), new Term(1), Raft.Configuration.ForVoters(new MemberId(1)), default);
        var ready = new Ready
        {
            Number = 1,
            Snapshot = snapshot,
            Entries = [new Entry(new LogIndex(6), new Term(1), EntryKind.Noop, default)],
        };

        Assert.Throws<InvariantViolationException>(() => order.Write(ready));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void R26_DiskStandsStillForLong_AnswersThatWaitDoNotPileUp()
    {
        var order = new WriteOrder(_ => { });
        var vote = new RequestVoteResponse(new MemberId(2), new MemberId(3), new Term(1), true);
        AppendEntriesResponse refused = Answer(2, false, 9);
        order.Write(new Ready { Number = 1, MustFlush = true, MessagesAfterFlush = [vote] });
        order.Write(new Ready { Number = 2, MustFlush = true, MessagesAfterFlush = [Answer(1, true, 4)] });
        const ulong Last = 100_000;
        for (ulong number = 3; number <= Last; number++)
        {
            Assert.False(order.Write(
                new Ready { Number = number, MessagesAfterFlush = [refused, Answer(2, true, 5 + (number % 3))] }));
        }

        (ulong Number, IReadOnlyList<RaftMessage> Messages) first = Assert.Single(order.Appended(1));
        Assert.Equal((1UL, vote), (first.Number, Assert.Single(first.Messages)));
        (ulong Number, IReadOnlyList<RaftMessage> Messages) second = Assert.Single(order.Appended(2));
        Assert.Equal(Last, second.Number);
        Assert.Equal([Answer(1, true, 4), refused, Answer(2, true, 7)], second.Messages);
        Assert.True(order.Write(new Ready { Number = Last + 1 }));
    }

    private static AppendEntriesResponse Answer(ulong term, bool success, ulong match) =>
        new(new MemberId(2), new MemberId(1), new Term(term), success, new LogIndex(match), default, default);
}
