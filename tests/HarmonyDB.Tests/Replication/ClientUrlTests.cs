using HarmonyDB.Messages;
using HarmonyDB.Raft;
using Xunit;

namespace HarmonyDB.Tests.Replication;

public sealed class ClientUrlTests
{
    private static readonly string[] Urls = ["https://moved:2379", "https://moved:2380"];
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(5);

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Restart_WithOtherUrls_PublishesThemOnce(bool becomesLeader)
    {
        string[] names = ["n1", "n2", "n3"];
        var cluster = new ReplicaCluster(names);
        cluster.Run(AWhile);
        string name = ReplicaCluster.Follower(cluster);

        // The first announcements are lost.
        cluster.Loses = (_, _, message) => message is Hello;
        cluster.Restart(name, clientUrls: Urls);
        cluster.Run(AWhile);
        if (becomesLeader)
        {
            cluster.Transfer(new MemberId(cluster[name].Replica.View.Identity.MemberId));
        }
        else
        {
            cluster.Loses = (_, _, _) => false;
        }

        cluster.Run(AWhile);
        int entries = cluster.Leader.Log.Count;
        cluster.Run(AWhile);

        Assert.All(names, observer => Assert.Equal(Urls, UrlsOf(name, cluster[observer])));
        Assert.Equal(entries, cluster.Leader.Log.Count);
    }

    [Fact]
    public void Restart_InAClusterOfTheLastRelease_PublishesWithoutRaisingTheVersion()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Releases["n3"] = HarmonyDB.Messages.ClusterVersion.Oldest;
        cluster.Wipe("n3", birth: 3);
        cluster.Run(AWhile);

        cluster.Restart("n2", clientUrls: Urls);
        cluster.Run(AWhile);

        Assert.Equal(Urls, UrlsOf("n2", cluster["n3"]));
        Assert.Equal(HarmonyDB.Messages.ClusterVersion.Oldest, cluster["n3"].Replica.View.Configuration!.Version);
    }

    [Fact]
    public void Restart_AtAnAddressThatTheClusterDoesNotKnow_PublishesNothing()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3");
        cluster.Run(AWhile);
        string name = ReplicaCluster.Follower(cluster);

        cluster.Restart(name, raftAddress: "elsewhere:4053", clientUrls: Urls);
        cluster.Run(AWhile);

        Assert.Empty(UrlsOf(name, cluster.Leader));
    }

    private static IReadOnlyList<string> UrlsOf(string name, ReplicaCluster.Node observer) =>
        observer.Replica.View.Configuration!.Members.Single(member => member.Name == name).ClientUrls;
}
