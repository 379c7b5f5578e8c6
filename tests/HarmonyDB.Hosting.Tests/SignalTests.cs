using System.Diagnostics;
using System.Runtime.InteropServices;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>The test process sends SIGTERM to itself.</summary>
public sealed partial class SignalTests
{
    private const string Hook = "akka.coordinated-shutdown.run-by-clr-shutdown-hook";
    private const string Quiet = "akka { loglevel = OFF, stdout-loglevel = OFF }";

    private static readonly TimeSpan Wait = TimeSpan.FromMinutes(1);

    [UnixTheory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public async Task Sigterm_StopsTheHost_WhileTheDatabaseServes(bool hasConsoleLifetime, bool hasOwnSystem)
    {
        await using var hosts = new TestHosts();
        var drained = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        IHost host = hosts.BuildWith(services =>
        {
            _ = hasConsoleLifetime ? services : services.AddSingleton<IHostLifetime, NoSignals>();
            _ = hasOwnSystem
                ? services.AddHarmonyDb(options => options.Configuration = OwnSystem(hosts))
                : services.AddAkka("shop", akka => WithDatabase(akka, hosts));
            services.AddHostedService(_ => new Draining(drained.Task));
        });
        await host.StartAsync();
        Task main = host.WaitForShutdownAsync();

        await TerminateAsync();

        await Poll.UntilAsync("the host is asked to stop", () => Task.FromResult(IsStopping(host)));
        await host.Services.GetRequiredService<IHarmonyDb>().PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        drained.SetResult();
        await main.WaitAsync(Wait);
    }

    [UnixTheory]
    [InlineData($"{Hook} = on", HoconAddMode.Prepend, 3600)]
    [InlineData($"{Hook} = on", HoconAddMode.Append, 3600)]
    [InlineData(Quiet, HoconAddMode.Append, 0.1)]
    public async Task Sigterm_StopsTheSystem_IfTheHookIsOnOrTheHostIsLate(
        string hocon, HoconAddMode mode, double timeoutSeconds)
    {
        await using var hosts = new TestHosts();
        IHost host = hosts.BuildWith(services => services
            .Configure<HostOptions>(options => options.ShutdownTimeout = TimeSpan.FromSeconds(timeoutSeconds))
            .AddAkka("shop", akka => WithDatabase(akka, hosts).AddHocon(hocon, mode)));
        await host.StartAsync();

        await TerminateAsync();

        // Less than the host's default timeout.
        await host.Services.GetRequiredService<ActorSystem>().WhenTerminated.WaitAsync(TimeSpan.FromSeconds(25));
    }

    [UnixTheory]
    [InlineData(HoconAddMode.Prepend)]
    [InlineData(HoconAddMode.Append)]
    public async Task Sigterm_WithTheHookOff_IsLeftToTheLifetime(HoconAddMode mode)
    {
        await using var hosts = new TestHosts();
        IHost host = hosts.BuildWith(services => services
            .AddSingleton<IHostLifetime, NoSignals>()
            .AddAkka("shop", akka => WithDatabase(akka, hosts).AddHocon($"{Hook} = off", mode)));
        await host.StartAsync();

        await TerminateAsync();

        await host.Services.GetRequiredService<IHarmonyDb>().PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        Assert.False(IsStopping(host));
    }

    private static AkkaConfigurationBuilder WithDatabase(AkkaConfigurationBuilder akka, TestHosts hosts) =>
        akka.AddHocon(Quiet, HoconAddMode.Prepend).WithHarmonyDb(hosts.In("data"));

    private static Config OwnSystem(TestHosts hosts) => ConfigurationFactory.ParseString($$"""
        {{Quiet}}
        harmony {
          {{TestHosts.Settings}}
          name = n1
          data-dir = {{HoconPath.Quote(Path.Combine(hosts.Root, "data"))}}
          cluster.members = [{ name = n1, raft-address = "127.0.0.1:{{FreePorts.Take(1)[0]}}" }]
        }
        """);

    private static bool IsStopping(IHost host) =>
        host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping.IsCancellationRequested;

    private static async Task TerminateAsync()
    {
        var received = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var survive = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            received.SetResult();
        });
        using var kill = Process.Start("sh", ["-c", $"kill -TERM {Environment.ProcessId}"]);
        await kill.WaitForExitAsync();
        await received.Task.WaitAsync(Wait);
    }

    public sealed class NoSignals : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Draining(Task drained) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) => drained;
    }

    private sealed class UnixTheoryAttribute : TheoryAttribute
    {
        public UnixTheoryAttribute()
        {
            Skip = OperatingSystem.IsWindows() ? "Windows cannot send SIGTERM." : null;
        }
    }
}
