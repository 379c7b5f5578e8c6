using System.Diagnostics;

namespace HarmonyDB.Testing;

/// <summary>One start of a program that a test, a fault run or a benchmark talks to, pauses and kills.</summary>
/// <remarks>
/// Its input closes when this process ends, however it ends. A program that does not stop on that needs
/// <see cref="ChildProcessOptions.IsGuarded"/>. Disposing it kills the process, and never any other.
/// Signals, pauses, the guard and a log file need <c>/bin/sh</c>, which Windows lacks.
/// </remarks>
public sealed class ChildProcess : IDisposable
{
    // A helper shell survives Ctrl+C, and continues after `read` when its input closes.
    private const string IgnoreSignals = "trap '' INT TERM HUP PIPE; ";

    private readonly Process _process;
    private readonly Process? _guard;
    private bool _isDisposed;

    /// <summary>Starts a program, given with its arguments.</summary>
    public ChildProcess(IReadOnlyList<string> command, ChildProcessOptions? options = null)
    {
        options ??= new ChildProcessOptions();
        if (options.LogFile is { } log)
        {
            // With exec the process id is the program's, so signals reach it.
            command = ["/bin/sh", "-c", "exec \"$@\" >>\"$0\" 2>&1", log, .. command];
        }

        var start = new ProcessStartInfo(command[0], command.Skip(1))
        {
            WorkingDirectory = options.WorkingDirectory,
            RedirectStandardInput = true,
            RedirectStandardOutput = options.LogFile is null,
            RedirectStandardError = options.LogFile is null,
        };
        foreach ((string name, string? value) in options.Environment)
        {
            start.Environment[name] = value;
        }

        _process = Process.Start(start)!;
        Id = _process.Id;
        _guard = options.IsGuarded ? StartShell("read -r _; kill -KILL \"$0\"") : null;
        if (options.LogFile is null)
        {
            ReadLines(options.OnLine);
        }
    }

    /// <summary>The process id.</summary>
    public int Id { get; }

    /// <summary>Whether it has not ended.</summary>
    public bool IsRunning => !_isDisposed && !_process.HasExited;

    /// <summary>Its exit code, once it has ended.</summary>
    public int ExitCode => _process.ExitCode;

    /// <summary>Its standard output, if the options give neither a log file nor a handler of lines.</summary>
    public StreamReader Output => _process.StandardOutput;

    /// <summary>Writes a line to its input. If it has ended, the line is dropped.</summary>
    public void Send(string line)
    {
        try
        {
            _process.StandardInput.WriteLine(line);
        }
        catch (IOException)
        {
            // The caller notices the end through IsRunning.
        }
    }

    /// <summary>Closes its input.</summary>
    public void CloseInput() => _process.StandardInput.Close();

    /// <summary>Sends it a signal, such as <c>TERM</c>.</summary>
    /// <exception cref="InvalidOperationException">The signal could not be sent.</exception>
    public void Signal(string name) => SystemCommand.Run("/bin/sh", "-c", $"kill -{name} {Id}");

    /// <summary>Suspends it (SIGSTOP) for a time. It keeps its connections and locks.</summary>
    public Task PauseAsync(TimeSpan duration, CancellationToken cancellationToken) =>
        PauseAsync(() => Task.Delay(duration, cancellationToken));

    /// <summary>Suspends it while an action runs. A shell resumes it, even if this process is killed.</summary>
    public async Task PauseAsync(Func<Task> meanwhile)
    {
        using Process shell = StartShell("kill -STOP \"$0\"; echo; read -r _; kill -CONT \"$0\"");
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

    /// <summary>Waits until it has ended, and returns its exit code.</summary>
    public async Task<int> EndedAsync(CancellationToken cancellationToken = default)
    {
        await _process.WaitForExitAsync(cancellationToken);
        return _process.ExitCode;
    }

    /// <summary>Kills it (SIGKILL) if it runs, and waits until all its output was handled.</summary>
    public void Kill()
    {
        // The guard first: it must not signal an id that another process may have by then.
        _guard?.Kill();
        _process.Kill();
        _process.WaitForExit();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        if (!_isDisposed)
        {
            Kill();
            _isDisposed = true;
            _guard?.WaitForExit();
            _guard?.Dispose();
            _process.Dispose();
        }
    }

    private Process StartShell(string script) => Process.Start(
        new ProcessStartInfo("/bin/sh", ["-c", IgnoreSignals + script, $"{Id}"])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;

    private void ReadLines(Action<string>? onLine)
    {
        _process.ErrorDataReceived += Received;
        _process.BeginErrorReadLine();
        if (onLine is not null)
        {
            _process.OutputDataReceived += Received;
            _process.BeginOutputReadLine();
        }

        void Received(object sender, DataReceivedEventArgs line)
        {
            if (line.Data is not null)
            {
                onLine?.Invoke(line.Data);
            }
        }
    }
}

/// <summary>How a <see cref="ChildProcess"/> is started, and where its output goes.</summary>
public sealed class ChildProcessOptions
{
    /// <summary>A file that the program's output is appended to, without passing through this process.</summary>
    public string? LogFile { get; init; }

    /// <summary>Takes each line of output and error, on other threads. Without it, errors are dropped.</summary>
    public Action<string>? OnLine { get; init; }

    /// <summary>Its working directory; null for this process's.</summary>
    public string? WorkingDirectory { get; init; }

    /// <summary>Changes to this process's environment. A null value removes a variable.</summary>
    public Dictionary<string, string?> Environment { get; init; } = [];

    /// <summary>Whether a shell kills it when this process ends, even while it is suspended.</summary>
    public bool IsGuarded { get; init; }
}
