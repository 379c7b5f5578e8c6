using HarmonyDB.Cli.Errors;
using HarmonyDB.Server.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>
/// Snapshots that are none are refused, and leave nothing behind. What is done with good ones is tested with real
/// nodes.
/// </summary>
public sealed class SnapshotCommandTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-test-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task Save_WhatIsNoSnapshot_LeavesNoFile()
    {
        var client = new FakeCluster();
        client.Snapshot.Add([1, 2, 3]);
        var run = await CommandRun.OfAsync(client, "snapshot", "save", Path.Combine(_folder, "a.snapshot"));
        Assert.Equal(ExitCode.Failed, run.ExitCode);
        Assert.Contains("not a valid snapshot", run.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_folder));
    }

    [Fact]
    public async Task Save_WithoutAQuorum_Fails_AndNamesTheOption()
    {
        var client = new FakeCluster { FailAttempt = _ => EtcdErrors.NoLeader };
        var run = await CommandRun.OfAsync(client, "snapshot", "save", Path.Combine(_folder, "a.snapshot"));
        Assert.Equal(ExitCode.Unavailable, run.ExitCode);
        Assert.Contains("--allow-stale", run.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_folder));
    }

    [Fact]
    public async Task Save_OverAFile_IsRefused()
    {
        var path = Path.Combine(_folder, "a.snapshot");
        await File.WriteAllTextAsync(path, "precious");
        Assert.Equal(ExitCode.Usage, (await CommandRun.OfAsync(new FakeCluster(), "snapshot", "save", path)).ExitCode);
        Assert.Equal("precious", await File.ReadAllTextAsync(path));
    }

    [Fact]
    public async Task StatusAndRestore_DamagedOrMissingFile_FailAndMakeNothing()
    {
        var path = Path.Combine(_folder, "bad.snapshot");
        await File.WriteAllBytesAsync(path, new byte[512 + 32]);
        var data = Path.Combine(_folder, "data");
        var status = await CommandRun.OfAsync(new FakeCluster(), "snapshot", "status", path);
        Assert.Equal(ExitCode.Failed, status.ExitCode);
        Assert.Contains("corrupt", status.Error, StringComparison.Ordinal);
        string[] restore = ["--data-dir", data, "--name", "n1", "--raft-address", "127.0.0.1:4053"];
        Assert.Equal(
            ExitCode.Failed,
            (await CommandRun.OfAsync(new FakeCluster(), ["snapshot", "restore", path, .. restore])).ExitCode);
        Assert.Equal(
            ExitCode.Failed,
            (await CommandRun.OfAsync(new FakeCluster(), ["snapshot", "restore", path + ".none", .. restore]))
                .ExitCode);
        Assert.False(Directory.Exists(data));
    }

    [Theory]
    [InlineData("", "needs an address")]
    [InlineData("--initial-cluster n1", "must be NAME=http://host:port")]
    [InlineData("--initial-cluster n1=a:1", "must be http://host:port")]
    [InlineData("--initial-cluster ,", "must list this member")]
    [InlineData("--initial-cluster n2=http://b:1,n3=http://c:1", "must list this member")]
    [InlineData("--initial-cluster n1=http://a:1,n2=http://A:1", "two members at")]
    [InlineData("--initial-cluster n1=http://a:1,n2=http://0.0.0.0:1", "cannot be a member's address")]
    [InlineData("--initial-cluster n1=http://a:1 --initial-advertise-peer-urls http://b:1", "is given as b:1")]
    [InlineData("--raft-address a:1 --initial-advertise-peer-urls http://b:1", "differ")]
    public async Task Restore_WrongMembers_IsAUsageErrorAndMakesNothing(string options, string message)
    {
        string[] restore = ["snapshot", "restore", "none", "--name", "n1", "--data-dir", Path.Combine(_folder, "data")];

        var run = await CommandRun.OfAsync(
            new FakeCluster(), [.. restore, .. options.Split(' ', StringSplitOptions.RemoveEmptyEntries)]);

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains(message, run.Error, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFileSystemEntries(_folder));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Recover_SalvageTo_NamesTheFilesAndTheLosses()
    {
        Testing.ReleasedArchive.Extract("0.7.0", _folder);
        string[] recover = ["recover", "--data-dir", Path.Combine(_folder, "quarantined")];
        string store = Path.Combine(recover[^1], "quarantine", "1-store.hdb");
        string target = Path.Combine(_folder, "new");

        var dry = await RunAsync("--salvage-to", target, "--dry-run");
        var text = await RunAsync("--salvage-to", target);
        var json = await RunAsync("--salvage-to", target + "2", "--name", "other", "-w", "json");

        Assert.All([dry, text, json], run => Assert.Equal(ExitCode.Success, run.ExitCode));
        Assert.All(
            [dry.Output, store, "No current data is lost.", "42 keys", "as n1 at 127.0.0.1:24081"],
            part => Assert.Contains(part, text.Output, StringComparison.Ordinal));
        var report = System.Text.Json.Nodes.JsonNode.Parse(json.Output)!;
        Assert.Equal(
            ["other", store, "history"],
            [$"{report["name"]}", $"{report["files"]![0]}", $"{report["losses"]![0]!["kind"]}"]);
        Assert.Equal(ExitCode.Failed, (await RunAsync("--salvage-to", target)).ExitCode);
        Assert.Equal(ExitCode.Usage, (await RunAsync("--allow-auth-off")).ExitCode);
        Assert.Contains("--salvage-to", (await RunAsync()).Error, StringComparison.Ordinal);

        Task<CommandRun> RunAsync(params string[] more) => CommandRun.OfAsync(new FakeCluster(), [.. recover, .. more]);
    }

    [Fact]
    public async Task RecoverAndStoreRestore_NothingToWorkOn_FailAndMakeNothing()
    {
        var backup = Path.Combine(_folder, "bad.backup");
        await File.WriteAllBytesAsync(backup, new byte[100]);

        var recover = await CommandRun.OfAsync(new FakeCluster(), "recover", "--data-dir", _folder);
        var restore = await CommandRun.OfAsync(
            new FakeCluster(), "store", "restore", Path.Combine(_folder, "new.hdb"), backup);

        Assert.Equal((ExitCode.Failed, ExitCode.Failed), (recover.ExitCode, restore.ExitCode));
        Assert.Contains("not a data directory", recover.Error, StringComparison.Ordinal);
        Assert.Equal([backup], Directory.EnumerateFileSystemEntries(_folder));
    }
}
