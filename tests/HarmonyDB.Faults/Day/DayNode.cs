using System.Collections.Concurrent;
using System.Text.Json;
using HarmonyDB.Faults.Day.Shop;
using HarmonyDB.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace HarmonyDB.Faults.Day;

/// <summary>The process of one <see cref="ShopHost"/>, through all its restarts, and what it has reported.</summary>
internal sealed class DayNode(
    int index, ShopSettings settings, IReadOnlyList<string> wrapper, Timeline timeline, Audit audit) : IDisposable
{
    private readonly ConcurrentDictionary<string, CommandEnded> _replies = new();
    private readonly TextWriter _log =
        TextWriter.Synchronized(new StreamWriter($"{settings.DataDirectory}.log") { AutoFlush = true });

    private volatile ShopStatus? _status;
    private int _logLines;

    public int Index => index;

    public string Name => settings.Name;

    public ShopSettings Settings => settings;

    /// <summary>Its last start; null before the first.</summary>
    public ChildProcess? Process { get; private set; }

    public bool IsRunning => Process is { IsRunning: true };

    /// <summary>The latest status of this start; null before the first.</summary>
    public ShopStatus? Status => _status;

    public bool IsReady => IsRunning && Status is { Health: not HealthStatus.Unhealthy };

    /// <summary>Whether this start has been given load.</summary>
    public bool IsAdmitted { get; private set; }

    public int LogLines => _logLines;

    public void Start(int seed, bool isAlone)
    {
        Kill();
        Process?.Dispose();
        (_status, IsAdmitted) = (null, false);
        Log("---- start");
        string json = JsonSerializer.Serialize(
            settings with { Seed = seed, SeedHosts = isAlone ? [settings.Host] : settings.SeedHosts });
        string[] command =
            [.. wrapper, "dotnet", typeof(ShopHost).Assembly.Location, ShopHost.Verb, "--settings", json];
        Process = new ChildProcess(command, new()
        {
            OnLine = Received,
            Environment =
            {
                // What the package gives an application: see HarmonyDB.targets.
                ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0",
                ["DOTNET_GCLOHThreshold"] = "0x80000",

                // Five nodes share the CPUs of one machine.
                ["DOTNET_TieredPGO"] = "0",
            },
        });
    }

    /// <summary>Kills the process if it still runs, and accounts for its open calls.</summary>
    public void Kill()
    {
        if (IsRunning)
        {
            timeline.Note($"{Name} is killed");
        }

        Process?.Kill();
        timeline.NodeEnded(Name);
    }

    public void Admit()
    {
        IsAdmitted = true;
        Send("admit");
    }

    public void Send(string command)
    {
        _replies.TryRemove(command, out _);
        timeline.Note($"{Name} is asked: {string.Join(' ', command.Split(' ').Take(2))}");
        Process!.Send(command);
    }

    public CommandEnded? ReplyTo(string command) => _replies.GetValueOrDefault(command);

    public void Wipe()
    {
        if (Directory.Exists(settings.DataDirectory))
        {
            Directory.Delete(settings.DataDirectory, recursive: true);
        }
    }

    public void Dispose()
    {
        Process?.Dispose();
        _log.Dispose();
    }

    public override string ToString() => $"{Name}: {Status?.NodesUp} nodes up, {Status?.Health} {Status?.Reason}";

    private void Received(string line)
    {
        switch (line is ['{', '"', '$', .., '}'] ? JsonSerializer.Deserialize<ShopReport>(line) : null)
        {
            case CallBegan call:
                timeline.Add(Name, call);
                break;
            case CallEnded end:
                timeline.Add(Name, end);
                break;
            case DepositSent sent:
                audit.Add(sent);
                break;
            case Receipt receipt:
                audit.Add(receipt);
                break;
            case WrongData wrong:
                timeline.Fail($"{Name}: {wrong.Text}");
                break;
            case CommandEnded reply:
                _replies[reply.Command] = reply;
                break;
            case ShopStatus status:
                NoteChanges(status);
                _status = status;
                break;
            default:
                Interlocked.Increment(ref _logLines);
                Log(line);
                CheckLog(line);
                break;
        }
    }

    private void NoteChanges(ShopStatus status)
    {
        ShopStatus? before = _status;
        if (status.Health != before?.Health)
        {
            Log($"---- {status.Health} {status.Reason}");
            timeline.Note($"{Name} is {status.Health} {status.Reason}");
        }

        if (status.Leads != (before?.Leads ?? false))
        {
            timeline.Note(status.Leads ? $"{Name} leads" : $"{Name} no longer leads");
        }
    }

    // Akka.Remote logs errors whenever a peer stops, so only the database's own errors count.
    private void CheckLog(string line)
    {
        bool isError = line.StartsWith("fail: HarmonyDB", StringComparison.Ordinal)
            || line.StartsWith("crit: ", StringComparison.Ordinal);
        if ((isError && timeline.Phases[^1].Kind == PhaseKind.Planned)
            || line.StartsWith("Unhandled exception", StringComparison.Ordinal))
        {
            timeline.Fail($"{Name} logged: {line[..Math.Min(line.Length, 400)]}");
        }
    }

    private void Log(string line) => _log.WriteLine($"[{DateTime.Now:HH:mm:ss.fff}] {line}");
}
