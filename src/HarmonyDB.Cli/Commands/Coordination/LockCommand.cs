using System.CommandLine;
using System.ComponentModel;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;

namespace HarmonyDB.Cli.Commands.Coordination;

/// <summary><c>harmony lock</c>: holds a lock while a program runs, or until Ctrl+C.</summary>
internal sealed class LockCommand(CommandHost host, GlobalOptions globals) : OwnershipCommand(host, globals)
{
    private const int SigTerm = 15;

    private readonly Argument<string[]> _program = new("COMMAND")
    {
        Description = "The program to run, and its arguments. Put -- before it.",
    };

    /// <inheritdoc/>
    public override string[] Examples => ["harmony lock nightly -- ./backup.sh --full", "harmony lock maintenance"];

    /// <inheritdoc/>
    public override string Notes =>
        "Without COMMAND it prints the lock's key and holds the lock until Ctrl+C. "
        + "COMMAND gets the key in HARMONY_LOCK_KEY and a fencing token in HARMONY_LOCK_REV, "
        + "and its exit code is passed on. If the lock is lost, COMMAND is killed and the exit code is 1.";

    /// <inheritdoc/>
    public override Command Describe()
    {
        Command command = Describe("lock", "Hold a cluster-wide lock while a program runs.");
        command.Add(_program);
        return command;
    }

    /// <inheritdoc/>
    public override Task<int> RunAsync(ParseResult arguments, CancellationToken cancellationToken)
    {
        return OwnAsync(arguments, [], RunOwnerAsync, cancellationToken);

        Task<int> RunOwnerAsync(KeyValue own, CancellationToken lost)
        {
            if (arguments.GetValue(_program) is [_, ..] program)
            {
                return RunProgramAsync(Start(program, own), lost, cancellationToken);
            }

            Print(arguments, own, withValue: false);
            return HoldAsync(lost, cancellationToken);
        }
    }

    private static Process Start(string[] program, KeyValue own)
    {
        var start = new ProcessStartInfo(program[0], program[1..]);
        foreach (string prefix in (string[])["HARMONY", "ETCD"])
        {
            start.Environment[$"{prefix}_LOCK_KEY"] = Encoding.UTF8.GetString(own.Key.Span);
            start.Environment[$"{prefix}_LOCK_REV"] = $"{own.CreateRevision}";
        }

        try
        {
            return Process.Start(start)!;
        }
        catch (Exception exception) when (exception is Win32Exception or InvalidOperationException)
        {
            string reason = exception is Win32Exception native
                ? Marshal.GetPInvokeErrorMessage(native.NativeErrorCode)
                : "its name is empty";
            throw new CommandException(
                ExitCode.Failed, $"cannot run {program[0]}: {reason}", "use sh -c '...' for shell syntax", exception);
        }
    }

    // After Ctrl+C the lock is held until the program has ended.
    private static async Task<int> RunProgramAsync(
        Process process, CancellationToken lost, CancellationToken interrupted)
    {
        using (process)
        using (interrupted.Register(() => Terminate(process)))
        {
            try
            {
                await process.WaitForExitAsync(lost);
                return process.ExitCode;
            }
            catch (OperationCanceledException)
            {
                // Not SIGTERM: a shell would exit and leave its children running without the lock.
                process.Kill(entireProcessTree: true);
                throw;
            }
        }
    }

    private static void Terminate(Process process)
    {
        if (!OperatingSystem.IsWindows() && !process.HasExited)
        {
            _ = Kill(process.Id, SigTerm);
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int Kill(int processId, int signal);
}
