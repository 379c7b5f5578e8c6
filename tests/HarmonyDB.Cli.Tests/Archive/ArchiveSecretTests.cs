using System.Collections.Concurrent;
using HarmonyDB.Archive;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>Where keys come from, and that neither they nor credentials are printed.</summary>
public sealed class ArchiveSecretTests : IDisposable
{
    private readonly ArchivedNode _node = new();

    public void Dispose() => _node.Dispose();

    // Through harmony config, which makes no request even if it accepts a URL.
    [Theory]
    [InlineData("s3://user:hush@bucket/shop")]
    [InlineData("s3://user:hush/x@bucket/shop")]
    [InlineData("s3://bucket/shop?hush")]
    [InlineData("s3://bucket/shop#hush")]
    [InlineData("s3://bucket/shop?region=a&region=hush")]
    [InlineData("s3://bucket/shop?endpoint=http://user:hush@127.0.0.1")]
    [InlineData("azblob://container/shop?endpoint=https://127.0.0.1&sig=hush")]
    [InlineData("azblob://container/shop?endpoint=https://127.0.0.1?sig=hush")]
    [InlineData("https://127.0.0.1/container?sig=hush")]
    public async Task Url_WithACredential_IsRejectedUnquoted(string url)
    {
        _node.Url = url;
        string printed = await PrintedAsync(ExitCode.Usage, "config", "show", "--config", WriteConfig());
        Assert.Contains("archive's URL", printed);
        Assert.DoesNotContain("hush", printed);
    }

    [Fact]
    public async Task Key_InTheRightOrAWrongPlace_IsNotPrinted()
    {
        string[] show = ["config", "show", "--config", WriteConfig()];
        await PrintedAsync(0, show);
        await PrintedAsync(0, "config", "check", "--config", WriteConfig());
        await PrintedAsync(0, [.. show, "--set", $"harmony.archive.keys={_node.Key}"]);
        await PrintedAsync(ExitCode.Usage, [.. show, "--set", $"harmony.archive.keys={_node.Key}x"]);
        await PrintedAsync(ExitCode.Usage, [.. show, "--set", $"harmony.archive.key={_node.Key}"]);
        await PrintedAsync(ExitCode.Usage, [.. show, "--set", $"harmony.archive.key-file={_node.Key}"]);
        await PrintedAsync(ExitCode.Usage, [.. show, "--set", $"harmony.archive.keys=[{_node.Key}]"]);
        await _node.RunAsync(ExitCode.Usage, "status", _node.Key);
        await _node.RunAsync(ExitCode.Usage, "status", "--key", _node.Key);
        await _node.RunAsync(ExitCode.Usage, "status", "--key-file", _node.Key);
    }

    [Fact]
    public async Task ArchiveVariable_ThatTheConfigurationIgnores_IsRefused()
    {
        var run = new CommandRun();
        run.Environment["HARMONY_ARCHIVE_URL"] = _node.Url;

        await run.RunAsync("config", "check");

        Assert.Equal(ExitCode.Usage, run.ExitCode);
        Assert.Contains("HARMONY_ARCHIVE_URL is set", run.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task KeyFile_MustHoldTheArchivesKey()
    {
        var objects = new ArchiveObjects(new ArchiveOptions { Url = _node.Url, Keys = [_node.Key] });
        await (await Catalog.ReadAsync(objects, default)).TakeOverAsync(1, null, default);
        string[] choose = ["archive", "choose", _node.Url, "--timeline", "1"];
        string file = _node.PathOf("keys");
        Assert.Contains("--key-file", await PrintedAsync(ExitCode.Usage, choose));
        await PrintedAsync(ExitCode.Failed, [.. choose, "--unencrypted"]);
        await File.WriteAllTextAsync(file, await PrintedAsync(0, "archive", "new-key"));
        await PrintedAsync(ExitCode.Failed, [.. choose, "--key-file", file]);
        await File.AppendAllTextAsync(file, $"\r\n {_node.Key}\r\n");
        await PrintedAsync(0, [.. choose, "--key-file", file]);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task ExampleConfig_TakesTheArchiveFromTheEnvironment_AndTheNodeLogsNoKey()
    {
        string example = Path.Combine(ConfigurationTests.RepositoryRoot(), "hocon", "node.conf");
        string file = _node.PathOf("node.conf");
        await File.WriteAllLinesAsync(file, File.ReadLines(example).Concat(
            _node.Hocon("data").Split('\n').Where(line => !line.Contains("archive {", StringComparison.Ordinal))));
        var log = new ConcurrentQueue<string>();
        using var node = new ChildProcess(
            [
                "dotnet", Path.Combine(AppContext.BaseDirectory, "harmony.dll"), "start", "--config", file,
                "--set", "akka.loglevel=DEBUG", "--set", "harmony.archive.upload-interval=100ms",
            ],
            new ChildProcessOptions
            {
                OnLine = log.Enqueue,
                Environment = { ["HARMONY_ARCHIVE_URL"] = _node.Url, ["HARMONY_ARCHIVE_KEY"] = _node.Key },
            });
        await RealCluster.UntilAsync(
            async () => !node.IsRunning || await Record.ExceptionAsync(() => _node.OutputAsync("status")) is null);

        Assert.True(node.IsRunning, string.Join('\n', log));
        await RealCluster.UntilAsync(() => Task.FromResult(log.Any(line => line.Contains("Uploaded the"))));
        Assert.DoesNotContain(_node.Key, string.Concat(log));
    }

    private string WriteConfig()
    {
        File.WriteAllText(_node.PathOf("node.conf"), _node.Hocon("data"));
        return _node.PathOf("node.conf");
    }

    private async Task<string> PrintedAsync(int exitCode, params string[] arguments)
    {
        var run = new CommandRun();
        await run.RunAsync(arguments);
        Assert.True(run.ExitCode == exitCode, $"Exit code {run.ExitCode}: {run.Error}");
        Assert.DoesNotContain(_node.Key[..20], run.Output + run.Error);
        return run.Output + run.Error;
    }
}
