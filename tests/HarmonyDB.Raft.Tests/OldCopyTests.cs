using HarmonyDB.Raft.Messages;
using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

/// <summary>A member that starts on an older or a newer copy of a disk than its leader assumes.</summary>
public sealed class OldCopyTests
{
    private static readonly MemberId One = new(1);
    private static readonly MemberId Two = new(2);
    private static readonly MemberId Three = new(3);

    [Theory]
    [InlineData(3, true)]
    [InlineData(0, false)]
    public void R41_HeartbeatCoversAReplacedEntry_ItIsNotCommitted(ulong commitTerm, bool isNoticed)
    {
        var node = Start();

        node.Step(new Heartbeat(One, Two, new Term(3), new LogIndex(3), 1) { CommitTerm = new Term(commitTerm) });

        Assert.Equal((new LogIndex(2), isNoticed), (node.Commit, node.HasLostEntries));
        Assert.False(node.HasQuorum);
    }

    [Theory]
    [InlineData(8, false)]
    [InlineData(9, true)]
    public void R41_MemberLostEntries_ItIsSilent_AndVotesOnlyForALogThatHasThem(ulong lastIndex, bool isGranted)
    {
        var node = Start();
        node.Step(new Heartbeat(One, Two, new Term(2), new LogIndex(9), 1) { CommitTerm = new Term(2) });
        node.Step(new AppendEntries(One, Two, new Term(2), new LogIndex(9), new Term(2), [], new LogIndex(9)));
        node.Tick(TimeSpan.FromMinutes(1));

        node.Step(new RequestVote(Three, Two, new Term(3), new LogIndex(lastIndex), new Term(2)));

        var ready = node.TakeReady();
        Assert.Equal<RaftMessage>(
            [new RequestVoteResponse(Two, Three, new Term(3), isGranted)],
            [.. ready.Messages, .. ready.MessagesAfterFlush]);
    }

    [Fact]
    public void ReadIndexLiesInAnotherHistory_TheReadFails()
    {
        var node = Start();
        node.Step(new Heartbeat(One, Two, new Term(3), LogIndex.Zero, 1));
        node.ReadIndex(7);
        var request = node.TakeReady().Messages.OfType<ReadIndexRequest>().Single();

        node.Step(new ReadIndexResponse(One, Two, new Term(3), request.RequestId, new LogIndex(2), false));

        var ready = node.TakeReady();
        Assert.Empty(ready.ReadStates);
        Assert.Equal([7ul], ready.ReadFailures);
    }

    [Theory]
    [InlineData(false, false, false)]
    [InlineData(false, true, true)]
    [InlineData(true, false, true)]
    public void Election_SkipsTerms_IfCandidateOrVoterHasKnownNoLeader(bool candidate, bool voter, bool skips)
    {
        var node = Start();
        if (!candidate)
        {
            node.Step(new Heartbeat(One, Two, new Term(2), LogIndex.Zero, 1));
        }
        node.Tick(TimeSpan.FromMinutes(1));

        node.Step(new RequestPreVoteResponse(Three, Two, new Term(2), new Term(3), true) { MayBeOldCopy = voter });

        Assert.Equal((Role.Candidate, skips), (node.Role, node.Term > new Term(3)));
    }

    // Three entries of term 2, of which two are committed.
    private static RaftNode Start()
    {
        var disk = TestCluster.DiskWith(2, 2, 2, 2);
        disk.HardState = disk.HardState with { Commit = new LogIndex(2) };
        var restore = disk.Restore(new Configuration([One, Two, Three], [], [], [])) with { MayBeOldCopy = true };
        return new RaftNode(
            TestCluster.Options(Two) with { PreVote = true }, restore, new SeededRandomSource(1), TimeSpan.Zero);
    }
}
