using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;
using static HarmonyDB.Tests.Replication.ReplicaCluster;

namespace HarmonyDB.Tests.Replication;

/// <summary>
/// Members whose settings have another address than their cluster sends to: they say so, and what to do.
/// </summary>
public sealed class OwnAddressTests
{
    private static readonly TimeSpan AWhile = TimeSpan.FromSeconds(15);

    [Fact]
    public void AddressesChangedInTheSettingsOnly_AllSaySoOnce()
    {
        ReplicaCluster cluster = Born();
        cluster.Loses = (_, _, message) => message is PeerFrame;
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            cluster.Restart(name, $"{name}:5053");
        }

        cluster.Run(AWhile);
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            ulong id = cluster[name].Replica.View.Identity.MemberId;
            string warning = Assert.Single(Warnings(cluster, name));
            Assert.Contains($"member {id} at {name}:4053", warning, StringComparison.Ordinal);
            Assert.Contains(
                $"etcdctl member update {id} --peer-urls http://{name}:5053", warning, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void OnlyVoterAtAnotherAddress_TellsTheClusterWhereItIs()
    {
        var cluster = new ReplicaCluster("n1");
        cluster.Run(AWhile);
        Assert.Empty(Warnings(cluster, "n1"));
        cluster.Restart("n1", "n1:5053");
        cluster.Run(AWhile);
        Assert.Equal("n1:5053", Assert.Single(cluster["n1"].Replica.View.Configuration!.Members).RaftAddress);
        Assert.Empty(Warnings(cluster, "n1"));
    }

    [Fact]
    public void OnlyVoterAtAnAddressThatWasAddedForIt_TakesThatPlace()
    {
        var cluster = new ReplicaCluster("n1");
        cluster.Run(AWhile);
        cluster["n1"].Replica.ProposeChange(1, new AddMember("n1:5053", IsLearner: false));
        cluster.Execute(cluster["n1"]);
        cluster.Restart("n1", "n1:5053");
        cluster.Run(AWhile);
        Assert.Equal("n1:5053", Assert.Single(cluster["n1"].Replica.View.Configuration!.Members).RaftAddress);
    }

    [Fact]
    public void MovedWhileItWasStopped_LearnsItFromTheLeaderAndSaysNothing()
    {
        ReplicaCluster cluster = Born();
        string moved = Follower(cluster);
        cluster.Down.Add(moved);
        var update = new UpdateMember(new MemberId(cluster[moved].Replica.View.Identity.MemberId), $"{moved}:5053");
        Assert.Equal(ChangeOutcome.Done, cluster.Change(update).Outcome);

        cluster.Restart(moved, update.RaftAddress);
        cluster.Down.Remove(moved);
        cluster.Run(AWhile);
        Assert.Equal(update.RaftAddress, cluster[moved].Replica.View.Configuration!.Find(update.Member)!.RaftAddress);
        Assert.Empty(Warnings(cluster, moved));
    }

    private static IEnumerable<string> Warnings(ReplicaCluster cluster, string name) =>
        cluster[name].Told.OfType<NoticeEffect>()
            .Where(n => n.IsWarning && n.Text.Contains("raft-address", StringComparison.Ordinal))
            .Select(n => n.Text);
}
