using HarmonyDB.Benchmarks.Cluster;
using HarmonyDB.Benchmarks.Cluster.Bare;
using HarmonyDB.Benchmarks.Keyspace;
using HarmonyDB.Benchmarks.Log;
using HarmonyDB.Benchmarks.Raft;
using HarmonyDB.Benchmarks.Store;
using HarmonyDB.Testing;

const string Usage = """
    usage: HarmonyDB.Benchmarks VERB [OPTION VALUE] ...

      cluster   every figure of a cluster: requests, embedded, watch-fanout, memory, overload and bulk-elections, each with the options given, and one table at the end
                (a quarter of an hour, and tens of GiB of disk)   --only FIGURE,...   --check exits with 1 if a figure misses its limit
      requests  three processes on this machine beside three of etcd (if it is installed), in turn, under the same load
                --seconds N (5) for each measurement   --rounds N (3)   --value-bytes N (256)   --only LOAD,...   --peer etcd|none (etcd)
                --check exits with 1 if a figure misses its limit
      builds    what a change is worth: clusters of two or more builds under the loads of requests, in many short turns, each over the first
                --of BUILD,BUILD,... each a folder with a harmony.dll, or this, or etcd, or bare: Kestrel, Akka.Remote and flushes without any database
                --seconds N (2)   --rounds N (15)   --value-bytes N (256)   --only LOAD,...
      watch-fanout   three processes, watchers of every key on all of them, and puts at the leader
                --seconds N (5)   --rounds N (3)   --watchers N (100)   --in-flight N (256)   --value-bytes N (256)
                --check exits with 1 if the figure misses its limit
      embedded  one node of three in this process, as the leader: puts beside etcd's over gRPC, and linearizable reads by its lease
                --seconds N (5)   --rounds N (3)   --value-bytes N (256)   --in-flight N (1000)   --readers N (2)   --peer etcd|none (etcd)
                --check exits with 1 if a figure misses its limit
      memory    private memory of each of three nodes after a load
                --keys N (1000000)   --value-bytes N (256)   --seconds N (20)   --check exits with 1 if the figure misses its limit
      overload  three processes that are offered several times the puts they manage: how many still get through, of what they reach otherwise
                --seconds N (5)   --rounds N (3)   --times N (5)   --value-bytes N (256)   --check exits with 1 if the figure misses its limit
      bulk-elections   three processes that values are loaded into at full speed while a fourth joins and gets a snapshot: elections meanwhile
                --mib N (5120)   --check exits with 1 if there was one
      store     the embedded store beside LMDB and SQLite called from C, in turn (needs gcc and liblmdb-dev, and libsqlite3-dev for SQLite)
                --keys N (1000000)   --rounds N (5)   --only FIGURE,...   --dir FOLDER (the system's for temporary files)
                --open-mib N (1024) size of the file of open-ms   --check exits with 1 if a figure misses its limit
      log       the replicated log alone: flushed appends beside a bare pwrite+fdatasync loop, a thousand entries a flush, and opening
                --rounds N (9)   --dir FOLDER (the system's for temporary files)   --mib N (1024) size of the log that is opened
                --check exits with 1 if a figure misses its limit
      apply     the keyspace alone: log entries of puts applied to a store, of new keys and of keys that are there
                --keys N (1000000)   --rounds N (5)   --dir FOLDER (the system's for temporary files)
      raft      the core alone: three members in memory, batches of 64 entries of 256 bytes
                --rounds N (5)   --entries N (2000000) per round   --check exits with 1 if a figure misses its limit
                --check-alloc the same for the allocated bytes alone, which do not depend on the machine
    """;
const string Check = "--check";
const string CheckAllocation = "--check-alloc";

using var stopping = new CancellationTokenSource();

if (args is ["--help" or "-h" or "help", ..])
{
    Console.WriteLine(Usage);
    return 0;
}

try
{
    var arguments = new Arguments(
        [.. args.Where(argument => argument is not (Check or CheckAllocation))],
        "--seconds", "--value-bytes", "--keys", "--rounds", "--only", "--dir", "--open-mib", "--file", "--mib", "--entries", "--peer",
        "--watchers", "--in-flight", "--readers", "--times", "--of", "--member", "--ports");
    string[] only = arguments.Text("--only", "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    switch (arguments.Verb)
    {
        case "cluster":
            return await ClusterScorecard.RunAsync(only, arguments.Options.Where(option => option.Key != "--only"), args.Contains(Check));
        case RequestsBenchmark.Verb:
            StopInGoodOrder();
            return await RequestsBenchmark.RunAsync(
                new RequestsBenchmarkOptions(
                    TimeSpan.FromSeconds(arguments.Number("--seconds", 5, 1, 3600)),
                    arguments.Number("--rounds", 3, 1, 1_000),
                    arguments.Number("--value-bytes", 256, 0, 1 << 20),
                    only,
                    HasPeer(arguments),
                    args.Contains(Check)),
                stopping.Token);
        case "builds":
            StopInGoodOrder();
            return await new BuildsBenchmark(
                new StandardLoads(arguments.Number("--value-bytes", 256, 0, 1 << 20), only),
                TimeSpan.FromSeconds(arguments.Number("--seconds", 2, 1, 3600)),
                arguments.Number("--rounds", 15, 1, 1_000)).RunAsync(arguments.Text("--of", "").Split(',', StringSplitOptions.RemoveEmptyEntries), stopping.Token);
        case "watch-fanout":
            return await WatchFanout.RunAsync(
                TimeSpan.FromSeconds(arguments.Number("--seconds", 5, 1, 3600)),
                arguments.Number("--rounds", 3, 1, 1_000),
                arguments.Number("--watchers", 100, 1, 10_000),
                arguments.Number("--in-flight", 256, 1, 10_000),
                arguments.Number("--value-bytes", 256, 0, 1 << 20),
                args.Contains(Check),
                stopping.Token);
        case "embedded":
            return await new EmbeddedBenchmark(new EmbeddedBenchmarkOptions(
                TimeSpan.FromSeconds(arguments.Number("--seconds", 5, 1, 3600)),
                arguments.Number("--rounds", 3, 1, 1_000),
                arguments.Number("--value-bytes", 256, 1, 1 << 20),
                arguments.Number("--in-flight", 1_000, 1, 10_000),
                arguments.Number("--readers", 2, 1, 64),
                HasPeer(arguments),
                args.Contains(Check))).RunAsync(stopping.Token);
        case "memory":
            return await MemoryBenchmark.RunAsync(
                arguments.Number("--keys", 1_000_000, 1, 100_000_000),
                arguments.Number("--value-bytes", 256, 0, 1 << 20),
                TimeSpan.FromSeconds(arguments.Number("--seconds", 20, 1, 3600)),
                args.Contains(Check),
                stopping.Token);
        case "overload":
            return await Overload.RunAsync(
                TimeSpan.FromSeconds(arguments.Number("--seconds", 5, 1, 3600)),
                arguments.Number("--rounds", 3, 1, 1_000),
                arguments.Number("--times", 5, 2, 100),
                arguments.Number("--value-bytes", 256, 0, 8 << 10),
                args.Contains(Check),
                stopping.Token);
        case "bulk-elections":
            return await BulkElections.RunAsync(arguments.Number("--mib", 5 << 10, 64, 1 << 20), args.Contains(Check), stopping.Token);
        case "store":
            return StoreBenchmark.Run(new StoreBenchmarkOptions(
                arguments.Number("--keys", 1_000_000, 1_000, 20_000_000),
                arguments.Number("--rounds", 5, 1, 1_000),
                Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath())),
                [.. only.Select(name => StoreFigure.Named(name).Name)],
                arguments.Number("--open-mib", 1024, 1, 1 << 20),
                args.Contains(Check)));
        case "apply":
            return ApplyBenchmark.Run(
                arguments.Number("--keys", 1_000_000, 1_000, 20_000_000),
                arguments.Number("--rounds", 5, 1, 1_000),
                Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath())));
        case "raft":
            return RaftBenchmark.Run(
                arguments.Number("--rounds", 5, 1, 1_000),
                arguments.Number("--entries", 2_000_000, 64, 1_000_000_000),
                isRateChecked: args.Contains(Check),
                isAllocationChecked: args.Contains(Check) || args.Contains(CheckAllocation));
        case "log":
            return LogBenchmark.Run(
                arguments.Number("--rounds", 9, 1, 1_000),
                Path.GetFullPath(arguments.Text("--dir", Path.GetTempPath())),
                arguments.Number("--mib", 1024, 1, 1 << 20),
                args.Contains(Check));
        case BareNode.Verb:
            return await BareNode.RunAsync(
                arguments.Number("--member", 0, 0, 2), [.. arguments.Text("--ports", "").Split(',').Select(int.Parse)], arguments.Text("--dir", Path.GetTempPath()));
        case KilledWriter.Verb:
            return KilledWriter.Write(arguments.Text("--file", ""), (long)arguments.Number("--mib", 1024, 1, 1 << 20) << 20);
        default:
            throw new FormatException($"'{arguments.Verb}' is no verb.");
    }
}
catch (FormatException exception)
{
    Console.Error.WriteLine(exception.Message);
    Console.Error.WriteLine(Usage);
    return 2;
}
catch (Exception exception) when (exception is TimeoutException or InvalidOperationException or OperationCanceledException)
{
    Console.Error.WriteLine($"FAILED: {exception.Message}");
    return 1;
}

// Servers that stand still would not notice the end of this process.
void StopInGoodOrder() => Console.CancelKeyPress += (_, pressed) =>
{
    pressed.Cancel = true;
    stopping.Cancel();
};

static bool HasPeer(Arguments arguments) => arguments.Text("--peer", "etcd") switch
{
    "etcd" => true,
    "none" => false,
    var peer => throw new FormatException($"'--peer {peer}': etcd or none."),
};
