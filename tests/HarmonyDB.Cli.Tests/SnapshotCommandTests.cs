using HarmonyDB.Cli.Errors;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Snapshots that are none are refused, and leave nothing behind. What is done with good ones is tested with real nodes.</summary>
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
            (await CommandRun.OfAsync(new FakeCluster(), ["snapshot", "restore", path + ".none", .. restore])).ExitCode);
        Assert.False(Directory.Exists(data));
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
