using System.Runtime.InteropServices;
using Akka.Actor;
using HarmonyDB.Client;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace HarmonyDB.Hosting;

/// <summary>The stop that follows a signal. The databases serve until the host stops them, or one deadline.</summary>
/// <param name="system">The system.</param>
/// <param name="serviceOf">Resolves a service of the host; null if there is none.</param>
/// <param name="option">The option <see cref="HarmonyDbOptions.StopDeadline"/>.</param>
internal sealed class SignalledStop(ActorSystem system, Func<Type, object?> serviceOf, TimeSpan? option)
{
    private const string WebServer = "Microsoft.AspNetCore.Hosting.GenericWebHostService";

    private static readonly TimeSpan DefaultShutdownTimeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ReportAfter = TimeSpan.FromSeconds(3);

    // A wrapper forwards the signal that the terminal has also sent to the whole process group.
    private static readonly TimeSpan SameRequest = TimeSpan.FromMilliseconds(500);

    private readonly HostConfiguration _host = new(serviceOf);
    private readonly TimeSpan _timeout = ShutdownTimeoutOf(serviceOf);
    private long _signalledAt;

    /// <summary>The clock of the deadline.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    private TimeSpan Deadline => option ?? ((_timeout < TimeSpan.Zero ? DefaultShutdownTimeout : _timeout) * 2 / 3);

    private IHostedService[] Services =>
        field ??= [.. serviceOf(typeof(IEnumerable<IHostedService>)) as IEnumerable<IHostedService> ?? []];

    private IEnumerable<HostedWorker> Workers => Services.OfType<HostedWorker>();

    private bool IsHostStopping => HostStop.MayBeRunning(Services);

    private EndlessCalls[] Calls => [.. DatabaseRegistry.StartedIn(system).Select(EndlessCalls.Of)];

    /// <summary>Checks a value of the option.</summary>
    public static TimeSpan? Valid(TimeSpan? deadline) => deadline < TimeSpan.Zero || deadline > TimeSpan.FromDays(1)
        ? throw new ArgumentOutOfRangeException(nameof(deadline), deadline, "StopDeadline must be from 0 to 1 day.")
        : deadline;

    /// <summary>Notes a signal, on any thread, and returns what it asks for; null for nothing new.</summary>
    public Func<Task>? ActionFor(PosixSignal signal)
    {
        long first = Interlocked.CompareExchange(ref _signalledAt, Time.GetTimestamp(), 0);
        return first == 0 ? RunAsync
            : signal == PosixSignal.SIGINT && Time.GetElapsedTime(first) >= SameRequest ? EndNowAsync
            : null;
    }

    /// <summary>Asks the host to stop, and makes sure that the system ends.</summary>
    public async Task RunAsync()
    {
        if (serviceOf(typeof(IHostApplicationLifetime)) is not IHostApplicationLifetime lifetime)
        {
            await ShutDownAsync().ConfigureAwait(false);
            return;
        }

        // Like the host's timeout, the times count from the end of the application's callbacks.
        lifetime.StopApplication();
        (Task deadline, Task timeout) = (Task.Delay(Deadline, Time), Task.Delay(_timeout, Time));
        _ = ReportAsync();
        if (!await StillRunsAfterAsync(deadline).ConfigureAwait(false)
            || !await StillRunsAfterAsync(Task.WhenAll(Workers.Select(worker => worker.DrainAsync(default))))
                .ConfigureAwait(false))
        {
            return;
        }

        // A host that is stopping can finish now. Otherwise only the web server is stopped, which can stop twice.
        Array.ForEach(Calls, calls => calls.Cancel());
        Task finished = IsHostStopping ? timeout : Task.WhenAny(timeout, StopWebServerAsync());
        if (await StillRunsAfterAsync(finished).ConfigureAwait(false))
        {
            _host.Warn(
                "The host has not stopped the ActorSystem in time after the signal, so it stops now. Run the host with "
                + "RunAsync or WaitForShutdownAsync, or raise StopDeadline and HostOptions.ShutdownTimeout.");
            await ShutDownAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Ends the wait. Workers are cancelled first, so that their items use up no attempt.</summary>
    public async Task EndNowAsync()
    {
        var now = new CancellationToken(canceled: true);
        await Task.WhenAll(Workers.Select(worker => worker.DrainAsync(now))).ConfigureAwait(false);
        Array.ForEach(Calls, calls => calls.Cancel());
        await ShutDownAsync().ConfigureAwait(false);
    }

    /// <summary>Runs the system's coordinated shutdown.</summary>
    public async Task ShutDownAsync() => await Task
        .WhenAny(CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance), system.WhenTerminated)
        .ConfigureAwait(false);

    private Task StopWebServerAsync() => Task.WhenAll(
        Services.Where(service => service.GetType().FullName == WebServer).Select(server => server.StopAsync(default)));

    private async Task ReportAsync()
    {
        if (!await StillRunsAfterAsync(Task.Delay(ReportAfter, Time)).ConfigureAwait(false))
        {
            return;
        }

        string awaited = IsHostStopping ? "the host's requests and services" : "Main or a service to stop the host";
        _host.Warn(
            $"The stop waits for {awaited}. Open watches and live queries: {Calls.Sum(calls => calls.Open)}. "
            + $"Busy workers: {Workers.Count(worker => worker.IsRunning)}. Its deadline is "
            + $"{Deadline.TotalSeconds:0.#} s after the signal (the option StopDeadline). Ctrl+C ends the wait.");
    }

    // Once the system stops, no call delays the host, and actors keep theirs until they stop.
    private async Task<bool> StillRunsAfterAsync(Task wait)
    {
        await Task.WhenAny(system.WhenTerminated, wait).ConfigureAwait(false);
        return !system.WhenTerminated.IsCompleted && CoordinatedShutdown.Get(system).ShutdownReason is null;
    }

    // This package references only the host's abstractions, so its options are found by name.
    private static TimeSpan ShutdownTimeoutOf(Func<Type, object?> serviceOf) =>
        Type.GetType("Microsoft.Extensions.Hosting.HostOptions, Microsoft.Extensions.Hosting") is { } type
        && serviceOf(typeof(IOptions<>).MakeGenericType(type)) is IOptions<object> options
        && type.GetProperty("ShutdownTimeout")?.GetValue(options.Value) is TimeSpan timeout
            ? timeout
            : DefaultShutdownTimeout;
}
