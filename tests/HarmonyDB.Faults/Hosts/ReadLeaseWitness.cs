using HarmonyDB.Server.Etcd;

namespace HarmonyDB.Testing;

/// <summary>Counts the reads that followers served under a read lease. A run without them proves nothing.</summary>
public sealed class ReadLeaseWitness(ClusterProcesses cluster)
{
    /// <summary>Turns read leases on.</summary>
    public const string Setting = "\nharmony.raft.lease-reads = everywhere\n";

    private readonly Dictionary<ulong, long> _highest = [];

    /// <summary>A lower bound, since a member's count begins again with its process.</summary>
    public long FollowerReads { get; private set; }

    /// <summary>Reads the leader's reports until a task ends.</summary>
    public async Task FollowAsync(Task run, CancellationToken cancellationToken)
    {
        while (await Task.WhenAny(run, Task.Delay(500, CancellationToken.None)) != run)
        {
            await SampleAsync(cancellationToken);
        }

        await run;
    }

    /// <summary>Reads the leader's report once.</summary>
    public async Task SampleAsync(CancellationToken cancellationToken)
    {
        StatusResponse?[] all = await Task.WhenAll(cluster.Nodes.Where(node => node.IsRunning)
            .Select(node => cluster.TryStatusAsync(node, cancellationToken)));
        foreach (StatusResponse status in all.OfType<StatusResponse>())
        {
            foreach (MemberProgress member in status.MemberProgress)
            {
                long before = _highest.GetValueOrDefault(member.ID);
                _highest[member.ID] = Math.Max(before, member.LeaseReads);
                FollowerReads += member.ID == status.Leader ? 0 : _highest[member.ID] - before;
            }
        }
    }

    /// <summary>Prints the count, and returns the exit code.</summary>
    public int Require(long minimum)
    {
        Console.WriteLine(FollowerReads >= minimum
            ? $"figure follower-lease-reads {FollowerReads} reads"
            : $"FAILED: followers served {FollowerReads} reads under a lease, and the run needs {minimum}");
        return FollowerReads >= minimum ? 0 : 1;
    }
}
