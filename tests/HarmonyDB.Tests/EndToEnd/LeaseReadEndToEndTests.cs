using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// Three nodes: a leader with a lease reads on the caller's thread, and only such a one, and only what may be read so.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class LeaseReadEndToEndTests
{
    private const int TestTimeoutMilliseconds = 60_000;

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData("on-request", ReadConsistency.Lease)]
    [InlineData("on", ReadConsistency.Linearizable)]
    public async Task Read_OnALeaderWithALease_NeedsNobodyAndAllocatesNothing(
        string setting, ReadConsistency consistency)
    {
        var cluster = new EmbeddedCluster($"harmony.raft.lease-reads = {setting}");
        await cluster.InitializeAsync();
        try
        {
            await (await cluster.LeaderAsync()).PutAsync("a", "1");
            byte[] key = Bytes("a");
            await Poll.UntilAsync("the leader reads by its lease without an allocation", async () =>
            {
                // On a busy machine another can lead by the next try.
                EmbeddedNode leader = await cluster.LeaderAsync();
                long before = GC.GetAllocatedBytesForCurrentThread();
                ValueTask<int> read = leader.Database.ReadAsync(
                    key, 0, static (entry, _) => entry.Value.Length, consistency);
                long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
                return read.IsCompletedSuccessfully && read.Result == 1 && allocated == 0;
            });
            await Poll.UntilAsync("such a read ignores a cancelled token", async () => await Record.ExceptionAsync(
                async () => await (await cluster.LeaderAsync()).Database.GetAsync(key, consistency, new(true)))
                is null);
            RangeResult range = await (await cluster.LeaderAsync())
                .Database.RangeAsync(new RangeRequest(key) { Consistency = consistency });
            Assert.Equal("1", Text(range.KeyValues[0].Value));

            // A read that does not ask for it trusts no clock, and no follower has a lease.
            await Poll.UntilAsync("a linearizable read is seen waiting for a quorum", async () =>
            {
                // On a busy machine the response can be there before the test checks.
                EmbeddedNode leader = await cluster.LeaderAsync();
                EmbeddedNode asked = setting == "on" ? cluster.Nodes.First(n => n != leader) : leader;
                ValueTask<int> linearizable = asked.Database.ReadAsync(key, 0, static (entry, _) => entry.Value.Length);
                bool waits = !linearizable.IsCompleted;
                Assert.Equal(1, await linearizable);
                return waits;
            });
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData("on-request")]
    [InlineData("off")]
    public async Task R23_Read_OnALeaderThatHandedOver_SeesWhatTheNextOneAcknowledged(string setting)
    {
        var cluster = new EmbeddedCluster($"harmony.raft.lease-reads = {setting}");
        await cluster.InitializeAsync();
        try
        {
            EmbeddedNode first = await cluster.LeaderAsync();
            await first.PutAsync("a", "0");
            for (int round = 1; round <= 5; round++)
            {
                EmbeddedNode leader = await cluster.MoveLeaderAsync();
                EmbeddedNode next = await cluster.LeaderAsync();
                await next.PutAsync("a", $"{round}");
                Assert.Equal(
                    $"{round}", Text((await leader.Database.GetAsync(Bytes("a"), ReadConsistency.Lease))!.Value));
            }
        }
        finally
        {
            await cluster.DisposeAsync();
        }
    }
}
