using HarmonyDB.Messages;
using HarmonyDB.Raft;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Replication;

public sealed class ForwardedEntriesTests
{
    [Fact]
    public void Follower_CompletesItsBatch_ButNotOneThatALaterLeaderReplaced()
    {
        var cluster = new ReplicaCluster("n1", "n2", "n3", "n4", "n5");
        cluster.Run(TimeSpan.FromSeconds(3));
        ReplicaCluster.Node leader = cluster.Leader, follower = cluster[ReplicaCluster.Follower(cluster)];
        Forward(1);

        cluster.Loses = (from, to, _) => IsInMinority(from) != IsInMinority(to);
        Forward(2);
        Entry lost = follower.Log[^1];
        cluster.Run(TimeSpan.FromSeconds(5));
        cluster.Loses = (_, _, _) => false;
        cluster.Run(TimeSpan.FromSeconds(3));

        Assert.Contains(follower.Applied, entry => entry.Index == lost.Index && entry.Term > lost.Term);
        Assert.Equal([1ul], follower.Told.OfType<CompleteForwardedEffect>().Select(completed => completed.Ticket));

        bool IsInMinority(string name) => name == leader.Name || name == follower.Name;

        void Forward(ulong number)
        {
            var ticket = new BatchTicket(new MemberId(follower.Replica.View.Identity.MemberId), number);
            leader.Replica.Propose(number, new byte[] { 1 }, place: new(follower.Name, number, 0) { Ticket = ticket });
            cluster.Execute(leader);
            cluster.Run(TimeSpan.FromMilliseconds(100));
        }
    }
}
