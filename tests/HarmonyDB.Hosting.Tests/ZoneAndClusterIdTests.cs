using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Xunit;
using static HarmonyDB.Hosting.Tests.TestHosts;

namespace HarmonyDB.Hosting.Tests;

/// <summary><see cref="HarmonyDbOptions.Zone"/> and <see cref="HarmonyDbOptions.ClusterId"/> on real nodes.</summary>
[Trait("Speed", "Slow")]
public sealed class ZoneAndClusterIdTests : IAsyncLifetime
{
    private const int Timeout = 120_000;
    private const string OtherId = "0000000000001234";

    private static readonly byte[] Key = "k"u8.ToArray();
    private static readonly TimeSpan ShortTimeout = TimeSpan.FromSeconds(1);

    private readonly TestHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Fact(Timeout = Timeout)]
    public async Task Zones_AreInTheStatus_OfMembersNodesWithoutDataAndClients()
    {
        IReadOnlyList<int> ports = FreePorts.Take(5);
        string url = $"http://127.0.0.1:{ports[4]}";
        IHost[] hosts =
        [
            await _hosts.StartAsync(akka => Node(akka, 0, "harmony, zone-a").WithEtcdApi(url)),
            await _hosts.StartAsync(akka => Node(akka, 1, "harmony, zone-a", zone: "b")),
            await _hosts.StartAsync(akka => Node(akka, 2, "harmony")),
            await _hosts.StartAsync(akka => Node(akka, 3, "zone-d")),
        ];
        await Database(hosts[3]).PutAsync(Key, Key);
        using var client = new HarmonyDbClient(new EtcdClientOptions
        {
            Endpoints = [url],
            RequestTimeout = TimeSpan.FromMinutes(1),
            ConnectTimeout = TimeSpan.FromMinutes(1),
        });
        HashSet<(string, string?)> zones = [.. ports.Select(port => $"127.0.0.1:{port}").Zip(["a", "b", null])];

        foreach (IHarmonyDb database in hosts.Select(Database).Append(client))
        {
            await Poll.UntilAsync("the status has the zones", async () =>
                zones.SetEquals((await database.StatusAsync()).Members.Select(m => (m.RaftAddress, m.Zone))));
        }

        // What the console reads.
        using var http = new HttpClient();
        using var request = new StringContent("{}");
        using HttpResponseMessage list = await http.PostAsync(new Uri($"{url}/v3/cluster/member/list"), request);
        Assert.Contains("\"zone\":\"b\"", await list.Content.ReadAsStringAsync(), StringComparison.Ordinal);

        AkkaConfigurationBuilder Node(AkkaConfigurationBuilder akka, int node, string roles, string? zone = null) =>
            InCluster(akka, ports[node], ports[0], "")
                .AddHocon($"akka.cluster.roles = [{roles}]", HoconAddMode.Prepend)
                .WithHarmonyDb(_hosts.In($"{node}", db => db.Zone = zone));
    }

    [Fact(Timeout = Timeout)]
    public async Task ClusterId_DirectoryOfAnotherDatabase_IsRejectedUnchanged()
    {
        IHost host = await StartAsync(null);
        string id = $"{(await Database(host).PutAsync(Key, Key)).Header.ClusterId:x16}";
        await host.StopAsync();
        (string, DateTime)[] before = Files();

        var rejection = await Assert.ThrowsAsync<DataFolderException>(() => StartAsync(OtherId));

        Assert.All([id, OtherId], text => Assert.Contains(text, rejection.Message, StringComparison.Ordinal));
        Assert.Equal(before, Files());
        Assert.NotNull(await Database(await StartAsync(id)).GetAsync(Key));

        Task<IHost> StartAsync(string? pinned) =>
            _hosts.StartAsync(akka => akka.WithHarmonyDb(_hosts.In("a", db => db.ClusterId = pinned)));

        (string, DateTime)[] Files() =>
        [
            .. Directory.GetFiles(_hosts.Root, "*", SearchOption.AllDirectories).Order()
                .Select(file => (file, File.GetLastWriteTimeUtc(file))),
        ];
    }

    [Theory(Timeout = Timeout)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ClusterId_EmptyDirectory_DoesNotBootstrap_AndHealthSaysWhy(bool isInCluster)
    {
        int port = FreePorts.Take(1)[0];
        IHost host = await _hosts.StartAsync(akka => (isInCluster ? InCluster(akka, port, port, "harmony") : akka)
            .WithHarmonyDb(_hosts.In("a", db => (db.ExpectedMembers, db.ClusterId) = (1, OtherId))));

        await Poll.UntilAsync("the health check names the setting", async () =>
            (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Entries["akka.harmonydb"]
                .Description!.Contains("cluster.id", StringComparison.Ordinal));
        await Assert.ThrowsAnyAsync<HarmonyException>(
            () => Database(host).WithTimeout(ShortTimeout).PutAsync(Key, Key));
        Assert.Equal(0UL, (await Database(host).StatusAsync()).Header.ClusterId);
    }

    [Fact(Timeout = Timeout)]
    public async Task ClusterId_NodeWithoutData_UsesOnlyThatDatabase()
    {
        IReadOnlyList<int> ports = FreePorts.Take(3);
        IHarmonyDb member = await StartAsync(0, null);
        string id = $"{(await member.PutAsync(Key, Key)).Header.ClusterId:x16}";
        IHarmonyDb wrong = (await StartAsync(1, OtherId)).WithTimeout(ShortTimeout);
        IHarmonyDb right = await StartAsync(2, id);

        await Poll.UntilAsync("a read names the member's id", async () =>
            (await Assert.ThrowsAsync<RequestTimeoutException>(() => wrong.GetAsync(Key, ReadConsistency.Serializable)))
                .Message.Contains(id, StringComparison.Ordinal));
        await Assert.ThrowsAnyAsync<HarmonyException>(() => wrong.PutAsync(Key, Key));
        await right.PutAsync(Key, Key);

        Assert.Equal(2, (await right.GetAsync(Key))?.Version);

        async Task<IHarmonyDb> StartAsync(int node, string? pinned) => Database(await _hosts.StartAsync(akka => akka
            .WithRemoting("127.0.0.1", ports[node])
            .WithHarmonyDb(
                _hosts.In($"{node}", db => (db.Members, db.ClusterId) = ([$"127.0.0.1:{ports[0]}"], pinned)))));
    }

    private static IHarmonyDb Database(IHost host) => host.Services.GetRequiredService<IHarmonyDb>();
}
