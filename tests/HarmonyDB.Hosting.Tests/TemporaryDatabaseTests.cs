using System.Net.Http.Json;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Storage.Files;
using HarmonyDB.Testing;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Mvc.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Shop;
using Xunit;
using static HarmonyDB.Hosting.Tests.TestHosts;

namespace HarmonyDB.Hosting.Tests;

/// <summary>Databases that delete themselves.</summary>
public sealed class TemporaryDatabaseTests : IAsyncLifetime
{
    private static readonly byte[] Key = "k"u8.ToArray();

    private readonly TestHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task TwentyWebApplications_RunAtOnce_EachWithItsOwnData_AndLeaveNothing()
    {
        await using var factory = new WebApplicationFactory<Till>();
        WebApplicationFactory<Till>[] shops =
        [
            .. FreePorts.Take(20).Select(port => factory.WithWebHostBuilder(host => host
                .UseContentRoot(_hosts.Root)
                .ConfigureLogging(logging => logging.ClearProviders())
                .UseSetting("Harmony:Temporary", "true")
                .UseSetting("api", $"http://127.0.0.1:{port}"))),
        ];

        // CreateClient blocks while the host starts, so each gets a thread, as from a test runner.
        string[] directories = await Task.WhenAll(shops.Select(async shop =>
        {
            using HttpClient client = await Task.Factory.StartNew(
                () => shop.CreateClient(), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            using HttpResponseMessage sale = await client.PostAsync("/sales/apple", null);
            Assert.Equal(new Receipt("till-1", 1), await sale.Content.ReadFromJsonAsync<Receipt>());
            Assert.Equal(1, await client.GetFromJsonAsync<int>("/sales/apple"));
            return RootOf(shop.Services.GetRequiredService<HarmonyDb>());
        }));

        Assert.Equal(20, directories.Distinct().Count(Directory.Exists));
        await Task.WhenAll(shops.Select(shop => shop.DisposeAsync().AsTask()));
        Assert.DoesNotContain(directories, Directory.Exists);
    }

    [Fact]
    public async Task OverRealData_Warns_AndLeavesItsFilesBackupsAndArchiveAlone()
    {
        IHost real = await _hosts.StartAsync(akka => akka.WithHarmonyDb(_hosts.In("real")));
        await Database(real).PutAsync(Key, Key);
        var locked = await Assert.ThrowsAsync<FileLockedException>(
            () => _hosts.StartAsync(akka => akka.WithHarmonyDb(_hosts.In("real"))));
        Assert.Matches("this same process.*Harmony:Temporary", locked.Message);
        await real.StopAsync();
        string archive = Directory.CreateDirectory(Path.Combine(_hosts.Root, "archive")).FullName;
        (string, DateTime)[] before = Files();

        IHost host = await _hosts.StartAsync(akka => akka
            .AddHocon($"harmony {{ temporary = on, backup.dir = {HoconPath.Quote(archive)} }}", HoconAddMode.Prepend)
            .WithHarmonyDb(_hosts.In("real"))
            .WithHarmonyArchive(options => (options.Url, options.Unencrypted) = (archive, true)));
        Assert.Null(await Database(host).GetAsync(Key));
        await Database(host).PutAsync(Key, Key);
        var noArchive = await Assert.ThrowsAsync<ArchiveException>(() => Database(host).MarkArchiveAsync("mark"));
        Assert.Contains("temporary", noArchive.Message, StringComparison.Ordinal);
        await host.StopAsync();

        Assert.Equal(before, Files());
        Assert.Null(Database(host).Settings.All.Backup);
        Assert.Equal(LogLevel.Warning, Assert.Single(_hosts.Log.Events, e => e.Id.Name == "Temporary").Level);

        (string, DateTime)[] Files() =>
        [
            .. Directory.GetFiles(_hosts.Root, "*", SearchOption.AllDirectories).Order()
                .Select(file => (file, File.GetLastWriteTimeUtc(file))),
        ];
    }

    [Fact]
    public async Task HostConfiguration_AppliesToEveryDatabase_ThatDoesNotSayOtherwise()
    {
        IHost host = _hosts.Build(akka => akka
            .WithHarmonyDb(_hosts.In("kept", db => db.Temporary = false))
            .WithHarmonyDb(_hosts.In("orders", db => db.Name = "orders")));
        host.Services.GetRequiredService<IConfiguration>()["Harmony:Temporary"] = "True";
        host.Services.GetRequiredService<IHostEnvironment>().EnvironmentName = "Test";
        await host.StartAsync();

        Assert.True(host.Services.GetRequiredKeyedService<HarmonyDb>("orders").Settings.All.IsTemporary);
        Assert.Equal(["kept"], Directory.GetDirectories(_hosts.Root).Select(Path.GetFileName));
    }

    [Fact]
    public async Task Start_DeletesWhatAKilledProcessLeft_AndNothingElse()
    {
        HarmonyDb running = Database(await _hosts.StartAsync(Temporary));
        DirectoryInfo namesake = Directory.CreateTempSubdirectory("harmony-temporary-");
        DirectoryInfo killed = Directory.CreateTempSubdirectory("harmony-temporary-");
        string lockName = Path.GetFileName(Assert.Single(Directory.GetFiles(RootOf(running))));
        string foreign = namesake.CreateSubdirectory("data").FullName;
        await File.WriteAllTextAsync(Path.Combine(killed.FullName, lockName), "");
        killed.CreateSubdirectory("data");

        await _hosts.StartAsync(Temporary);

        Assert.False(Directory.Exists(killed.FullName));
        Assert.True(Directory.Exists(running.Settings.DataDirectory));
        Assert.True(Directory.Exists(foreign));
        namesake.Delete(recursive: true);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task InAkkaCluster_ServesWithoutTheRole_UntilAnotherNodeJoins()
    {
        IReadOnlyList<int> ports = FreePorts.Take(2);
        HarmonyDb database =
            Database(await _hosts.StartAsync(akka => Temporary(InCluster(akka, ports[0], ports[0], "web"))));
        await database.PutAsync(Key, Key);

        await _hosts.StartAsync(akka => InCluster(akka, ports[1], ports[0], "web"));

        NodeStopReason stop = await database.Completion.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.True(stop.Failed);
        Assert.Contains("harmony.temporary", stop.Reason, StringComparison.Ordinal);
        Assert.False(Directory.Exists(RootOf(database)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task SettingsOfARealCluster_FailTheStart()
    {
        IReadOnlyList<int> ports = FreePorts.Take(3);
        await RefusedAsync(akka => Temporary(InCluster(akka, ports[0], ports[1], "harmony")));
        await RefusedAsync(akka => Temporary(akka.AddHocon("harmony.cluster.id = 1f", HoconAddMode.Prepend)));
        await RefusedAsync(akka => akka.WithRemoting("127.0.0.1", ports[2]).WithHarmonyDb(
            db => (db.Temporary, db.Members) = (true, [.. ports.Select(port => $"127.0.0.1:{port}")])));

        async Task RefusedAsync(Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> configure) => Assert.Contains(
            "harmony.temporary",
            (await Assert.ThrowsAsync<ConfigurationProblemException>(() => _hosts.StartAsync(configure))).Message,
            StringComparison.Ordinal);
    }

    private static AkkaConfigurationBuilder Temporary(AkkaConfigurationBuilder akka) =>
        akka.WithHarmonyDb(db => (db.Temporary, db.StopsHostOnFailure, db.Hocon) = (true, false, Settings));

    private static HarmonyDb Database(IHost host) => host.Services.GetRequiredService<HarmonyDb>();

    private static string RootOf(HarmonyDb database) => Path.GetDirectoryName(database.Settings.DataDirectory)!;
}
