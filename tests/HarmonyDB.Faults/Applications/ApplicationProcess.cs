using System.Collections.Concurrent;
using System.Text.Json;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Applications;

/// <summary>The process of one <see cref="Application"/>, through all its restarts.</summary>
internal sealed class ApplicationProcess(
    string name, NodeSettings settings, IReadOnlyList<string> wrapper, Action<ApplicationProcess, Report> reported)
{
    private const int LogLines = 25;

    private readonly ConcurrentQueue<string> _log = new();
    private ChildProcess? _process;
    private volatile StatusReport? _status;

    public string Address => $"akka.tcp://{Application.SystemName}@{settings.Host}:{settings.Port}";

    public bool HoldsData => settings.HoldsData;

    public bool IsRunning => _process is { IsRunning: true };

    public int ExitCode => _process!.ExitCode;

    /// <summary>The latest status of this incarnation; null before the first.</summary>
    public StatusReport? Status => _status;

    /// <summary>Its state and the end of its log, for a failure's message.</summary>
    public string Diagnosis => $"{name}: {(IsRunning ? Status : "ended")}\n  {string.Join("\n  ", _log)}";

    public void Start(IEnumerable<ApplicationProcess> seeds)
    {
        Kill();
        string[] command =
        [
            .. wrapper, "dotnet", typeof(Application).Assembly.Location, Application.Verb, "--settings",
            JsonSerializer.Serialize(settings with { Seeds = [.. seeds.Select(seed => seed.Address)] }),
        ];

        // Several nodes start at once on few cores: spare them the instrumented tier.
        _process = new ChildProcess(command, new() { OnLine = Received, Environment = { ["DOTNET_TieredPGO"] = "0" } });
    }

    public void BlockPool(int tasks) => _process!.Send($"{tasks}");

    /// <inheritdoc cref="ChildProcess.PauseAsync(Func{Task})"/>
    public Task PauseAsync(Func<Task> meanwhile) => _process!.PauseAsync(meanwhile);

    /// <summary>Kills the process if it runs, and waits until all its output was handled.</summary>
    public void Kill()
    {
        _process?.Dispose();
        _process = null;
        _status = null;
    }

    public override string ToString() => name;

    private void Received(string line)
    {
        if (line is ['{', '"', '$', .., '}'])
        {
            Report report = JsonSerializer.Deserialize<Report>(line)!;
            _status = report as StatusReport ?? _status;
            reported(this, report);
        }
        else if (!line.StartsWith("   at ", StringComparison.Ordinal))
        {
            _log.Enqueue(line[..Math.Min(line.Length, 300)]);
            _ = _log.Count > LogLines && _log.TryDequeue(out _);
        }
    }
}
