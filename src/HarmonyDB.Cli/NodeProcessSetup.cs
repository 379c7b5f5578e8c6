using System.Runtime.InteropServices;
using Akka.Event;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Cli.Output;
using HarmonyDB.Server.Connections;

namespace HarmonyDB.Cli;

/// <summary>What <c>harmony start</c> changes for the whole process, so that a node can always be stopped.</summary>
internal sealed class NodeProcessSetup
{
    // Longer than an orderly stop may take, and shorter than the 30 s after which Kubernetes kills a pod.
    private static readonly TimeSpan MaxStopTime = TimeSpan.FromSeconds(25);
    private static readonly TimeSpan MaxDrainTime = TimeSpan.FromSeconds(1);

    private readonly QueuedOutput _output;
    private readonly QueuedOutput _error;
    private readonly PosixSignalRegistration? _hangUp;

    /// <param name="stopping">Cancelled by the first SIGTERM or SIGINT.</param>
    public NodeProcessSetup(CancellationToken stopping)
    {
        ReserveSocketThreads();

        Action<byte[]> writeError = QueuedOutput.WriterOf(2);
        _output = new QueuedOutput(QueuedOutput.WriterOf(1));
        _error = new QueuedOutput(bytes =>
        {
            // Both often go to one place, where an error should follow the log that led to it.
            _output.Drain(MaxDrainTime / 4);
            writeError(bytes);
        });
        Console.SetOut(new EscapingWriter(_output));
        Console.SetError(_error);

        // Setting a colour writes to the terminal directly, and would block there.
        StandardOutLogger.UseColors = false;

        _hangUp = OperatingSystem.IsWindows() ? null : PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            _output.WriteLine("SIGHUP is ignored: settings are read at start, and certificates reload by themselves.");
        });
        stopping.Register(() => new Thread(EnforceStop) { IsBackground = true, Name = "harmony-stop" }.Start());
    }

    /// <summary>Writes what is queued, if the outputs take it, and ends the process whatever its threads do.</summary>
    public void Exit(int exitCode)
    {
        _output.Drain(MaxDrainTime);
        _error.Drain(MaxDrainTime);
        GC.KeepAlive(_hangUp);
        Environment.Exit(exitCode);
    }

    // Only clients' connections complete on the socket threads, even if the environment asks for it on all sockets.
    // .NET reads both variables when the first socket is created.
    private static void ReserveSocketThreads()
    {
        const string Inline = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";
        const string Threads = "DOTNET_SYSTEM_NET_SOCKETS_THREAD_COUNT";
        InlineCompletions.IsEnabled = Environment.GetEnvironmentVariable(Inline) is null or "1";
        Environment.SetEnvironmentVariable(Inline, null);
        if (InlineCompletions.IsEnabled && Environment.GetEnvironmentVariable(Threads) is null)
        {
            Environment.SetEnvironmentVariable(Threads, $"{Environment.ProcessorCount}");
        }
    }

    private void EnforceStop()
    {
        Thread.Sleep(MaxStopTime);
        _error.WriteLine(
            $"error: the node did not stop within {MaxStopTime.TotalSeconds} s; the next start recovers from its log");
        Exit(ExitCode.Failed);
    }
}
