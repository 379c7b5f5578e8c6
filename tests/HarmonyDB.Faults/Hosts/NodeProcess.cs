namespace HarmonyDB.Testing;

/// <summary>
/// A node that runs as a process of its own: <c>harmony start --config FILE</c>. It can be killed and started again
/// over the same directory.
/// </summary>
/// <remarks>For one thread. Disposing it kills the process if it runs; never any other.</remarks>
public sealed class NodeProcess : IDisposable
{
    /// <summary>The file that is run.</summary>
    public const string ProgramName = "harmony.dll";

    private const int ReportedLogBytes = 4096;

    private ChildProcess? _process;
    private bool _wasKilled;

    internal NodeProcess(
        string name,
        string folder,
        string dataFolder,
        Uri endpoint,
        string configurationFile,
        string programFolder,
        IReadOnlyList<string> wrapper)
    {
        ProgramFolder = programFolder;
        Name = name;
        Folder = folder;
        DataFolder = dataFolder;
        Endpoint = endpoint;
        LogFile = Path.Combine(folder, "output.log");
        ConfigurationFile = configurationFile;
        Wrapper = wrapper;
    }

    /// <summary>The node's configured name.</summary>
    public string Name { get; }

    /// <summary>Directory with its configuration and what it printed.</summary>
    public string Folder { get; }

    /// <summary>Its settings.</summary>
    public string ConfigurationFile { get; }

    /// <summary>Its data directory.</summary>
    public string DataFolder { get; }

    /// <summary>The address at which it serves clients: the loopback, unless it has a network of its own.</summary>
    public string Host => Endpoint.Host;

    /// <summary>The port at which it serves clients.</summary>
    public int ClientPort => Endpoint.Port;

    /// <summary>The same as a URL.</summary>
    public Uri Endpoint { get; }

    /// <summary>A command and its arguments that it is run under the next time it is started; empty for none.</summary>
    public IReadOnlyList<string> Wrapper { get; set; }

    /// <summary>The directory with the build of <c>harmony</c> that its next start runs.</summary>
    public string ProgramFolder { get; set; }

    /// <summary>What the process prints, of all its lives.</summary>
    public string LogFile { get; }

    /// <summary>Whether it was started and has not ended.</summary>
    public bool IsRunning => _process is { IsRunning: true };

    /// <summary>Whether it ended without having been killed or stopped here.</summary>
    public bool HasEnded => _process is { IsRunning: false } && !_wasKilled;

    /// <summary>Its process id in this life, or in the last one.</summary>
    public int ProcessId => Started.Id;

    private ChildProcess Started => _process ?? throw new InvalidOperationException($"{Name} was never started.");

    /// <summary>Starts the process; it is not yet ready to serve when this returns.</summary>
    public void Start()
    {
        if (IsRunning)
        {
            throw new InvalidOperationException($"{Name} runs already.");
        }

        _process?.Dispose();
        _wasKilled = false;
        _process = new ChildProcess(
            [
                .. Wrapper, "dotnet", Path.Combine(ProgramFolder, ProgramName),
                "start", "--config", ConfigurationFile, "--stop-on-stdin-close",
            ],
            new() { LogFile = LogFile });
    }

    /// <summary>Ends the process at once, as <c>kill -9</c> does, and waits until it is gone.</summary>
    public void Kill()
    {
        _wasKilled |= IsRunning;
        _process?.Kill();
    }

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public Task<int> StopAsync(CancellationToken cancellationToken)
    {
        _wasKilled = true;
        Started.Signal("TERM");
        return EndedAsync(cancellationToken);
    }

    /// <inheritdoc cref="ChildProcess.PauseAsync(TimeSpan, CancellationToken)"/>
    public Task PauseAsync(TimeSpan duration, CancellationToken cancellationToken) =>
        Started.PauseAsync(duration, cancellationToken);

    /// <inheritdoc cref="ChildProcess.EndedAsync"/>
    public Task<int> EndedAsync(CancellationToken cancellationToken) => Started.EndedAsync(cancellationToken);

    /// <summary>The last that it printed, for a message about what went wrong.</summary>
    public string LastOutput()
    {
        if (!File.Exists(LogFile))
        {
            return "(nothing)";
        }

        using var log = new FileStream(LogFile, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        log.Seek(-Math.Min(log.Length, ReportedLogBytes), SeekOrigin.End);
        using var reader = new StreamReader(log);
        return reader.ReadToEnd();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        Kill();
        _process?.Dispose();
        _process = null;
    }
}
