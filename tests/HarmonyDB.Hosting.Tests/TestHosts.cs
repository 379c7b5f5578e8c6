using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Hosting.Tests;

/// <summary>The hosts of one test, with their log and a directory for their data.</summary>
internal sealed class TestHosts : IAsyncDisposable
{
    /// <summary>Settings of a database for a loaded machine.</summary>
    public const string Settings = "log.segment-bytes = 4MiB, limits.request-timeout = 50s";

    private const string Quiet = "akka { loglevel = OFF, stdout-loglevel = OFF }";

    private readonly List<IHost> _hosts = [];

    public string Root { get; } = Directory.CreateTempSubdirectory("harmony-host-").FullName;

    public RecordingLogger Log { get; } = new();

    /// <summary>Remoting at a port, in a cluster that forms quickly.</summary>
    public static AkkaConfigurationBuilder InCluster(AkkaConfigurationBuilder akka, int port, int seed, string role) =>
        akka
            .WithRemoting("127.0.0.1", port)
            .WithClustering(new() { SeedNodes = [$"akka.tcp://shop@127.0.0.1:{seed}"], Roles = [role] })
            .AddHocon(
                "akka.cluster { gossip-interval = 50ms, leader-actions-interval = 50ms, seed-node-timeout = 200ms }",
                HoconAddMode.Append);

    /// <summary>Options for a database in a directory of this test.</summary>
    public Action<HarmonyDbOptions> In(string directory, Action<HarmonyDbOptions>? more = null) => db =>
    {
        (db.DataDirectory, db.Hocon) = (Path.Combine(Root, directory), Settings);
        more?.Invoke(db);
    };

    /// <summary>Whether any host has logged a warning that contains a text.</summary>
    public bool HasWarned(string text) =>
        Log.Events.Any(e => e.Level == LogLevel.Warning && e.Text.Contains(text, StringComparison.Ordinal));

    public IHost Build(Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> configure) =>
        BuildWith(services => services.AddAkka("shop", akka => configure(akka.AddHocon(Quiet, HoconAddMode.Prepend))));

    public IHost BuildWith(Action<IServiceCollection> services)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Logging.AddProvider(Log);
        services(builder.Services);
        _hosts.Add(builder.Build());
        return _hosts[^1];
    }

    public async Task<IHost> StartAsync(Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> configure)
    {
        IHost host = Build(configure);
        await host.StartAsync();
        return host;
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts
            .Where(host =>
                host.Services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted.IsCancellationRequested)
            .Select(host => host.StopAsync()));
        _hosts.ForEach(host => host.Dispose());
        Log.Dispose();
        Directory.Delete(Root, recursive: true);
    }
}
