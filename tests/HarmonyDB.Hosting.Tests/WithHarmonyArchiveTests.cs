using System.Text.Json.Nodes;
using Akka.Actor;
using HarmonyDB.Archive;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary><see cref="HarmonyArchiveExtensions.WithHarmonyArchive"/>, and what monitoring sees of it.</summary>
[Trait("Speed", "Slow")]
public sealed class WithHarmonyArchiveTests : IAsyncLifetime
{
    private const int Timeout = 120_000;
    private const string Missing = "does not exist";

    private readonly TestHosts _hosts = new();
    private readonly string _key = ArchiveOptions.NewKey();

    private string Url => Path.Combine(_hosts.Root, "archive");

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Fact(Timeout = Timeout)]
    public async Task MissingDirectory_IsReportedUntilItExists_WithoutFailingAProbeOrShowingTheKey()
    {
        string server = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        using var http = new HttpClient();

        // A new database would wait for the archive.
        IHost earlier = await _hosts.StartAsync(akka => akka.WithHarmonyDb(_hosts.In("data")));
        await earlier.Services.GetRequiredService<IHarmonyDb>().AlarmsAsync();
        await earlier.StopAsync();
        IHost host = await _hosts.StartAsync(akka =>
            akka.WithHarmonyDb(_hosts.In("data")).WithHarmonyArchive(Configure).WithEtcdApi(server));

        await Poll.UntilAsync("the health check and the log name the problem", async () =>
            await HealthAsync(host) is { Status: HealthStatus.Degraded, Description: { } text }
            && text.Contains(Missing, StringComparison.Ordinal)
            && _hosts.Log.Events.Any(logged => logged.Id.Id == 44));
        string health = await GetAsync("health");
        Assert.Contains(Missing, (string?)JsonNode.Parse(health)!["archive"], StringComparison.Ordinal);
        Assert.Equal("ok\n", await GetAsync("readyz"));
        Assert.Matches(@"\nharmonydb_archive_degraded\{.*\} 1\n", await GetAsync("metrics"));

        Directory.CreateDirectory(Url);
        await Poll.UntilAsync("it is healthy", async () => (await HealthAsync(host)).Status == HealthStatus.Healthy);
        Assert.Equal("""{"health":"true","reason":""}""", await GetAsync("health"));
        Assert.Matches(@"\nharmonydb_archive_degraded\{.*\} 0\n", await GetAsync("metrics"));
        Assert.Matches(@"\nharmonydb_archive_age_seconds\{.*\} \d", await GetAsync("metrics"));
        await Poll.UntilAsync("the log says so", () => _hosts.Log.Events.Any(logged => logged.Id.Id == 46));

        string settings = host.Services.GetRequiredService<ActorSystem>().Settings.Config.ToString(true);
        Assert.All(
            _hosts.Log.Events.Select(logged => logged.Text).Append(settings),
            text => Assert.DoesNotContain(_key, text, StringComparison.Ordinal));

        Task<string> GetAsync(string path) => http.GetStringAsync(new Uri($"{server}/{path}"));
    }

    [Fact(Timeout = Timeout)]
    public async Task NamedDatabase_IsArchivedAlone()
    {
        Directory.CreateDirectory(Url);
        IHost host = await _hosts.StartAsync(akka => akka
            .WithHarmonyDb(_hosts.In("data"))
            .WithHarmonyDb(_hosts.In("orders", db => db.Name = "orders"))
            .WithHarmonyArchive(Configure, "orders"));
        IHarmonyDb orders = host.Services.GetRequiredKeyedService<IHarmonyDb>("orders");

        await orders.MarkArchiveAsync("first");

        ArchiveStatus status = await new HarmonyArchive(new() { Url = Url, Keys = [_key] }).StatusAsync();
        Assert.Equal((await orders.StatusAsync()).Header.ClusterId, Assert.Single(status.Timelines).ClusterId);
        await Poll.UntilAsync("it is healthy", async () => (await HealthAsync(host)).Status == HealthStatus.Healthy);
    }

    [Theory(Timeout = Timeout)]
    [InlineData(null, "is not 32 bytes")]
    [InlineData("unknown", "WithHarmonyArchive")]
    public async Task BadKeyOrUnknownDatabase_FailsTheStart_WithoutShowingTheKey(string? database, string expected)
    {
        var failure = await Assert.ThrowsAsync<ConfigurationProblemException>(() => _hosts.StartAsync(akka => akka
            .WithHarmonyDb(_hosts.In("data"))
            .WithHarmonyArchive(archive => (archive.Url, archive.Keys) = (Url, [$"{_key}x"]), database)));

        Assert.Contains(expected, failure.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(_key, failure.ToString(), StringComparison.Ordinal);
    }

    private static async Task<HealthReportEntry> HealthAsync(IHost host) =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["akka.harmonydb"];

    private void Configure(ArchiveOptions archive) =>
        (archive.Url, archive.Keys, archive.UploadInterval) = (Url, [_key], TimeSpan.FromMilliseconds(200));
}
