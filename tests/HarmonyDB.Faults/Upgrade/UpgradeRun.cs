using Google.Protobuf;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Faults.Registers;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Upgrade;

/// <summary>
/// Replaces three servers of the last release one by one under clients, with leader kills, snapshot transfers in
/// both directions and a rollback. No acknowledged write may be lost, and histories must be linearizable.
/// </summary>
internal sealed class UpgradeRun(
    ClusterProcesses cluster, WriteHistory history, string released, int oldVersion,
    CancellationToken cancellationToken)
{
    private const int WriterCount = 4;
    private const int NewVersion = Messages.ClusterVersion.Newest;
    private const string Hold = "harmony.cluster.auto-upgrade = off\n";

    // A short log, so that a member that is away for a few seconds needs a snapshot.
    private const string ShortLog = """
        harmony {
          limits.max-request-bytes = 128KiB
          log { segment-bytes = 256KiB, retain-bytes = 1MiB, retain-for-followers-bytes = 1MiB }
          store { checkpoint-bytes = 1MiB, checkpoint-interval = 1s }
        }
        """;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly string _current = AppContext.BaseDirectory;

    public static async Task<int> RunAsync(
        Release release, string released, int seed, CancellationToken cancellationToken)
    {
        Console.WriteLine($"upgrade: three servers from {release.Name} to this build, seed {seed}");
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(TimeSpan.FromMinutes(8));
        var history = new WriteHistory();
        var registers = new RegisterHistory();
        using var archive = new UpgradeArchive();
        string settings = $"{ShortLog}\n{archive.Settings}{ReadLeaseWitness.Setting}";
        await using var cluster = new ClusterProcesses(
            new ClusterProcessesOptions { ProgramFolder = released, ExtraConfiguration = settings, JoiningNodes = 1 });
        await cluster.StartAsync(deadline.Token);

        // The base is the old release's, so a restore replays the whole run.
        await archive.UploadedAsync(cluster, deadline.Token);

        var run = new UpgradeRun(cluster, history, released, release.ClusterVersion, deadline.Token);
        await using (var writers = new Writers(history, cluster.Nodes, WriterCount, Pause))
        await using (var clients = new RegisterClients(registers, cluster.Nodes, 1, Timeout, Pause, seed))
        await using (var job = new UpgradeJob(cluster, released, deadline.Token))
        {
            await job.StartAsync();
            NodeProcess[] order = [.. cluster.Nodes];
            new Random(seed).Shuffle(order);
            await run.UpgradeTwoAsync(order[0], order[1]);
            if (release.ClusterVersion < NewVersion)
            {
                await run.RaiseVersionAsync(order[0], order[2]);
                await run.TryOldNodesAsync(order[0]);
            }
            else
            {
                await run.FinishAndGoBackAsync(order[1], order[2]);
            }

            await run.ExpectLeaseReadsAsync();
            await job.GoBackAndCheckAsync();
        }

        await run.RestoreAsync(archive);
        return await Judgement.RunAsync(cluster, history, registers, new Figures(), deadline.Token);
    }

    private async Task UpgradeTwoAsync(NodeProcess first, NodeProcess second)
    {
        await ReplaceAsync(first, _current, bySnapshot: true);
        await KillLeaderAsync();
        await LeadAsync(first);
        await KillLeaderAsync();
        await ReplaceAsync(second, _current);

        // The rollback: the old release opens what the new one wrote, and installs a snapshot from a new leader.
        await LeadAsync(second);
        await ReplaceAsync(first, released, bySnapshot: true);
        await LeadAsync(first);
        await ReplaceAsync(first, _current);
    }

    // Between releases of one cluster version, a member can go back even after all have been upgraded.
    private async Task FinishAndGoBackAsync(NodeProcess upgraded, NodeProcess last)
    {
        await ReplaceAsync(last, _current);
        await KillLeaderAsync();
        await ReplaceAsync(upgraded, released);
        await LeadAsync(upgraded);
        await ExpectVersionAsync(oldVersion);
    }

    private async Task RaiseVersionAsync(NodeProcess first, NodeProcess last)
    {
        await ExpectCommandAsync(
            first, succeeds: false, $"{last.Name} (supports version {oldVersion})", "upgrade", "finalize");

        await File.AppendAllTextAsync(last.ConfigurationFile, $"\n{Hold}", cancellationToken);
        await ReplaceAsync(last, _current);
        await KillLeaderAsync();
        await ExpectVersionAsync(oldVersion);
        await ExpectCommandAsync(first, succeeds: true, $"version {NewVersion}", "upgrade", "finalize");
        await KillLeaderAsync();
        await ExpectVersionAsync(NewVersion);
    }

    private async Task TryOldNodesAsync(NodeProcess member)
    {
        NodeProcess joining = cluster.PrepareJoining(cluster.Nodes);
        await ExpectCommandAsync(
            member, succeeds: true, "", "member", "add", cluster.RaftAddress(joining), "--learner");
        joining.Start();
        await ExpectStopAsync(joining, $"the cluster is at version {NewVersion}");

        SystemCommand.TryRun("kill", ["-TERM", $"{member.ProcessId}"], out _);
        await member.EndedAsync(cancellationToken);
        Start(member, released);
        await ExpectStopAsync(member, $"The keyspace has format {Keyspace.KeyspaceLayout.NewestFormat}");
        await ReplaceAsync(member, _current);
    }

    // As long as a member can go back, the old release must also restore what the new one has uploaded.
    private async Task RestoreAsync(UpgradeArchive archive)
    {
        await archive.UploadedAsync(cluster, cancellationToken);
        string[] programs = oldVersion == NewVersion ? [_current, released] : [_current];
        foreach (string program in programs)
        {
            await archive.CheckRestoreAsync(program, history, cancellationToken);
            Console.WriteLine($"  the {(program == released ? "old" : "new")} release restored every write");
        }
    }

    private async Task ReplaceAsync(NodeProcess node, string program, bool bySnapshot = false)
    {
        Console.WriteLine(
            $"  {node.Name} becomes {(program == released ? "old" : "new")}{(bySnapshot ? ", by a snapshot" : "")}");
        node.Kill();
        int installed = CountSnapshots(node);
        if (bySnapshot)
        {
            await OutrunLogAsync([.. cluster.Nodes.Except([node])]);
        }

        Start(node, program);
        await ProgressAsync();
        if (bySnapshot && CountSnapshots(node) == installed)
        {
            throw new InvalidOperationException($"{node.Name} caught up without a snapshot:\n{node.LastOutput()}");
        }
    }

    // Writes until every running member has deleted the log segments that it has now.
    private async Task OutrunLogAsync(NodeProcess[] running)
    {
        string[] segments =
            [.. running.SelectMany(node => Directory.GetFiles(Path.Combine(node.DataFolder, "log"), "*.log"))];
        using EtcdClient client = ClusterProcesses.Client(Timeout, running);
        var ballast = new PutRequest
        {
            Key = ByteString.CopyFromUtf8($"{WriteHistory.UnrecordedPrefix}ballast"),
            Value = ByteString.CopyFrom(new byte[64 << 10]),
        };
        while (segments.Any(File.Exists))
        {
            // A failure is a leader change; the next put follows it.
            await ((Task)client.PutAsync(ballast, cancellationToken))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            cancellationToken.ThrowIfCancellationRequested();
        }
    }

    private static void Start(NodeProcess node, string program)
    {
        node.ProgramFolder = program;
        node.Start();
    }

    private async Task ExpectLeaseReadsAsync()
    {
        Console.WriteLine("  followers must read under leases");
        var witness = new ReadLeaseWitness(cluster);
        while (witness.FollowerReads == 0)
        {
            await ProgressAsync();
            await witness.SampleAsync(cancellationToken);
        }
    }

    private async Task KillLeaderAsync()
    {
        NodeProcess leader = await cluster.LeaderAsync(cluster.Nodes, cancellationToken);
        Console.WriteLine($"  the leader {leader.Name} is killed");
        leader.Kill();
        await Progress.WaitAsync(cluster.Nodes, history, WriterCount, cancellationToken);
        leader.Start();
        await ProgressAsync();
    }

    private async Task LeadAsync(NodeProcess node)
    {
        using EtcdClient client = ClusterProcesses.Client(Timeout, node);
        var request = new MoveLeaderRequest
        {
            TargetID = (await client.StatusAsync(cancellationToken)).Header.MemberId,
        };
        while (await cluster.LeaderAsync(cluster.Nodes, cancellationToken) is var leader && leader != node)
        {
            await ((Task)client.MoveLeaderAsync(leader.Endpoint, request, cancellationToken))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await ProgressAsync();
    }

    private async Task ProgressAsync()
    {
        await Progress.AllCaughtUpAsync(cluster, cancellationToken);
        await Progress.WaitAsync(cluster.Nodes, history, 10 * WriterCount, cancellationToken);
    }

    private async Task ExpectVersionAsync(int version)
    {
        foreach (NodeProcess node in cluster.Nodes)
        {
            StatusResponse? status = await cluster.TryStatusAsync(node, cancellationToken);
            if (status?.ClusterVersion != version)
            {
                throw new InvalidOperationException($"{node.Name} should be at cluster version {version}: {status}");
            }
        }
    }

    // Retried, because the nodes learn each other's versions by probes, once a second.
    private async Task ExpectCommandAsync(NodeProcess node, bool succeeds, string expected, params string[] command)
    {
        string[] arguments =
            [Path.Combine(_current, NodeProcess.ProgramName), .. command, "--endpoints", $"{node.Endpoint}"];
        for (int attempt = 1; ; attempt++)
        {
            if (SystemCommand.TryRun("dotnet", arguments, out string output) == succeeds
                && output.Contains(expected, StringComparison.Ordinal))
            {
                return;
            }

            if (attempt == 10)
            {
                throw new InvalidOperationException($"harmony {string.Join(' ', command)} printed: {output}");
            }

            await ProgressAsync();
        }
    }

    private async Task ExpectStopAsync(NodeProcess node, string reason)
    {
        if (await node.EndedAsync(cancellationToken) == 0
            || !node.LastOutput().Contains(reason, StringComparison.Ordinal))
        {
            throw new InvalidOperationException(
                $"{node.Name} should have failed with \"{reason}\":\n{node.LastOutput()}");
        }

        Console.WriteLine($"  {node.Name} of the old release stopped: {reason}");
    }

    private static int CountSnapshots(NodeProcess node) =>
        File.ReadLines(node.LogFile).Count(line => line.Contains("Installed a snapshot", StringComparison.Ordinal));
}
