using System.Diagnostics;
using System.Text.Json;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace HarmonyDB.Faults.Day.Shop;

/// <summary>A process of the run <c>day</c>: a generic host with every feature, and with default timings.</summary>
internal static class ShopHost
{
    public const string Verb = "day-node";

    private const int Shards = 10;

    public static async Task<int> RunAsync(string json)
    {
        ShopSettings settings = JsonSerializer.Deserialize<ShopSettings>(json)!;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);

        // The probe and the job run far more often than in production, so their routine lines are left out.
        builder.Logging
            .AddSimpleConsole(log => log.SingleLine = true)
            .AddFilter(typeof(ReportJob).FullName, LogLevel.Warning)
            .AddFilter("Microsoft.Extensions.Diagnostics.HealthChecks", LogLevel.None);
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("shop", akka => Configure(akka, settings));
        builder.Services
            .AddHarmonyDbCache()
            .AddHarmonyWorker<Deposit, PostingWorker>(Schema.Postings)
            .AddHarmonyJob<ReportJob>("report", ReportJob.Schedule)
            .AddSingleton(settings)
            .AddSingleton<VisitWatcher>()
            .AddSingleton<Customers>()
            .AddHostedService(services => services.GetRequiredService<VisitWatcher>())
            .AddHostedService(services => services.GetRequiredService<Customers>())
            .AddHostedService<Probe>();

        IHost host = builder.Build();
        var commands = new ShopCommands(host.Services, settings);
        ApplicationHost.ReadCommands(
            command => Task.Run(() => commands.ObeyAsync(command)), ended: () => Process.GetCurrentProcess().Kill());
        await host.RunAsync();
        return Environment.ExitCode;
    }

    private static AkkaConfigurationBuilder Configure(AkkaConfigurationBuilder akka, ShopSettings settings) => akka
        .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
        .WithRemoting(settings.Host, ShopSettings.Port)
        .WithClustering(new()
        {
            SeedNodes = [.. settings.SeedHosts.Select(host => $"akka.ssl.tcp://shop@{host}:{ShopSettings.Port}")],
            Roles = ["harmony"],
        })
        .WithHarmonyDb(db =>
        {
            db.DataDirectory = settings.DataDirectory;
            db.Hocon = $"""
                peer.tls.cert-file = {HoconPath.Quote(settings.CertificateFile)}
                peer.tls.key-file = {HoconPath.Quote(settings.KeyFile)}
                peer.tls.trusted-ca-file = {HoconPath.Quote(settings.AuthorityFile)}
                server.tls.cert-file = {HoconPath.Quote(settings.CertificateFile)}
                server.tls.key-file = {HoconPath.Quote(settings.KeyFile)}
                server.insecure = on
                {settings.Hocon}
                """;
        })
        .WithEtcdApi(ShopSettings.ClientUrl(settings.Host))
        .WithHarmonyArchive(archive =>
        {
            archive.Store = new Bucket(settings.ArchiveDirectory);
            archive.Keys = [settings.ArchiveKey];
        })
        .WithHarmonyPersistence()
        .WithHarmonyCollections(Schema.VisitsByCount)
        .WithHarmonyRule<DepositRule>()
        .WithHarmonyReminders(reminders => reminders.AddShardRegion<Account>("accounts"))
        .WithHarmonyProjection<BalanceProjection>()
        .WithShardRegion<Account>(
            "accounts",
            (_, _, resolver) => id => resolver.Props<Account>(id),
            HashCodeMessageExtractor.Create(Shards, _ => null),
            new ShardOptions { HandOffStopMessage = new Close() });
}
