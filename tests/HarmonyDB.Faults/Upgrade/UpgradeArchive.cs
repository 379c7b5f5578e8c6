using System.Diagnostics;
using System.Text.Json;
using Google.Protobuf;
using HarmonyDB.Archive;
using HarmonyDB.Faults.KillLeader;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Upgrade;

/// <summary>The archive to which the members of both releases upload during an upgrade run.</summary>
internal sealed class UpgradeArchive : IDisposable
{
    private static readonly TimeSpan UploadTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(250);

    private readonly DirectoryInfo _root = Directory.CreateTempSubdirectory("harmony-upgrade-");
    private readonly string _url;
    private readonly string _keyFile;
    private readonly HarmonyArchive _archive;

    public UpgradeArchive()
    {
        string key = ArchiveOptions.NewKey();
        _url = _root.CreateSubdirectory("archive").FullName;
        _keyFile = Path.Combine(_root.FullName, "key");
        File.WriteAllText(_keyFile, key);
        _archive = new HarmonyArchive(new ArchiveOptions { Url = _url, Keys = [key] });
    }

    /// <summary>The members' settings. The interval is so short that every leader of the run uploads.</summary>
    public string Settings => $$"""
        harmony.archive {
          url = {{HoconPath.Quote(_url)}}
          key-file = {{HoconPath.Quote(_keyFile)}}
          upload-interval = 200ms
        }
        """;

    /// <summary>Waits until all that the leader has applied can be restored, from one timeline without a gap.</summary>
    public async Task UploadedAsync(ClusterProcesses cluster, CancellationToken cancellationToken)
    {
        NodeProcess leader = await cluster.LeaderAsync(cluster.Nodes, cancellationToken);
        using var client = ClusterProcesses.Client(UploadTimeout, leader);
        ulong applied = (await client.StatusAsync(cancellationToken)).RaftAppliedIndex;

        // An idle cluster may leave its last entries, the archive's own progress, for a minute. A write ends that.
        var put = new PutRequest { Key = ByteString.CopyFromUtf8($"{WriteHistory.UnrecordedPrefix}flush") };
        await client.PutAsync(put, cancellationToken);

        var waited = Stopwatch.StartNew();
        while (true)
        {
            ArchiveStatus status = await _archive.StatusAsync(cancellationToken);
            if (status is { Problems: [], Timelines: [{ Ranges: [var range] }] } && range.LastIndex >= applied)
            {
                return;
            }

            if (waited.Elapsed > UploadTimeout)
            {
                throw new TimeoutException(
                    $"The archive is not one range through index {applied}: {JsonSerializer.Serialize(status)}");
            }

            await Task.Delay(PollInterval, cancellationToken);
        }
    }

    /// <summary>Restores the newest state with one build, and checks it against the clients' writes.</summary>
    public async Task CheckRestoreAsync(string program, WriteHistory history, CancellationToken cancellationToken)
    {
        await using var copy = new ClusterProcesses(new ClusterProcessesOptions { Nodes = 1, ProgramFolder = program });
        NodeProcess node = copy.Nodes[0];
        string[] restore =
        [
            Path.Combine(program, NodeProcess.ProgramName), "archive", "restore", _url, "--key-file", _keyFile,
            "--data-dir", node.DataFolder, "--name", node.Name, "--raft-address", copy.RaftAddress(node),
        ];
        if (!SystemCommand.TryRun("dotnet", restore, out string output))
        {
            throw new InvalidOperationException($"The build in {program} cannot restore the archive: {output}");
        }

        await copy.StartAsync(cancellationToken);
        var differences = await Comparison.RunAsync(copy, copy.Nodes, history, cancellationToken, isQuiet: true);
        if (differences is not { Lost: 0, Wrong: 0 })
        {
            throw new InvalidOperationException($"The build in {program} restored other keys than the clients wrote.");
        }
    }

    public void Dispose() => _root.Delete(recursive: true);
}
