using HarmonyDB.Faults;
using HarmonyDB.Faults.Applications;
using HarmonyDB.Faults.BitFlips;
using HarmonyDB.Faults.ClockSteps;
using HarmonyDB.Faults.Collections;
using HarmonyDB.Faults.Commits;
using HarmonyDB.Faults.Connected;
using HarmonyDB.Faults.Contention;
using HarmonyDB.Faults.CrashImages;
using HarmonyDB.Faults.Databases;
using HarmonyDB.Faults.Dataless;
using HarmonyDB.Faults.Day;
using HarmonyDB.Faults.Day.Shop;
using HarmonyDB.Faults.DiskFull;
using HarmonyDB.Faults.DiskStall;
using HarmonyDB.Faults.FlushOrder;
using HarmonyDB.Faults.Histories;
using HarmonyDB.Faults.InjectedErrors;
using HarmonyDB.Faults.IoErrors;
using HarmonyDB.Faults.Journal;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Faults.Kills;
using HarmonyDB.Faults.LargeEntries;
using HarmonyDB.Faults.Lifecycle;
using HarmonyDB.Faults.Membership;
using HarmonyDB.Faults.Partitions;
using HarmonyDB.Faults.Pauses;
using HarmonyDB.Faults.Platform;
using HarmonyDB.Faults.PowerCuts;
using HarmonyDB.Faults.ScriptErrors;
using HarmonyDB.Faults.SystemCalls;
using HarmonyDB.Faults.UnreadableSectors;
using HarmonyDB.Faults.Upgrade;
using HarmonyDB.Testing;

const string Usage = """
    usage: HarmonyDB.Faults VERB [OPTION VALUE] ...

      day           an application with every feature and default settings goes through planned operations and faults;
                    no data may be wrong, and no call may fail in a planned operation (needs root, iproute2 and cc)
                    --minutes N (one short round)  --store-mib N (16; 1024 with --minutes)  --seed N (random)
                    --round-trip-ms N (2)  --flush-ms N (2)  --only NAME,NAME (all): restart, scale, volume,
                    defragment, certificates, kill, bucket, slow-disks, freeze, cut, burst-failover, bursts, down,
                    partition
      kill-leader   kills the leader repeatedly under load; no acknowledged write may be lost
                    --rounds N (10)  --nodes N (3)  --writers N (8)  --seed N (random)
      kills         kills one, two or all members under load; no write may be lost and no read be stale
                    --kills N (100)  --seed N (random)
      pauses        pauses members (SIGSTOP) for up to --longest seconds; no read may be stale. Finally pauses all
                    at once; the leader must stay
                    --pauses N (50)  --longest N (30)  --read-leases on|off (by the seed)  --seed N (random)
      partitions    partitions the network; the minority must reject what needs a quorum, and no acknowledged write
                    may be lost (needs root and iproute2)
                    --rounds N (10)  --nodes N (3)  --members listed|akka-cluster (listed)  --seed N (random)
      histories     mixes kills, pauses, partitions, membership changes and leadership transfers, and checks the
                    history of all puts, transactions, reads, watches and leases
                    --minutes N (10)  --nodes N (3)  --read-leases on|off (by the seed)  --seed N (random)
      power-cuts    cuts the power of all members under load; no acknowledged write may be lost (needs root and
                    xfsprogs)
                    --cuts N (100)  --file-system xfs|ext4 (xfs)  --seed N (random)
      injected-errors
                    fails system calls of a node; nothing unflushed may be acknowledged (needs strace)
                    --rounds N (5)  --seed N (random)
      script-errors fails each file system call of a scripted run in turn; durable data must survive (needs strace)
                    --indexes N (all) calls of each kind at most  --jobs N (processors)
      leader-stall  stalls the leader's disk for 1 s, 5 s and --longest; another member must lead soon, with no lost
                    write or stale read (needs root)
                    --rounds N (3)  --longest N (30)  --seed N (random)
      disk-stall    stalls a follower's disk for 3 s, three times a minute, under full load; no election may start
                    (needs root)
                    --minutes N (10) or --seconds N  --writers N (64)
      unreadable-sectors
                    makes part of a store unreadable; the rest must be read and salvaged (needs root)
      membership    members join, vote, lead, leave and are replaced under load; no acknowledged write may be lost
                    --rounds N (10)  --writers N (8)
      dataless      a node without data works on while the leader is killed or stopped; no caller may see an error
                    --rounds N (50)  --seed N (random)
      journal       sharded actors and a projection under kills, pauses and partitions; no event may be lost,
                    repeated or skipped
                    --rounds N (30)  --seed N (random)
      connected     two applications with a connection string, TLS and expiring tokens, under kills, cut connections,
                    pauses, restarts and new logins; nothing may be lost or doubled, and no actor may stop
                    --rounds N (48)  --seed N (random)  --release VERSION (none): the servers begin on the last release
                    --through A,B (list,balancer): each is list, balancer, name (needs root), nginx or haproxy
      databases     two databases in one Akka.Cluster of six under kills and partitions; no event may be lost, and
                    one must work while the other has no quorum (needs root and iproute2)
                    --rounds N (6)  --seed N (random)
      collections   random transactions over all types, and a queue whose consumers' clocks are an hour apart, under
                    kills, pauses and partitions; then without each kind of guard, which its checker must notice
                    --rounds N (20)  --seed N (random)
      commits       transactions that mix reads of entries, streams and tags on embedded and connected nodes, under
                    crashes and partitions; they must be strictly serializable
                    --rounds N (12)  --read-leases on|off (by the seed)  --seed N (random)
      contention    transfers, a stock and unique names that 40 callers want at once, under crashes of leaders and
                    applications; they must be strictly serializable
                    --rounds N (12)  --seed N (random)
      lifecycle     restarts, moves, wipes, scales and restores the nodes of a sharded application, waiting only for
                    readiness; one database may serve, and no event may be lost
                    --rounds N (35)  --seed N (random)
      large-entries deletes, revokes and compacts all keys at once under 512 MiB, with a kill in each (needs prlimit)
                    --count N (5000000) keys
      clock-steps   wall clocks step back and forward during an outage; a leader must emerge within 5 s
                    (needs root and cc)
                    --rounds N (4)
      leases        partitions, pauses and kills in an Akka.Cluster; never two holders of a lease or two singletons,
                    and exactly one side survives (needs root and iproute2)
                    --rounds N (9)  --splits N (1) more without a quorum  --nodes N (5), 3 with data  --seed N (random)
      blocked-pool  tasks block the leader's thread pool for 3 s; there must be no election
                    --rounds N (10)  --tasks N (64)  --min-pool-threads N|off (the default setting)
                    --transport sockets|dotnetty (by the seed)  --seed N (random)
      upgrade       replaces servers of the last release one by one under clients, with leader kills and a rollback;
                    then the nodes of a sharded application, one of them without data
                    --release VERSION (the last of tests/releases.txt)  --seed N (random)
      system-calls  compares the system calls of log and store with the simulated disk's record (needs strace)
      flush-order   proves from a trace of system calls that every acknowledged write was flushed first
                    --writers N (64)  --writes N (2000)

    Applications use DotNetty with an even seed, and sockets with an odd one.

    On a simulated disk; a case that fails is printed with the options that repeat it alone:

      crash-images   a power cut after every operation of recorded histories of log and store, with torn sectors
                     --count N (1000000)  --seed N (1)  --jobs N (processors)  --history N  --prefix N  --image N
      crash-recovery power cuts in the recovery from a power cut, two and three deep
                     --count N (200000)  --seed N (1)  --jobs N (processors)  --history N  --prefix N  --image N
      bit-flips      flips bits in log, store and snapshot; corruption must be detected, never served
                     --count N (2000000)  --seed N (1)  --jobs N (processors)  --image N
      disk-full      a full disk at every write and allocation; reads must continue, and writes resume with space
                     --count N (2) scripts of each kind  --seed N (1)  --jobs N (processors)  --history N  --prefix N
      io-errors      every call of scripted work fails in turn with EIO, ENOSPC, EDQUOT, EROFS, EINTR or a short count
                     --count N (4) scripts of each kind  --seed N (1)  --jobs N (processors)  --history N  --prefix N
                     --image N
    """;

using var stopping = new CancellationTokenSource();
Console.CancelKeyPress += (_, pressed) =>
{
    pressed.Cancel = true;
    stopping.Cancel();
};

if (args is ["--help" or "-h" or "help", ..])
{
    Console.WriteLine(Usage);
    return 0;
}

try
{
    var arguments = new Arguments(
        args,
        "--splits", "--tasks", "--min-pool-threads", "--transport", "--settings", "--through",
        "--only", "--store-mib", "--round-trip-ms", "--flush-ms", "--read-leases",
        "--rounds", "--nodes", "--members", "--writers", "--writes", "--seed", "--minutes", "--kills", "--pauses",
        "--longest", "--cuts", "--file-system", "--folder", "--seconds",
        "--case", "--indexes", "--count", "--jobs", "--history", "--prefix", "--image", "--release");
    var seed = arguments.Number("--seed", Random.Shared.Next(), 0, int.MaxValue);
    string transport = arguments.Text("--transport", Transports.Of(seed));
    bool hasReadLeases = arguments.Text("--read-leases", seed % 2 == 0 ? "on" : "off") switch
    {
        "on" => true,
        "off" => false,
        var other => throw new FormatException($"'--read-leases {other}': on or off."),
    };
    switch (arguments.Verb)
    {
        case "day":
            return await DayRun.RunAsync(DayOptions.Parse(arguments, seed), stopping.Token);
        case ShopHost.Verb:
            return await ShopHost.RunAsync(arguments.Text("--settings", ""));
        case "kill-leader":
            var options = new KillLeaderOptions(
                arguments.Number("--rounds", 10, 1, 10_000),
                arguments.Number("--nodes", 3, 3, 7),
                arguments.Number("--writers", 8, 1, 1_000),
                seed);
            return await KillLeaderProgram.RunAsync(options, stopping.Token);
        case "kills":
            return await KillsProgram.RunAsync(arguments.Number("--kills", 100, 1, 100_000), seed, stopping.Token);
        case "pauses":
            return await PausesProgram.RunAsync(
                arguments.Number("--pauses", 50, 1, 10_000), arguments.Number("--longest", 30, 1, 300), seed,
                hasReadLeases, stopping.Token);
        case "partitions":
            return await PartitionsProgram.RunAsync(
                arguments.Number("--rounds", 10, 1, 10_000), arguments.Number("--nodes", 3, 3, 7),
                arguments.Text("--members", "listed"), seed, stopping.Token);
        case "histories":
            return await HistoriesProgram.RunAsync(
                TimeSpan.FromMinutes(arguments.Number("--minutes", 10, 1, 600)), arguments.Number("--nodes", 3, 3, 5),
                seed, hasReadLeases, stopping.Token);
        case "power-cuts":
            return await PowerCutsProgram.RunAsync(
                arguments.Number("--cuts", 100, 1, 100_000), arguments.Text("--file-system", "xfs"), seed,
                stopping.Token);
        case "injected-errors":
            return await InjectedErrorsProgram.RunAsync(
                arguments.Number("--rounds", 5, 1, 1_000), seed, stopping.Token);
        case "disk-stall":
            int minutes = arguments.Number("--minutes", 10, 1, 600);
            return await DiskStallProgram.RunAsync(
                TimeSpan.FromSeconds(arguments.Number("--seconds", 60 * minutes, 10, 36_000)),
                arguments.Number("--writers", 64, 1, 1_000),
                stopping.Token);
        case "membership":
            return await MembershipProgram.RunAsync(
                arguments.Number("--rounds", 10, 1, 100), arguments.Number("--writers", 8, 1, 1_000), stopping.Token);
        case "dataless":
            return await DatalessRun.RunAsync(arguments.Number("--rounds", 50, 1, 10_000), seed, stopping.Token);
        case "journal":
            return await JournalRun.RunAsync(arguments.Number("--rounds", 30, 1, 1_000), seed, stopping.Token);
        case "connected":
            return await ConnectedRun.RunAsync(
                arguments.Number("--rounds", 48, 1, 1_000), arguments.Text("--through", "list,balancer"),
                arguments.Text("--release", ""), seed, stopping.Token);
        case ConnectedNode.Verb:
            return await ConnectedNode.RunAsync(arguments, seed);
        case "databases":
            return await DatabasesRun.RunAsync(arguments.Number("--rounds", 6, 1, 1_000), seed, stopping.Token);
        case DatabasesNode.Verb:
            return await DatabasesNode.RunAsync(arguments, transport, seed);
        case JournalNode.Verb:
            return await JournalNode.RunAsync(
                arguments.Text("--members", "").Split(','),
                arguments.Number("--nodes", 0, 0, JournalNode.Members),
                arguments.Text("--case", "") == "founder",
                arguments.Text("--folder", ""),
                transport,
                seed);
        case "collections":
            return await CollectionsRun.RunAsync(arguments.Number("--rounds", 20, 1, 1_000), seed, stopping.Token);
        case "commits":
            return await CommitsRun.RunAsync(
                arguments.Number("--rounds", 12, 0, 1_000), hasReadLeases, seed, stopping.Token);
        case "contention":
            return await ContentionRun.RunAsync(arguments.Number("--rounds", 12, 0, 1_000), seed, stopping.Token);
        case QueueWorker.Verb:
            return await QueueWorker.RunAsync(
                arguments.Text("--members", "").Split(','),
                TimeSpan.FromMinutes(arguments.Number("--minutes", 0, 0, 60)),
                seed);
        case "lifecycle":
            return await LifecycleRun.RunAsync(arguments.Number("--rounds", 35, 1, 1_000), seed, stopping.Token);
        case LifecycleNode.Verb:
            return await LifecycleNode.RunAsync(
                arguments.Text("--members", ""), arguments.Text("--folder", ""), transport, seed);
        case "large-entries":
            return await LargeEntriesRun.RunAsync(
                arguments.Number("--count", 5_000_000, 1_000, 100_000_000), stopping.Token);
        case "clock-steps":
            return await ClockStepsProgram.RunAsync(arguments.Number("--rounds", 4, 1, 1_000), stopping.Token);
        case "leases":
            return await LeasesRun.RunAsync(
                arguments.Number("--rounds", 9, 0, 1_000),
                arguments.Number("--splits", 1, 0, 1_000),
                arguments.Number("--nodes", 5, 3, NetworkNamespaces.NodesMaximum),
                seed);
        case "blocked-pool":
            return await BlockedPoolRun.RunAsync(
                arguments.Number("--rounds", 10, 1, 1_000),
                arguments.Number("--tasks", 64, 1, 1_000),
                arguments.Options.GetValueOrDefault("--min-pool-threads"),
                transport);
        case Application.Verb:
            return await Application.RunAsync(arguments.Text("--settings", ""));
        case "upgrade":
            return await UpgradeProgram.RunAsync(
                Release.ParseLast(arguments.Text("--release", Release.Last.Name)), seed, stopping.Token);
        case "unreadable-sectors":
            return UnreadableSectorsProgram.Run(stopping.Token);
        case "system-calls":
            return await SystemCallsProgram.RunAsync(stopping.Token);
        case SystemCallsProgram.ScriptVerb:
            return DiskScript.RunAlone(arguments.Text("--folder", Environment.CurrentDirectory));
        case PlatformCases.Verb:
            return PlatformCases.Run(
                arguments.Text("--case", ""), arguments.Text("--folder", Environment.CurrentDirectory));
        case "script-errors":
            return ScriptErrorsProgram.Run(
                arguments.Number("--indexes", 100_000, 1, 100_000),
                arguments.Number("--jobs", Environment.ProcessorCount, 1, 64),
                stopping.Token);
        case "leader-stall":
            return await LeaderStallProgram.RunAsync(
                arguments.Number("--rounds", 3, 1, 1_000), arguments.Number("--longest", 30, 5, 300), seed,
                stopping.Token);
        case "flush-order":
            return await FlushOrderProgram.RunAsync(
                arguments.Number("--writers", 64, 1, 10_000),
                arguments.Number("--writes", 2_000, 1, 1_000_000),
                stopping.Token);
        case "crash-images":
            return CrashImagesProgram.Run(CrashOptions.Parse(arguments, 1_000_000), stopping.Token);
        case "crash-recovery":
            return CrashRecoveryProgram.Run(CrashOptions.Parse(arguments, 200_000), stopping.Token);
        case "bit-flips":
            return BitFlipsProgram.Run(CrashOptions.Parse(arguments, 2_000_000), stopping.Token);
        case "disk-full":
            var fullScripts = CrashOptions.Parse(arguments, 2);
            Console.WriteLine(
                $"disk-full: {fullScripts.Count} scripts each of {DiskFullRun.Steps} steps for log, store and folder, "
                + $"seed {fullScripts.Seed}");
            return new DiskFullRun(fullScripts).Run(stopping.Token);
        case "io-errors":
            var errorScripts = CrashOptions.Parse(arguments, 4);
            Console.WriteLine(
                $"io-errors: {errorScripts.Count} scripts each of {IoErrorsRun.Steps} steps for log, store and folder, "
                + $"seed {errorScripts.Seed}");
            return new IoErrorsRun(errorScripts).Run(stopping.Token);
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
catch (Exception exception)
    when (exception is TimeoutException or InvalidOperationException or OperationCanceledException)
{
    Console.Error.WriteLine($"FAILED: {exception.Message}");
    return 1;
}
