using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;

namespace HarmonyDB.Hosting.Faults;

/// <summary>The process of one <see cref="Application"/>, through all its restarts.</summary>
internal sealed class ApplicationProcess(
    string name, NodeSettings settings, IReadOnlyList<string> wrapper, Action<ApplicationProcess, Report> reported)
{
    private const int LogLines = 25;

    private readonly ConcurrentQueue<string> _log = new();
    private Process? _process;
    private volatile StatusReport? _status;

    public string Address => $"akka.tcp://{Application.SystemName}@{settings.Host}:{settings.Port}";

    public bool HoldsData => settings.HoldsData;

    public bool IsRunning => _process is { HasExited: false };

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
            .. wrapper, "dotnet", typeof(Application).Assembly.Location, Application.Verb,
            JsonSerializer.Serialize(settings with { Seeds = [.. seeds.Select(seed => seed.Address)] }),
        ];
        _process = Process.Start(new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        _process.OutputDataReceived += (_, line) => Received(line.Data);
        _process.ErrorDataReceived += (_, line) => Received(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public void BlockPool(int tasks) => _process!.StandardInput.WriteLine(tasks);

    /// <summary>
    /// Suspends the process while an action runs. A shell resumes it, even if this process is killed.
    /// </summary>
    public async Task PauseAsync(Func<Task> meanwhile)
    {
        const string Script = "trap '' INT TERM HUP; kill -STOP \"$0\"; echo; read -r _; kill -CONT \"$0\"";
        using Process shell = Process.Start(new ProcessStartInfo("/bin/sh", ["-c", Script, $"{_process!.Id}"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        try
        {
            await shell.StandardOutput.ReadLineAsync();
            await meanwhile();
        }
        finally
        {
            shell.StandardInput.Close();
            await shell.WaitForExitAsync();
        }
    }

    /// <summary>Kills the process if it runs, and waits until all its output was handled.</summary>
    public void Kill()
    {
        _process?.Kill();
        _process?.WaitForExit();
        _process?.Dispose();
        (_process, _status) = (null, null);
    }

    public override string ToString() => name;

    private void Received(string? line)
    {
        if (line is ['{', '"', '$', .., '}'])
        {
            Report report = JsonSerializer.Deserialize<Report>(line)!;
            _status = report as StatusReport ?? _status;
            reported(this, report);
        }
        else if (line is not null && !line.StartsWith("   at ", StringComparison.Ordinal))
        {
            _log.Enqueue(line[..Math.Min(line.Length, 300)]);
            _ = _log.Count > LogLines && _log.TryDequeue(out _);
        }
    }
}
