using System.Runtime.InteropServices;
using HarmonyDB.Cli;
using HarmonyDB.Cli.CommandLine;

if (args is ["start", ..])
{
    // What a socket has received goes on on the thread that learns of it; Kestrel and remoting only hand it to threads of their own there. .NET takes this from nowhere but the environment.
    const string InlineCompletions = "DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS";
    Environment.SetEnvironmentVariable(InlineCompletions, Environment.GetEnvironmentVariable(InlineCompletions) ?? "1");
}

using var signals = new StopSignals(TimeProvider.System);
using var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
using var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);

return await new HarmonyCommandLine(CommandHost.System()).InvokeAsync(args, signals.Stopping);

void OnSignal(PosixSignalContext context) => context.Cancel = signals.Take();
