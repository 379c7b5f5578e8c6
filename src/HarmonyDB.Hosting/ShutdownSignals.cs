using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>
/// Replaces Akka.NET's shutdown hook, which stops the ActorSystem while the host still serves requests. Here a signal
/// stops the host, and the host stops the ActorSystem in its turn.
/// </summary>
internal static class ShutdownSignals
{
    /// <summary>The setting of Akka.NET's hook.</summary>
    public const string Hook = "akka.coordinated-shutdown.run-by-clr-shutdown-hook";

    /// <summary>The settings of a system whose signals are handled here.</summary>
    public static Config HookOff() => HarmonyConfig.Parse($"{Hook} = off");

    /// <summary>Makes signals stop the host, whether or not its lifetime handles them too.</summary>
    /// <param name="system">The system. The handlers end with it.</param>
    /// <param name="serviceOf">Resolves a service of the host; null if there is none.</param>
    /// <param name="deadline">The option <see cref="HarmonyDbOptions.StopDeadline"/>.</param>
    public static void StopHost(ActorSystem system, Func<Type, object?> serviceOf, TimeSpan? deadline)
    {
        var stop = new SignalledStop(system, serviceOf, deadline);
        var terminate = PosixSignalRegistration.Create(PosixSignal.SIGTERM, OnSignal);
        var interrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, OnSignal);
        AppDomain.CurrentDomain.ProcessExit += OnExit;
        system.WhenTerminated.ContinueWith(
            _ =>
            {
                terminate.Dispose();
                interrupt.Dispose();
                AppDomain.CurrentDomain.ProcessExit -= OnExit;
            },
            TaskScheduler.Default);

        void OnSignal(PosixSignalContext signal)
        {
            signal.Cancel = true;
            if (stop.ActionFor(signal.Signal) is { } action)
            {
                _ = Task.Run(action);
            }
        }

        // After Environment.Exit or the end of Main, nothing stops the host. Each phase has a timeout.
        void OnExit(object? sender, EventArgs e) => stop.ShutDownAsync().Wait();
    }
}
