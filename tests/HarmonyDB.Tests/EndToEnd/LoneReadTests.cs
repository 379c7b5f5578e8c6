using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A cluster's only voter serves linearizable reads on the caller's thread.</summary>
public sealed class LoneReadTests
{
    private const int TestTimeoutMilliseconds = 60_000;
    private static readonly byte[] Key = Bytes("a");

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData("off")]
    [InlineData("on-request")]
    [InlineData("on")]
    [InlineData("everywhere")]
    public async Task Read_OnTheOnlyVoter_CompletesAtOnceAndAllocatesNothing(string leaseReads)
    {
        await using TestCluster cluster = await StartAsync(leaseReads);
        HarmonyDb database = new EmbeddedNode(cluster.Nodes[0]).Database;
        await database.PutAsync(Key, Bytes("1"));

        await UntilAReadCompletesAtOnceAsync(database);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            async () => await database.GetAsync(Key, ReadConsistency.Linearizable, new(canceled: true)));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Read_AfterASecondVoterHasJoined_WaitsForIt()
    {
        await using TestCluster cluster = await StartAsync("off");
        HarmonyDb database = new EmbeddedNode(cluster.Nodes[0]).Database;
        await database.PutAsync(Key, Bytes("1"));
        await UntilAReadCompletesAtOnceAsync(database);

        TestNode second = await cluster.AddMemberAsync();
        await Poll.UntilAsync(
            "the second member votes",
            async () => (await database.StatusAsync()).Members.Count(member => !member.IsLearner) == 2);
        await cluster.ConvergeAsync();
        cluster.Isolate(second.Name);

        ValueTask<int> read = ReadAsync(database);
        Assert.False(read.IsCompleted);
        cluster.Heal();
        Assert.Equal(1, await read);
    }

    private static Task<TestCluster> StartAsync(string leaseReads) => TestCluster.StartAsync(new()
    {
        Members = 1,
        StableLeader = true,
        Hocon = $"harmony.raft.lease-reads = {leaseReads}\nharmony.limits.request-timeout = 30s",
    });

    private static ValueTask<int> ReadAsync(HarmonyDb database) =>
        database.ReadAsync(Key, 0, static (entry, _) => entry.Value.Length);

    // A read yields its thread while the pool has a backlog.
    private static Task UntilAReadCompletesAtOnceAsync(HarmonyDb database) =>
        Poll.UntilAsync("a read completes at once without an allocation", async () =>
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            ValueTask<int> read = ReadAsync(database);
            bool isFree = read.IsCompletedSuccessfully && GC.GetAllocatedBytesForCurrentThread() == before;
            Assert.Equal(1, await read);
            return isFree;
        });
}
