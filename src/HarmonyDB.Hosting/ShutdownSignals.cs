using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace HarmonyDB.Hosting;

/// <summary>
/// Replaces Akka.NET's shutdown hook, which stops the ActorSystem while the host still serves requests. Here a signal
/// stops the host, and the host stops the ActorSystem in its turn.
/// </summary>
internal static class ShutdownSignals
{
    /// <summary>The setting of Akka.NET's hook.</summary>
    public const string Hook = "akka.coordinated-shutdown.run-by-clr-shutdown-hook";

    private static readonly TimeSpan DefaultShutdownTimeout = TimeSpan.FromSeconds(30);

    // Docker kills a process 10 s after the signal, and the ActorSystem's own stop must fit in too.
    private static readonly TimeSpan HostGrace = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan EndlessCallGrace = TimeSpan.FromSeconds(3);

    /// <summary>The settings of a system whose signals are handled here.</summary>
    public static Config HookOff() => HarmonyConfig.Parse($"{Hook} = off");

    /// <summary>Makes signals stop the host, whether or not its lifetime handles them too.</summary>
    /// <param name="system">The system. The handlers end with it.</param>
    /// <param name="serviceOf">Resolves a service of the host; null if there is none.</param>
    public static void StopHost(ActorSystem system, Func<Type, object?> serviceOf)
    {
        if (serviceOf(typeof(IHostApplicationLifetime)) is not IHostApplicationLifetime lifetime)
        {
            Handle(system, () => ShutDownAsync(system));
            return;
        }

        TimeSpan timeout = ShutdownTimeoutOf(serviceOf);
        Handle(system, async () =>
        {
            lifetime.StopApplication();
            _ = CancelEndlessCallsAsync(system);
            _ = StopInPlaceOfHostAsync(system, serviceOf, timeout);
            if (await StillRunsAfterAsync(system, timeout).ConfigureAwait(false))
            {
                system.Log.Warning(
                    "The host has not stopped the ActorSystem {0} s after the signal, so it stops now. Run the host "
                    + "with RunAsync or WaitForShutdownAsync, or raise HostOptions.ShutdownTimeout.",
                    timeout.TotalSeconds);
                await ShutDownAsync(system).ConfigureAwait(false);
            }
        });
    }

    // Each call gets the whole grace, so a request that is draining can still use a short watch. Once the system stops,
    // no call delays the host, and actors keep theirs until they stop.
    private static async Task CancelEndlessCallsAsync(ActorSystem system)
    {
        while (true)
        {
            CancellationTokenSource[] open =
                [.. DatabaseRegistry.StartedIn(system).Select(database => EndlessCalls.Of(database).TakeOpen())];
            if (!await StillRunsAfterAsync(system, EndlessCallGrace).ConfigureAwait(false))
            {
                return;
            }

            Array.ForEach(open, calls => _ = calls.CancelAsync());
        }
    }

    // For a Main that waits for something else, such as the end of the ActorSystem.
    private static async Task StopInPlaceOfHostAsync(
        ActorSystem system, Func<Type, object?> serviceOf, TimeSpan timeout)
    {
        using var late = new CancellationTokenSource(timeout);
        if (!await StillRunsAfterAsync(system, HostGrace).ConfigureAwait(false))
        {
            return;
        }

        IHostedService[] services =
            [.. serviceOf(typeof(IEnumerable<IHostedService>)) as IEnumerable<IHostedService> ?? []];
        if (!HostStop.MayBeRunning(services))
        {
            await HostStop.DrainAsync(services, late.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await ShutDownAsync(system).ConfigureAwait(false);
        }
    }

    private static async Task<bool> StillRunsAfterAsync(ActorSystem system, TimeSpan time)
    {
        await system.WhenTerminated.WaitAsync(time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !system.WhenTerminated.IsCompleted && CoordinatedShutdown.Get(system).ShutdownReason is null;
    }

    private static void Handle(ActorSystem system, Func<Task> stop)
    {
        var stopping = new Lazy<Task>(() => Task.Run(stop));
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
            _ = stopping.Value;
        }

        // After Environment.Exit or the end of Main, nothing stops the host. Each phase has a timeout.
        void OnExit(object? sender, EventArgs e) => ShutDownAsync(system).Wait();
    }

    private static async Task ShutDownAsync(ActorSystem system) => await Task
        .WhenAny(CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance), system.WhenTerminated)
        .ConfigureAwait(false);

    // This package references only the host's abstractions, so its options are found by name.
    private static TimeSpan ShutdownTimeoutOf(Func<Type, object?> serviceOf) =>
        Type.GetType("Microsoft.Extensions.Hosting.HostOptions, Microsoft.Extensions.Hosting") is { } type
        && serviceOf(typeof(IOptions<>).MakeGenericType(type)) is IOptions<object> options
        && type.GetProperty("ShutdownTimeout")?.GetValue(options.Value) is TimeSpan timeout
            ? timeout
            : DefaultShutdownTimeout;
}
