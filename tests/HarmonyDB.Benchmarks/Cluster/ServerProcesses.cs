using System.Diagnostics;
using System.Globalization;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>Servers that end with this program, also while they stand still, and a folder for them that is deleted at the end.</summary>
/// <param name="name">Whose they are.</param>
internal sealed class ServerProcesses(string name) : IAsyncDisposable
{
    // Says which process the server is, and ends it when this program ends, however it ends: then the shell's input closes.
    private const string Script = "out=$1; shift; \"$@\" </dev/null >>\"$out\" 2>&1 & echo $!; cat >/dev/null; kill -KILL $!; wait $! 2>/dev/null";

    private readonly List<(Process Shell, int ProcessId)> _servers = [];

    /// <summary>For their data, and what they print.</summary>
    public string Folder { get; } = Path.Combine(Path.GetTempPath(), $"harmony-{name}-{Environment.ProcessId}-{Guid.NewGuid():N}");

    /// <summary>Processor time that all have used so far.</summary>
    public TimeSpan ProcessorTime => _servers.Aggregate(TimeSpan.Zero, (sum, server) => sum + ProcessTimes.Used(server.ProcessId));

    /// <summary>Starts one more.</summary>
    /// <exception cref="InvalidOperationException">It did not start.</exception>
    public async Task StartAsync(IEnumerable<string> command, CancellationToken cancellationToken)
    {
        Directory.CreateDirectory(Folder);
        string[] arguments = ["-c", Script, "sh", Path.Combine(Folder, $"{_servers.Count}.log"), .. command];
        var shell = Process.Start(new ProcessStartInfo("/bin/sh", arguments) { RedirectStandardInput = true, RedirectStandardOutput = true })
            ?? throw new InvalidOperationException($"{name} did not start.");
        var line = await shell.StandardOutput.ReadLineAsync(cancellationToken);
        _servers.Add((shell, int.Parse(line ?? throw new InvalidOperationException($"{name} did not start."), CultureInfo.InvariantCulture)));
    }

    /// <summary>Sends all a signal.</summary>
    public void Signal(string signal) => ProcessTimes.Signal(signal, _servers.Select(server => server.ProcessId));

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var (shell, _) in _servers)
        {
            shell.StandardInput.Close();
        }

        foreach (var (shell, _) in _servers)
        {
            await shell.WaitForExitAsync();
            shell.Dispose();
        }

        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true);
        }
    }
}
