using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>A node in a generic host.</summary>
public sealed class HostingTests : IDisposable
{
    private const int TestTimeoutMilliseconds = 60_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-host-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Host_StartedAndStopped_ServesAndFreesTheFolder()
    {
        for (var round = 1; round <= 2; round++)
        {
            using var host = Build(Configuration());
            await host.StartAsync();
            var database = host.Services.GetRequiredService<IHarmonyDb>();
            Assert.Same(database, host.Services.GetRequiredService<HarmonyDb>());
            var put = await database.PutAsync("a"u8.ToArray(), "1"u8.ToArray());
            Assert.Equal(1 + round, put.Header.Revision);
            await Poll.UntilAsync("it is healthy", async () => await HealthAsync(host) == HealthStatus.Healthy);
            await host.StopAsync();
            Assert.False((await host.Services.GetRequiredService<HarmonyDb>().Completion).Failed);
            Assert.Equal(HealthStatus.Unhealthy, await HealthAsync(host));
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Host_WithoutAQuorum_IsDegraded()
    {
        using var host = Build(Configuration(others: 2));
        await host.StartAsync();
        Assert.Equal(HealthStatus.Degraded, await HealthAsync(host));
        await host.StopAsync();
    }

    [Fact]
    public async Task Host_WithNeitherConfigurationNorSystem_DoesNotStart()
    {
        using var host = Build(null);
        var exception = await Assert.ThrowsAsync<ConfigurationProblemException>(() => host.StartAsync());
        Assert.Contains("HarmonyDbHostOptions.Configuration", exception.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Host_FolderCannotBeUsed_LeavesThePortToTheNextAttempt()
    {
        var configuration = Configuration();
        var folder = configuration.GetString("harmony.data-dir")!;
        await File.WriteAllTextAsync(folder, "no folder");
        using var refused = Build(configuration);
        await Assert.ThrowsAsync<DataFolderException>(() => refused.StartAsync());

        File.Delete(folder);
        using var host = Build(configuration);
        await host.StartAsync();
        await host.StopAsync();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Host_AnotherServiceDoesNotStart_LeavesFolderAndPortToTheNextAttempt()
    {
        var configuration = Configuration();
        using (var refused = Build(configuration, services: services => services.AddHostedService<FailingService>()))
        {
            await Assert.ThrowsAsync<NotSupportedException>(() => refused.StartAsync());
        }

        using var host = Build(configuration);
        await host.StartAsync();
        await host.StopAsync();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Host_NodeFails_StopsAndTheProcessTellsAFailure()
    {
        var system = ActorSystem.Create("harmony", HarmonyConfig.ForActorSystem(Configuration()));
        using var host = Build(null, services: services => services.AddSingleton(system));
        var before = Environment.ExitCode;
        try
        {
            Environment.ExitCode = 0;
            await host.StartAsync();

            // By then all its parts are there.
            await host.Services.GetRequiredService<IHarmonyDb>().PutAsync("a"u8.ToArray(), "1"u8.ToArray());
            system.ActorSelection("/user/harmony/log").Tell(PoisonPill.Instance);
            await host.WaitForShutdownAsync();
            Assert.Equal(1, Environment.ExitCode);
        }
        finally
        {
            Environment.ExitCode = before;
            await system.Terminate();
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Host_NodeDoesNotStopInTime_GivesThePortBackOnceItCan()
    {
        var configuration = ConfigurationFactory.ParseString("harmony.store.quota-bytes = 1")
            .WithFallback(Configuration());
        using var stall = new StallingLoggerProvider("QuotaExceeded");
        using var stalled = Build(configuration, stall);
        await stalled.StartAsync();
        await stall.HasBegun;
        await Assert.ThrowsAsync<TimeoutException>(() => stalled.StopAsync());

        stall.End();
        var address = IPEndPoint.Parse(NodeSettings.From(configuration).Self.RaftAddress);
        await Poll.UntilAsync("the port is free", () => IsFree(address));

        using var host = Build(configuration);
        await host.StartAsync();
        await host.StopAsync();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Host_HasLoggers_GetsTheNodesEventsWithTheirFields()
    {
        using var log = new RecordingLogger();
        using var host = Build(Configuration(), log);
        await host.StartAsync();
        await host.Services.GetRequiredService<IHarmonyDb>().PutAsync("a"u8.ToArray(), "1"u8.ToArray());
        await host.StopAsync();
        var leads = Assert.Single(log.Events, e => e.Id.Name == "LeaderKnown");
        Assert.Equal(("HarmonyDB", LogLevel.Information, 11), (leads.Category, leads.Level, leads.Id.Id));
        Assert.Matches("^Leader in term [0-9]+, leader is n1\\.$", leads.Text);
        Assert.Equal("n1", leads.Fields["Leader"]);
    }

    private static bool IsFree(IPEndPoint address)
    {
        using var listener = new TcpListener(address);
        try
        {
            listener.Start();
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }

    private static async Task<HealthStatus> HealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status;

    private static IHost Build(
        Config? configuration, ILoggerProvider? log = null, Action<IServiceCollection>? services = null)
    {
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.SetMinimumLevel(log is null ? LogLevel.Critical : LogLevel.Information);
        if (log is not null)
        {
            builder.Logging.AddProvider(log);
        }

        builder.Services.AddHarmonyDb(options => options.Configuration = configuration);
        builder.Services.AddHealthChecks().AddHarmonyDb();
        services?.Invoke(builder.Services);
        return builder.Build();
    }

    private Config Configuration(int others = 0)
    {
        var members = FreePorts.Take(1 + others)
            .Select((port, i) => $"{{ name = n{i + 1}, raft-address = \"127.0.0.1:{port}\" }}");
        return ConfigurationFactory.ParseString($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(Path.Combine(_folder, $"data{others}"))}}
              cluster.members = [{{string.Join(", ", members)}}]
              log.segment-bytes = 4MiB, limits.request-timeout = 30s
            }
            akka { loglevel = OFF, stdout-loglevel = OFF }
            """);
    }

    private sealed class FailingService : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => throw new NotSupportedException("It is a test.");

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
