using System.Diagnostics;
using System.Globalization;
using HarmonyDB.Benchmarks.Cluster.Load;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// <c>bulk-elections</c>: elections while values are loaded at full speed and a snapshot goes to a node that joins.
/// There should be none.
/// </summary>
internal static class BulkElections
{
    // As much as one frame of the generator holds with its key.
    private const int ValueBytes = 12 << 10;
    private const int InFlight = 256;
    private const int RetainedShare = 8;
    private const int RetainedMebibytesMaximum = 1024;
    private const int RetainedMebibytesMinimum = 8;
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(10);

    /// <summary>Runs it.</summary>
    /// <param name="mebibytes">How much is loaded.</param>
    /// <param name="check">Whether an election is a failure.</param>
    /// <param name="cancellationToken">Gives up.</param>
    public static async Task<int> RunAsync(int mebibytes, bool check, CancellationToken cancellationToken)
    {
        var value = new byte[ValueBytes];
        new Random(1).NextBytes(value);
        var keys = (int)(((long)mebibytes << 20) / ValueBytes);
        var retained = Math.Clamp(mebibytes / RetainedShare, RetainedMebibytesMinimum, RetainedMebibytesMaximum);
        var segment = retained < RetainedMebibytesMaximum ? "harmony.log.segment-bytes = 4MiB" : "";
        await using var cluster = new HarmonyServers(new ClusterProcessesOptions
        {
            JoiningNodes = 1,
            ExtraConfiguration = $"harmony.log.retain-bytes = {retained}MiB\n{segment}",
        });
        await cluster.StartAsync(cancellationToken);
        await cluster.ResumeAsync(cancellationToken);
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture, $"{keys:N0} values of {ValueBytes} bytes, the log keeps {retained} MiB"));
        var nodes = cluster.Processes;
        using var client = ClusterProcesses.Client(TimeSpan.FromSeconds(10), [.. cluster.Nodes]);
        var first = await StatusAsync(cluster, cancellationToken);
        var clock = Stopwatch.StartNew();
        var load =
            new Workload { Templates = [RequestTemplate.Put(value)], Keys = keys, InFlight = InFlight, InOrder = true };
        var loading = Task.Run(() =>
        {
            var failures = LoadRun.Fill(cluster, load);
            return (Failed: failures.Values.Sum(), clock.Elapsed);
        }, cancellationToken);

        while ((await StatusAsync(cluster, cancellationToken)).Revision < first.Revision + (keys / 2)
            && !loading.IsCompleted)
        {
            await Task.Delay(PollInterval, cancellationToken);
        }

        var wasLoading = !loading.IsCompleted;
        var joiner = nodes.PrepareJoining(cluster.Nodes);
        var added = await client.MemberAddAsync(
            new MemberAddRequest { PeerURLs = { $"tcp://{nodes.RaftAddress(joiner)}" } }, cancellationToken);
        joiner.Start();
        var joined = await JoinedAsync(client, added.Member.ID, clock, cancellationToken);
        var (failed, loaded) = await loading;
        var last = await StatusAsync(cluster, cancellationToken);

        var figures = new Figures();
        figures.Add("bulk-elections", last.Term - first.Term, "elections");
        figures.Add("bulk-load-seconds", loaded.TotalSeconds, "s");
        figures.Add("bulk-load-mib-per-second", mebibytes / loaded.TotalSeconds, "MiB/s");
        figures.Add("bulk-join-seconds", joined.TotalSeconds, "s");
        figures.Add("bulk-failures", failed, "operations");
        var exitCode = ClusterFigure.Report(figures, check);
        if (!wasLoading)
        {
            Console.WriteLine("FAILED: all was loaded before the node joined; ask for more with --mib");
            return 1;
        }

        return failed > 0 ? 1 : exitCode;
    }

    // The term only grows, so every campaign, successful or not, shows in it.
    private static async Task<(long Revision, double Term)> StatusAsync(
        HarmonyServers cluster, CancellationToken cancellationToken)
    {
        var statuses = await Task.WhenAll(
            cluster.Nodes.Select(n => cluster.Processes.TryStatusAsync(n, cancellationToken)));
        var answers = statuses.OfType<StatusResponse>().ToList();
        return answers.Count == 0 ? (0, 0) : (answers.Max(s => s.Header.Revision), answers.Max(s => s.RaftTerm));
    }

    private static async Task<TimeSpan> JoinedAsync(
        EtcdClient client, ulong id, Stopwatch clock, CancellationToken cancellationToken)
    {
        var began = clock.Elapsed;
        while (clock.Elapsed - began < JoinTimeout)
        {
            try
            {
                var list = await client.MemberListAsync(new MemberListRequest(), cancellationToken);
                if (list.Members.Any(m => m.ID == id && !m.IsLearner))
                {
                    return clock.Elapsed - began;
                }
            }
            catch (EtcdException)
            {
                // Too busy to respond: retry.
            }

            await Task.Delay(PollInterval, cancellationToken);
        }

        throw new TimeoutException($"The node that joined did not vote within {JoinTimeout.TotalMinutes:F0} minutes.");
    }
}
