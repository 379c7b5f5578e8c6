using HarmonyDB.Raft.Messages;
using HarmonyDB.Raft.Tests.Cluster;

namespace HarmonyDB.Raft.Tests;

public sealed class ThriftyReadTests
{
    private readonly TestCluster _cluster = new(5, options => options with { ThriftyReads = true });
    private readonly List<ulong> _answered = [];
    private readonly TestNode _leader;

    public ThriftyReadTests()
    {
        _leader = _cluster.Elect(1);
        _leader.ReadAnswered += (_, read) => _answered.Add(read.RequestId);
        _leader.AdvanceToDeadline();
        _cluster.Settle();
    }

    [Fact]
    public void Read_AsksOnlyTheLastQuorum()
    {
        _leader.ReadIndex(7);
        Assert.Equal([2ul, 3ul], Asked());
        _cluster.Settle();
        Assert.Equal([7ul], _answered);
    }

    [Fact]
    public void Read_AMemberOfThatQuorumIsSilent_WaitsOnceForTheNextHeartbeat()
    {
        _cluster.Isolate(2);
        _leader.ReadIndex(7);
        _cluster.Settle();
        Assert.Empty(_answered);

        _leader.AdvanceToDeadline();
        _cluster.Settle();
        _leader.ReadIndex(8);
        Assert.Equal([3ul, 4ul], Asked());
        _cluster.Settle();
        Assert.Equal([7ul, 8ul], _answered);
    }

    [Fact]
    public void Reads_DoNotPostponeTheHeartbeatsOfTheOthers()
    {
        TimeSpan deadline = _leader.Node.NextDeadline;
        _leader.Advance((deadline - _leader.Now) / 2);
        _leader.ReadIndex(7);
        _cluster.Settle();

        Assert.Equal(deadline, _leader.Node.NextDeadline);
        _leader.AdvanceToDeadline();
        Assert.Equal([2ul, 3ul, 4ul, 5ul], Asked());
    }

    private ulong[] Asked() => [.. _cluster.Network.OfType<Heartbeat>().Select(heartbeat => heartbeat.To.Value)];
}
