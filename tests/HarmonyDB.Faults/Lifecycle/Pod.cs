using HarmonyDB.Faults.Journal;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Lifecycle;

/// <summary>A place for a <see cref="LifecycleNode"/>: a data directory, an address, and the process on them.</summary>
internal sealed class Pod(string name, string root, string transport) : IDisposable
{
    private volatile string _health = "unknown";

    public string Name => name;

    public string DataDirectory { get; } = Path.Combine(root, name);

    public string Address { get; private set; } = FreeAddress();

    /// <summary>Its last start; null before the first.</summary>
    public JournalProcess? Process { get; private set; }

    public bool IsRunning => Process is { IsRunning: true };

    /// <summary>Whether it runs and has joined an Akka.Cluster.</summary>
    public bool IsUp => IsRunning && Process!["up"] > 0;

    /// <summary>Whether a readiness probe passes: ASP.NET Core returns 200 unless the check is Unhealthy.</summary>
    public bool IsReady => IsRunning && _health.Split(' ')[0] is "Healthy" or "Degraded";

    public void Start(int seed, Action<string[]> record)
    {
        Process?.Dispose();
        _health = "unknown";
        string[] command =
        [
            "dotnet", typeof(Pod).Assembly.Location, LifecycleNode.Verb,
            "--members", Address, "--folder", DataDirectory, "--transport", transport, "--seed", $"{seed}",
        ];
        string log = $"{DataDirectory}.log";
        File.AppendAllText(log, $"[{DateTime.Now:HH:mm:ss.fff}] ---- start at {Address}\n");
        Process = new JournalProcess(command, Record, log);

        void Record(string[] report)
        {
            if (report is ["health", .. string[] health])
            {
                _health = string.Join(' ', health);
            }

            record(report);
        }
    }

    /// <summary>Its next start is at another address.</summary>
    public void Move() => Address = FreeAddress();

    /// <summary>Its next start has no data.</summary>
    public void Wipe()
    {
        if (Directory.Exists(DataDirectory))
        {
            Directory.Delete(DataDirectory, recursive: true);
        }
    }

    public void Dispose() => Process?.Dispose();

    public override string ToString() =>
        $"{name} at {Address}, {(IsUp ? "up" : IsRunning ? "joining" : "ended")}, {Process?["ack"]} acks, {_health}";

    private static string FreeAddress() => $"127.0.0.1:{FreePorts.Take(1)[0]}";
}
