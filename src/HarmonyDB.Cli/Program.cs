using System.Runtime.InteropServices;
using HarmonyDB.Cli;
using HarmonyDB.Cli.CommandLine;
using HarmonyDB.Cli.Commands.Flags;
using HarmonyDB.Server.Services;

if (EtcdCommandLine.IsCalledAsEtcd())
{
    // Scripts choose their flags by the first line.
    if (args is ["--version" or "-version"])
    {
        Console.WriteLine($"etcd Version: {ApiVersion.Etcd}\nHarmonyDB Version: {ProductVersion.Text}");
        return 0;
    }

    args = ["start", EtcdCommandLine.AsEtcdOption, .. args];
}

using var signals = new StopSignals(TimeProvider.System);
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
NodeProcessSetup? node = args is ["start", ..] ? new NodeProcessSetup(signals.Stopping) : null;

int exitCode = await new HarmonyCommandLine(CommandHost.System()).InvokeAsync(args, signals.Stopping);
node?.Exit(exitCode);
return exitCode;

void OnSignal(PosixSignalContext context)
{
    context.Cancel = signals.Take();

    // The kernel does not end a container's first process by a signal's default action.
    if (!context.Cancel && Environment.ProcessId == 1)
    {
        Environment.Exit(128 + (context.Signal == PosixSignal.SIGINT ? 2 : 15));
    }
}
