using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Histories;

/// <summary>
/// <c>histories</c>: faults of all kinds, mixed, under clients that use everything that the database promises something
/// about. At the end the history is read from every member, revision by revision, and everything that clients received
/// must follow from it.
/// </summary>
internal static class HistoriesProgram
{
    private const int JoiningMaximum = 6;
    private const int AnsweredPerMinute = 1_000;
    private const int EventsPerMinute = 2_000;
    private const int LeasesPerMinute = 3;
    private const int LeaseReadsMinimum = 20;
    private const int ProblemsShown = 20;
    private const string Configuration = """
        harmony.watch.progress-interval = 500ms
        harmony.limits.request-timeout = 3s
        """;

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan CatchUpMaximum = TimeSpan.FromSeconds(30);

    /// <summary>Runs it.</summary>
    /// <param name="duration">For how long faults continue.</param>
    /// <param name="nodes">How many members.</param>
    /// <param name="seed">Decides everything that chance does not.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public static async Task<int> RunAsync(
        TimeSpan duration, int nodes, int seed, bool hasReadLeases, CancellationToken cancellationToken)
    {
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"histories: {nodes} members, {duration.TotalMinutes:F0} minutes of faults, seed {seed}"));
        var obstacle = NetworkNamespaces.Obstacle();
        if (obstacle is not null)
        {
            Console.WriteLine($"  without partitions: {obstacle}");
        }

        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter((duration * 1.5) + TimeSpan.FromMinutes(6));
        var joining = Math.Min(JoiningMaximum, NetworkNamespaces.NodesMaximum - nodes);
        using var network = obstacle is null ? NetworkNamespaces.Create(nodes + joining) : null;
        await using var cluster = new ClusterProcesses(new ClusterProcessesOptions
        {
            Nodes = nodes,
            JoiningNodes = joining,
            Network = network,
            ExtraConfiguration = Configuration + (hasReadLeases ? ReadLeaseWitness.Setting : ""),
        });
        await cluster.StartAsync(deadline.Token);
        var members = new MemberList(cluster.Nodes);
        var calls = new CallHistory();
        var sender = new CallSender(calls);
        using (var client = ClusterProcesses.Client(ReadTimeout, [.. cluster.Nodes]))
        {
            await DataClients.OpenAccountsAsync(sender, client);
        }

        await using var data = new DataClients(sender, members, seed);
        await using var leases = new LeaseClients(sender, members, seed);
        await using var watches = new WatchClients(members, data, leases, seed);
        await using var compactor = new Compactor(members, seed);
        var random = new Random(seed);
        var faults = new FaultMix(new FaultInjector(cluster, members, network, random), calls, data.Writers, random);
        var witness = new ReadLeaseWitness(cluster);
        Task run = faults.RunAsync(duration, mayCut: network is not null, joining, deadline.Token);
        await (hasReadLeases ? witness.FollowAsync(run, deadline.Token) : run);
        var calm = Stopwatch.GetTimestamp();
        await data.StopAsync();
        await leases.StopAsync();
        faults.Calm.Add((calm, Stopwatch.GetTimestamp()));
        await compactor.StopAsync();

        var (history, differences) = await ReadAsync(sender, members, calls, compactor, deadline.Token);
        await watches.CatchUpAsync(history, CatchUpMaximum, deadline.Token);
        await watches.StopAsync();
        var verdict = new Verdict(history, calls);
        differences.ForEach(verdict.Add);
        verdict.JudgeCalls();
        verdict.JudgeWatches(watches.Watches, watches.Running, faults.Calm);
        verdict.JudgeLeases(leases.Leases, faults.Calm);
        if (compactor.Complaint is { } complaint)
        {
            verdict.Add(complaint);
        }

        var exitCode = hasReadLeases ? witness.Require(LeaseReadsMinimum) : 0;
        return exitCode | Conclude(verdict, faults, compactor, duration, network is not null, () =>
            verdict.Save(seed, faults.Log, watches.Watches, leases.Leases));
    }

    // Reads everything from every member, locally and linearizably, and then its history up to the last revision that
    // any client received. The compacted history comes from the compactor's watch.
    private static async Task<(RevisionHistory History, List<string> Differences)> ReadAsync(
        CallSender sender,
        MemberList members,
        CallHistory calls,
        Compactor compactor,
        CancellationToken cancellationToken)
    {
        foreach (var node in members.Nodes)
        {
            using var client = ClusterProcesses.Client(ReadTimeout, node);
            await sender.SendAsync(client, (id, now) => new RecordedCall(id, now) { Reads = TestKeys.All });
            await sender.SendAsync(
                client, (id, now) => new RecordedCall(id, now) { Reads = TestKeys.All, IsSerializable = true });
        }

        var last = calls.Calls.Max(c => c.Revision);
        var histories = new List<RevisionHistory>();
        foreach (var node in members.Nodes)
        {
            using var client = ClusterProcesses.Client(ReadTimeout, node);
            histories.Add(RevisionHistory.Of(
            [
                .. compactor.Compacted,
                .. await EventsAsync(
                    client, Math.Max(RevisionHistory.Empty + 1, compactor.Revision), last, cancellationToken),
            ]));
        }

        return (histories[0],
        [
            .. histories.Skip(1).Select(histories[0].DifferenceTo).OfType<string>().Select(d => $"members differ: {d}"),
        ]);
    }

    private static async Task<List<KeyEvent>> EventsAsync(
        Server.Client.EtcdClient client, long first, long last, CancellationToken cancellationToken)
    {
        var events = new List<KeyEvent>();
        var request = new WatchCreateRequest
        {
            Key = ClusterClient.Bytes(TestKeys.All.Key),
            RangeEnd = ClusterClient.Bytes(TestKeys.All.End),
            StartRevision = first,
        };
        using var longest = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        longest.CancelAfter(ReadTimeout);
        await foreach (var response in client.WatchAsync(request, longest.Token))
        {
            events.AddRange(response.Events.Select(KeyEvent.From).Where(e => e.Revision <= last));
            if (response.Canceled || (response.Events.Count > 0 && response.Events[^1].Kv.ModRevision >= last))
            {
                break;
            }
        }

        return events;
    }

    private static int Conclude(
        Verdict verdict, FaultMix faults, Compactor compactor, TimeSpan duration, bool mayCut, Func<string> save)
    {
        foreach (var problem in verdict.Problems.Take(ProblemsShown))
        {
            Console.WriteLine($"VIOLATION {problem}");
        }

        var figures = new Figures();
        foreach (var (kind, name) in new[]
        {
            (FaultKind.Kill, "kills"), (FaultKind.Pause, "pauses"), (FaultKind.Partition, "partitions"),
            (FaultKind.LeaderMove, "leader-moves"),
            (FaultKind.Replacement, "replacements"),
        })
        {
            figures.Add($"histories-{name}", faults.Counts[kind], "faults");
        }

        figures.Add("histories-compactions", compactor.Count, "compactions");
        figures.Add("histories-recovery-median", faults.Recoveries.Milliseconds(0.5), "ms");
        figures.Add("histories-recovery-worst", faults.Recoveries.Milliseconds(1), "ms");
        verdict.AddTo(figures);
        figures.Add("histories-violations", verdict.Problems.Count, "violations");
        figures.Print(Console.Out);
        if (verdict.Problems.Count > 0)
        {
            Console.WriteLine($"FAILED: {verdict.Problems.Count} violations; everything is in {save()}");
            return 1;
        }

        var minutes = duration.TotalMinutes;
        if (verdict.ReadsCompared < AnsweredPerMinute * minutes || verdict.WatchEvents < EventsPerMinute * minutes
            || verdict.Bookmarks == 0 || compactor.Count == 0 || verdict.LeasesExpired < LeasesPerMinute * minutes
            || faults.Counts.Any(c => c.Value == 0 && (mayCut || c.Key != FaultKind.Partition)))
        {
            Console.WriteLine("FAILED: it proved nothing: too little was done, or to the cluster");
            return 1;
        }

        Console.WriteLine("ok: all that clients were told follows from one history");
        return 0;
    }
}
