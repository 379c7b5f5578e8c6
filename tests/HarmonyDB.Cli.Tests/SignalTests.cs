using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary><c>harmony start</c> as a process of its own, which gets signals.</summary>
[Trait("Speed", "Slow")]
public sealed class SignalTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("harmony-signals-");
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(60));
    private ChildProcess? _node;

    private string ConfigFile => Path.Combine(_directory.FullName, "node.conf");

    public void Dispose()
    {
        _node?.Dispose();
        _deadline.Dispose();
        _directory.Delete(recursive: true);
    }

    [SkippableTheory]
    [InlineData("mkfifo out; exec 3<>out; dd if=/dev/zero of=out oflag=nonblock 2>/dev/null; exec >out 2>&1")]
    [InlineData("exec >&- 2>/dev/full")]
    public async Task Node_WhoseOutputIsBlockedOrClosed_ServesIgnoresSighupAndStops(string redirection)
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SkipException("Needs Linux: signals, named pipes and /dev/full.");
        }

        IReadOnlyList<int> ports = FreePorts.Take(2);
        await File.WriteAllTextAsync(ConfigFile, $$"""
            harmony {
              name = n1, data-dir = data, log.segment-bytes = 2MiB, server.listen = "127.0.0.1:{{ports[0]}}"
              cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{ports[1]}}" }]
            }
            """);
        Start(redirection);
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        while (await Record.ExceptionAsync(() => http.GetStringAsync($"http://127.0.0.1:{ports[0]}/health"))
            is not null)
        {
            await Task.Delay(50, _deadline.Token);
        }

        _node!.Signal("HUP");
        await http.GetStringAsync($"http://127.0.0.1:{ports[0]}/health");

        Assert.Equal(0, await TerminateAsync());
    }

    [SkippableFact]
    public async Task Node_ThatIsStuckInItsStart_Stops()
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SkipException("Needs Linux: signals, named pipes and /dev/full.");
        }

        SystemCommand.Run("mkfifo", ConfigFile);
        Start("exec >/dev/null");

        // Opening returns when the node has opened the pipe too; it then waits for text that never comes.
        await using FileStream pipe = await Task.Run(
            () => new FileStream(ConfigFile, FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            .WaitAsync(_deadline.Token);

        Assert.Equal(0, await TerminateAsync());
    }

    private void Start(string redirection) => _node = new ChildProcess(
        [
            "/bin/sh", "-c", $"{redirection}; exec dotnet \"$0\" start --config node.conf",
            Path.Combine(AppContext.BaseDirectory, "harmony.dll"),
        ],
        new() { WorkingDirectory = _directory.FullName, IsGuarded = true });

    private Task<int> TerminateAsync()
    {
        _node!.Signal("TERM");
        return _node.EndedAsync(_deadline.Token);
    }
}
