using HarmonyDB.Testing;

namespace HarmonyDB.Benchmarks.Cluster;

/// <summary>
/// Servers that end with this program, also while they are suspended, and a directory for them that is deleted at the
/// end.
/// </summary>
/// <param name="name">Whose they are.</param>
internal sealed class ServerProcesses(string name) : IDisposable
{
    private readonly List<ChildProcess> _servers = [];

    /// <summary>For their data, and what they print.</summary>
    public string Folder { get; } = Path.Combine(
        Path.GetTempPath(), $"harmony-{name}-{Environment.ProcessId}-{Guid.NewGuid():N}");

    /// <summary>Processor time that all have used so far.</summary>
    public TimeSpan ProcessorTime =>
        _servers.Aggregate(TimeSpan.Zero, (sum, server) => sum + ProcessTimes.Used(server.Id));

    /// <summary>Starts one more.</summary>
    public void Start(IReadOnlyList<string> command)
    {
        Directory.CreateDirectory(Folder);
        string log = Path.Combine(Folder, $"{_servers.Count}.log");
        _servers.Add(new ChildProcess(command, new() { LogFile = log, IsGuarded = true }));
    }

    /// <summary>Sends all a signal.</summary>
    public void Signal(string signal) => ProcessTimes.Signal(signal, _servers.Select(server => server.Id));

    /// <inheritdoc/>
    public void Dispose()
    {
        _servers.ForEach(server => server.Dispose());
        if (Directory.Exists(Folder))
        {
            Directory.Delete(Folder, recursive: true);
        }
    }
}
