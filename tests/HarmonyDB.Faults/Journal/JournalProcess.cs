using System.Collections.Concurrent;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.Journal;

/// <summary>One start of a <see cref="JournalNode"/> or a similar node, with counts of what it has reported.</summary>
internal sealed class JournalProcess : IDisposable
{
    private readonly ChildProcess _process;
    private readonly ConcurrentDictionary<string, int> _counts = new();
    private readonly ConcurrentQueue<string> _log = [];

    /// <param name="command">The program and its arguments.</param>
    /// <param name="record">Takes the words of each report, on another thread.</param>
    /// <param name="logFile">A file to append its output to, without the frequent reports.</param>
    public JournalProcess(IReadOnlyList<string> command, Action<string[]> record, string? logFile = null)
    {
        _process = new ChildProcess(command, new()
        {
            OnLine = Receive,

            // Four nodes share the CPUs, and none lives long.
            Environment = { ["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"] = "0", ["DOTNET_TieredPGO"] = "0" },
        });

        void Receive(string line)
        {
            if (logFile is not null && line.Split(' ')[0] is not ("@ack" or "@state" or "@recovered"))
            {
                lock (_log)
                {
                    string time = line is ['@', ..] ? $"[{DateTime.Now:HH:mm:ss.fff}] " : "";
                    File.AppendAllText(logFile, $"{time}{line}\n");
                }
            }

            // A kill can cut a report short; it then lacks its end.
            if (line is ['@', .. string report, ' ', '.'])
            {
                string[] words = report.Split(' ');
                record(words);
                _counts.AddOrUpdate(words[0], 1, (_, count) => count + 1);
            }
            else if (line is ['[', ..] or ['U', ..])
            {
                _log.Enqueue(line[..Math.Min(line.Length, 300)]);
                _ = _log.Count > 15 && _log.TryDequeue(out _);
            }
        }
    }

    public bool IsRunning => _process.IsRunning;

    /// <summary>Its last log lines.</summary>
    public string Log => string.Join('\n', _log);

    /// <summary>How many reports of a kind it has made.</summary>
    public int this[string kind] => _counts.GetValueOrDefault(kind);

    public void Send(string command) => _process.Send(command);

    /// <summary>Suspends it, and returns once it is resumed.</summary>
    public void Pause(int seconds) =>
        _process.PauseAsync(TimeSpan.FromSeconds(seconds), CancellationToken.None).GetAwaiter().GetResult();

    /// <summary>SIGKILL. Returns once all its reports are recorded.</summary>
    public void Kill() => _process.Kill();

    public void Dispose() => _process.Dispose();
}
