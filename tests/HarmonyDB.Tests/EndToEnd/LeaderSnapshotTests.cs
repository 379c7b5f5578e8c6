using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

public sealed class LeaderSnapshotTests(EmbeddedCluster cluster) : IClassFixture<EmbeddedCluster>
{
    [Fact]
    public async Task Snapshot_OfTheLeader_HasAWriteThatAFollowerAppliedFirst()
    {
        EmbeddedNode leader = await cluster.LeaderAsync();
        EmbeddedNode follower = cluster.Nodes.First(node => node != leader);
        await follower.PutAsync("before", "1");
        var storage = (IInternalActorRef)await leader.System.ActorSelection("/user/harmony/storage")
            .ResolveOne(TimeSpan.FromSeconds(30));
        storage.Suspend();
        Task<PutResult> put = follower.PutAsync("k", "1");
        await Poll.UntilAsync(
            "the follower has applied it", async () => (await follower.PrefixAsync("k", serializable: true)).Count > 0);

        Task<SnapshotPart> snapshot = leader.Database.SnapshotAsync().FirstAsync().AsTask();
        storage.Resume();

        Assert.Equal((await put).Header.Revision, (await snapshot).Header.Revision);
    }
}
