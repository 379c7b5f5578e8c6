namespace HarmonyDB.Benchmarks.Summary;

/// <summary>One benchmark behind the performance page.</summary>
/// <param name="Name">Its name in <c>tables.md</c> and for <c>--only</c>.</param>
/// <param name="Command">Its verb or the path of its script, and its options.</param>
internal sealed record SummaryRun(string Name, string Command)
{
    private const string Rounds = "--seconds 1 --rounds 5";
    private const string Journal = $"journal {Rounds} --only replicated-1,replicated-100";
    private const string Reads = $"reads {Rounds} --warm-up 20 --only follower-1,follower-100";
    private const string RemoteReads = $"connected {Rounds} --warm-up 20 --only read";
    private const string Clients = $"clients {Rounds} --only get-1-p50,put-1-p50,put-16-rate";

    public static IReadOnlyList<SummaryRun> All { get; } =
    [
        new("store", "store --only get-1t,get-reverify,get-paths,get-text,getmany,scan,load-wm,commit-1"),
        new("journal", $"{Journal},replicated-1000,recovery,1n-1"),
        new("journal-dotnetty", $"{Journal},1n-1 --transport dotnetty"),
        new("journal-tls", $"{Journal} --tls on"),
        new("connected", $"connected {Rounds} --tls on --only idle,mirror,persist,recovery,failover"),
        new("remote-reads", RemoteReads),
        new("remote-reads-tls", $"{RemoteReads} --tls on --of string,leases"),
        new("remote-reads-links", $"{RemoteReads} --round-trip-ms 2 --of string,leases"),
        new("reads", $"{Reads},local-1"),
        new("reads-dotnetty", $"{Reads} --transport dotnetty"),
        new("reads-tls", $"{Reads} --tls on"),
        new("clients", $"{Clients},put-500-cpu,get-500-cpu --of etcd,dotnetty,this"),
        new("clients-tls", $"{Clients} --tls on"),
        new("links", "links --only persist,update,hot-key,put"),
        new("trips", "links --rounds 9 --only trips"),
        new("leases", "read-leases --warm-up 15 --only read-follower,read-100,read-us,write-1,write-100"),
        new("failover", "read-leases --warm-up 1 --only fault-killed,fault-leader"),
        new("collections", "collections --only update,queue,counter"),
        new("bulk", "collections --rounds 3 --only bulk"),
        new("commits", "commits --seconds 1 --rounds 3 --warm-up 90"),
        new("rewrite", "journal --only rewrite"),
        new("move", "tests/scripts/samples/migration-benchmark.sh 1000000"),
        new("ordered", "ordered-queues"),
        new("projections", "projections --rounds 5 --only catchup-3n,p99"),
        new("cost", "cost --only put-leader-1,put-leader-16,txn-1,bulk-3n,event-1-leader,event-1000,projected-leader"),
        new("adapters", "adapters --rounds 3 --warm-up 15 --only sql-rate,cache"),
        new("space", "sizes --only event-space,key-space --of 100,1000,4200,16400,100000,json"),
        new("sizes", "sizes --warm-up 180 --only sizes-persist,reads,compression --of 2000"),
        new("memory", "memory"),
        new("guest", "guest"),
    ];
}
