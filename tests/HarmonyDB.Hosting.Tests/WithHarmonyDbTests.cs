using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Coordination;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.DataFolder;
using HarmonyDB.Server;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Xunit;
using static HarmonyDB.Hosting.Tests.TestHosts;

namespace HarmonyDB.Hosting.Tests;

/// <summary>Databases in an ActorSystem of Akka.Hosting.</summary>
public sealed class WithHarmonyDbTests : IAsyncLifetime
{
    private const int Timeout = 120_000;

    private static readonly byte[] Key = "k"u8.ToArray();

    private readonly TestHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _hosts.DisposeAsync();

    [Fact(Timeout = Timeout)]
    public async Task WithoutRemoting_EachDatabaseIsALocalNode_InItsDefaultDirectory()
    {
        string before = Environment.CurrentDirectory;
        Environment.CurrentDirectory = _hosts.Root;
        IHost host;
        try
        {
            host = _hosts.Build(akka => akka
                .WithHarmonyDb()
                .WithHarmonyDb(db => db.Name = "orders")
                .WithHarmonyDb(db => db.Name = "late")
                .AddHocon("harmony.databases.late.data-dir = appended", HoconAddMode.Append));
            host.Services.GetRequiredService<IHostEnvironment>().EnvironmentName = Environments.Development;
            await host.StartAsync();
        }
        finally
        {
            Environment.CurrentDirectory = before;
        }

        await host.Services.GetRequiredKeyedService<IHarmonyDb>("orders").PutAsync(Key, Key);

        Assert.Null(await Database(host).GetAsync(Key));
        Assert.NotNull(await host.Services.GetRequiredKeyedService<HarmonyDb>("orders").GetAsync(Key));
        Assert.Equal(
            ["appended", "harmony-data", "harmony-data-orders"],
            Directory.GetDirectories(_hosts.Root).Select(Path.GetFileName).Order());
        await Poll.UntilAsync("it is healthy", async () =>
            (await HealthAsync(host, "akka.harmonydb.orders")).Status == HealthStatus.Healthy);
        Assert.Contains(_hosts.Log.Events, e => e.Category == "HarmonyDB.orders");
        var unknown = Assert.Throws<InvalidOperationException>(
            () => host.Services.GetKeyedService<IHarmonyDb>("order"));
        Assert.Contains("\"orders\"", unknown.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = Timeout)]
    [Trait("Speed", "Slow")]
    public async Task InAkkaCluster_NodesWaitForTheirMembersAndSaySo_AndAllUseTheDatabase()
    {
        IReadOnlyList<int> ports = FreePorts.Take(5);
        var etcd = new Uri($"http://127.0.0.1:{ports[4]}");
        IHost first = await StartAsync(0, "harmony");
        IHost web = await _hosts.StartAsync(akka =>
            InCluster(akka.WithHarmonyDb(_hosts.In("web")), ports[3], ports[0], "web").WithEtcdApi(etcd.ToString()));

        const string Shortage = "role \"harmony\": 1 of 3 are up. Start 2 more with that role, or set "
            + "harmony.cluster.expected-members = 1";
        await Poll.UntilAsync("both health checks name the shortage", async () =>
            (await Task.WhenAll(HealthAsync(first), HealthAsync(web))).All(health =>
                health.Status == HealthStatus.Degraded
                    && health.Description!.Contains(Shortage, StringComparison.Ordinal)));
        await Poll.UntilAsync("the log does", () => _hosts.Log.Events.Any(e => e.Id.Name == "WaitsForMembers"));

        await Task.WhenAll(StartAsync(1, "harmony"), StartAsync(2, "harmony"));
        await Database(web).PutAsync(Key, Key);

        Assert.NotNull(await Database(first).GetAsync(Key));
        using var http = new HttpClient();
        using var range = new StringContent("""{"key":"aw=="}""");
        using HttpResponseMessage response = await http.PostAsync(new Uri(etcd, "/v3/kv/range"), range);
        Assert.Contains("\"value\":\"aw==\"", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal(["0", "1", "2"], Directory.GetDirectories(_hosts.Root).Select(Path.GetFileName).Order());
        Assert.All([first, web], host =>
        {
            var config = host.Services.GetRequiredService<ActorSystem>().Settings.Config;
            Assert.Equal("harmony", config.GetString("akka.cluster.split-brain-resolver.keep-majority.role"));
            Assert.Equal(17 << 20, config.GetByteSize("akka.remote.dot-netty.tcp.maximum-frame-size"));
        });

        Task<IHost> StartAsync(int node, string role) => _hosts.StartAsync(
            akka => InCluster(akka, ports[node], ports[0], role).WithHarmonyDb(_hosts.In($"{node}")));
    }

    [Fact(Timeout = Timeout)]
    [Trait("Speed", "Slow")]
    public async Task OneClusteredNode_WithoutTheRole_GetsTheWholeRemedyAtOnce_WhichWorks()
    {
        IReadOnlyList<int> ports = FreePorts.Take(2);
        IHost plain = await _hosts.StartAsync(
            akka => InCluster(akka, ports[0], ports[0], "web").WithHarmonyDb(_hosts.In("a")));
        var failure = await Assert.ThrowsAsync<RequestTimeoutException>(
            () => Database(plain).WithTimeout(TimeSpan.FromMilliseconds(100)).GetAsync(Key));

        Assert.All(
            [_hosts.Log.Events.First(e => e.Category == "HarmonyDB").Text, failure.Message],
            text => Assert.Matches("add \"harmony\".*db.Role.*db.ExpectedMembers = 1", text));

        IHost advised = await _hosts.StartAsync(akka => InCluster(akka, ports[1], ports[1], "web")
            .WithHarmonyDb(_hosts.In("a", db => (db.Role, db.ExpectedMembers) = ("web", 1))));
        await Database(advised).PutAsync(Key, Key);
    }

    [Theory(Timeout = Timeout)]
    [InlineData("", "lease-majority", false)]
    [InlineData("split-brain-resolver.active-strategy = keep-oldest", "keep-oldest", true)]
    [InlineData("downing-provider-class = \"\"", "keep-majority", false)]
    [Trait("Speed", "Slow")]
    public async Task Resolver_KeepsTheQuorumByDefault_AndAnAppendedStrategyStaysInForce(
        string appended, string strategy, bool warns)
    {
        int port = FreePorts.Take(1)[0];
        IHost host = await _hosts.StartAsync(akka => InCluster(akka, port, port, "harmony")
            .WithHarmonyDb(_hosts.In("a", db => db.ExpectedMembers = 1))
            .AddHocon($"akka.cluster {{ {appended} }}", HoconAddMode.Append));
        await Database(host).PutAsync(Key, Key);

        var config = host.Services.GetRequiredService<ActorSystem>().Settings.Config;
        Assert.Equal(strategy, config.GetString("akka.cluster.split-brain-resolver.active-strategy"));
        Assert.Equal(warns, _hosts.Log.Events.Any(e => e.Text.Contains("which nodes vote", StringComparison.Ordinal)));
    }

    [Fact(Timeout = Timeout)]
    [Trait("Speed", "Slow")]
    public async Task LocalNode_GetsRemoting_KeepsItsData_AndTheResolverFindsItsQuorum()
    {
        IHost local = await _hosts.StartAsync(akka => akka.WithHarmonyDb(_hosts.In("a")));
        await Database(local).PutAsync(Key, Key);
        await local.StopAsync();

        IHost host = await _hosts.StartAsync(akka => akka
            .WithRemoting("127.0.0.1", 0)
            .WithClustering(new() { Roles = ["harmony"] })
            .WithHarmonyDb(_hosts.In("a", db => db.AllowBootstrap = false)));
        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
        var cluster = Cluster.Get(system);
        Lease lease = LeaseProvider.Get(system).GetLease("test", "akka.coordination.lease.harmony-quorum", "test");
        Assert.Equal(HealthStatus.Unhealthy, (await HealthAsync(host)).Status);
        Assert.False(await lease.Acquire());

        cluster.Join(cluster.SelfAddress);

        Assert.NotNull(await Database(host).GetAsync(Key, ReadConsistency.Serializable));
        await Poll.UntilAsync("it is healthy at its new address", async () =>
            (await HealthAsync(host)).Status == HealthStatus.Healthy
            && (await Database(host).StatusAsync()).Members[0].RaftAddress == $"127.0.0.1:{cluster.SelfAddress.Port}");
        Assert.True(await lease.Acquire());
    }

    [Fact(Timeout = Timeout)]
    [Trait("Speed", "Slow")]
    public async Task BootstrapIsForbidden_TheNodeIsUnhealthy_AndSaysWhy()
    {
        int port = FreePorts.Take(1)[0];
        IHost host = await _hosts.StartAsync(akka => InCluster(akka, port, port, "harmony")
            .WithHarmonyDb(_hosts.In("a", db => (db.ExpectedMembers, db.AllowBootstrap) = (1, false))));

        await Poll.UntilAsync("the health check says so", async () =>
            await HealthAsync(host) is { Status: HealthStatus.Unhealthy, Description: { } text }
            && text.Contains("AllowBootstrap = false", StringComparison.Ordinal));
    }

    [Fact(Timeout = Timeout)]
    public async Task ListedMembers_HoldTheData_AndTheResolverGetsNoRole()
    {
        IReadOnlyList<int> ports = FreePorts.Take(2);
        IHost[] nodes = await Task.WhenAll(ports.Select(port => _hosts.StartAsync(akka => akka
            .WithRemoting("127.0.0.1", port)
            .WithHarmonyDb(_hosts.In($"{port}", db => db.Members = [$"127.0.0.1:{ports[0]}"])))));

        await Database(nodes[1]).PutAsync(Key, Key);

        Assert.NotNull(await nodes[0].Services.GetRequiredService<HarmonyDb>().GetAsync(Key));
        Assert.Throws<ConfigurationProblemException>(nodes[1].Services.GetRequiredService<HarmonyDb>);
        Assert.False(nodes[0].Services.GetRequiredService<ActorSystem>().Settings.Config
            .HasPath("akka.cluster.split-brain-resolver.keep-majority.role"));
    }

    [Fact(Timeout = Timeout)]
    [Trait("Speed", "Slow")]
    public async Task AuthEnabled_NodeWithoutDataServesNoNetworkClient_AndItsOwnCodeStaysTrusted()
    {
        IReadOnlyList<int> ports = FreePorts.Take(4);
        string Url(int node) => $"http://127.0.0.1:{ports[2 + node]}";
        IHost[] nodes = await Task.WhenAll(Enumerable.Range(0, 2).Select(node => _hosts.StartAsync(akka => akka
            .WithRemoting("127.0.0.1", ports[node])
            .WithHarmonyDb(_hosts.In($"{node}", db => db.Members = [$"127.0.0.1:{ports[0]}"]))
            .WithEtcdApi(Url(node)))));
        await Database(nodes[1]).PutAsync(Key, Key);
        using var http = new HttpClient();
        async Task<string> PostAsync(int node, string path, string body)
        {
            using var content = new StringContent(body);
            using HttpResponseMessage response = await http.PostAsync(new Uri($"{Url(node)}/v3/{path}"), content);
            return await response.Content.ReadAsStringAsync();
        }

        Assert.Contains("kvs", await PostAsync(1, "kv/range", """{"key":"aw=="}"""), StringComparison.Ordinal);
        await PostAsync(0, "auth/user/add", """{"name":"root","options":{"no_password":true}}""");
        await PostAsync(0, "auth/user/grant", """{"user":"root","role":"root"}""");
        await PostAsync(0, "auth/enable", "{}");

        await Poll.UntilAsync("the node without data rejects clients", async () =>
            (await PostAsync(1, "kv/range", """{"key":"aw=="}"""))
                .Contains("connect to a member", StringComparison.Ordinal));
        foreach (IHost host in nodes)
        {
            await Database(host).PutAsync(Key, Key);
            Assert.NotNull(await Database(host).GetAsync(Key));
        }
    }

    [Fact(Timeout = Timeout)]
    public async Task BadSettings_FailTheHostWithOneError_BeforeAnyActorOrFile()
    {
        int port = FreePorts.Take(1)[0];
        bool hasActors = false;
        IHost host = _hosts.Build(akka => akka
            .WithActors((_, _) => hasActors = true)
            .WithRemoting(new RemoteOptions { HostName = "127.0.0.1", Port = port, MaxFrameSize = 128_000 })
            .WithClustering(new() { Roles = ["harmony"] })
            .WithHarmonyDb(_hosts.In("a"))
            .WithHarmonyDb(_hosts.In("b"))
            .WithHarmonyDb(_hosts.In("a", db => (db.Name, db.ExpectedMembers) = ("orders", 2)))
            .WithHarmonyDb(_hosts.In("c", db => (db.Name, db.Hocon) = ("broken", "raft {")))
            .WithHarmonyDb(db => db.Name = "a/b")
            .WithEtcdApi(database: "absent")
            .AddHocon("akka.remote.untrusted-mode = on", HoconAddMode.Append));

        var failure = await Assert.ThrowsAsync<ConfigurationProblemException>(() => host.StartAsync());

        string[] expected =
        [
            "the unnamed database twice",
            "Hocon of the database \"broken\"",
            "\"a/b\" cannot name a database",
            "WithEtcdApi needs the database \"absent\"",
            "akka.remote.dot-netty.tcp.maximum-frame-size is 128000",
            "harmony.databases.orders.cluster.expected-members is 2",
            "harmony.data-dir and harmony.databases.orders.data-dir are the same",
            "akka.remote.untrusted-mode is on",
        ];
        Assert.All(expected, text => Assert.Contains(text, failure.Message, StringComparison.Ordinal));
        Assert.All(failure.Problems, problem => Assert.Contains(expected, problem.Contains));
        Assert.False(hasActors);
        Assert.Empty(Directory.GetFileSystemEntries(_hosts.Root));
        using var free = new TcpListener(IPAddress.Loopback, port);
        free.Start();
    }

    [Fact(Timeout = Timeout)]
    public async Task FailedStart_FailsTheHostWithItsReason_AndFreesTheOtherDatabases()
    {
        await File.WriteAllTextAsync(Path.Combine(_hosts.Root, "file"), "");
        using var taken = new TcpListener(IPAddress.Loopback, 0);
        taken.Start();

        await Assert.ThrowsAsync<DataFolderException>(() => _hosts.StartAsync(akka => akka
            .WithHarmonyDb(_hosts.In("a")).WithHarmonyDb(_hosts.In("file", db => db.Name = "b"))));
        await Assert.ThrowsAsync<ListenException>(() => _hosts.StartAsync(akka => akka
            .WithHarmonyDb(_hosts.In("a")).WithEtcdApi($"http://{taken.LocalEndpoint}")));

        await Database(await _hosts.StartAsync(akka => akka.WithHarmonyDb(_hosts.In("a")))).PutAsync(Key, Key);
    }

    [Theory(Timeout = Timeout)]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Speed", "Slow")]
    public async Task Actors_CanWriteFromTheirStartToTheirStop(bool addsServicesFirst)
    {
        var written = new TaskCompletionSource<long>();
        IHost host = _hosts.BuildWith(services =>
        {
            _ = addsServicesFirst ? services.AddHarmonyDb() : services;
            services.AddAkka("shop", akka =>
            {
                akka.WithActors((system, _, resolver) => system.ActorOf(resolver.Props<WritingActor>(written)));
                akka.WithHarmonyDb(_hosts.In("a"));
            });
            _ = addsServicesFirst ? services : services.AddHarmonyDb();
        });

        await host.StartAsync();
        await host.StopAsync();

        Assert.Equal(3, await written.Task);
        Assert.False((await host.Services.GetRequiredService<HarmonyDb>().Completion).Failed);
    }

    [Fact(Timeout = Timeout)]
    public async Task NodeFails_TheHostStops_WithAnExitCode()
    {
        IHost host = await _hosts.StartAsync(akka => akka.WithHarmonyDb(_hosts.In("a")));
        await Database(host).PutAsync(Key, Key);
        try
        {
            host.Services.GetRequiredService<ActorSystem>().ActorSelection("/user/harmony/log")
                .Tell(PoisonPill.Instance);
            await host.WaitForShutdownAsync();

            Assert.Equal(1, Environment.ExitCode);
            Assert.Equal(HealthStatus.Unhealthy, (await HealthAsync(host)).Status);
        }
        finally
        {
            Environment.ExitCode = 0;
        }
    }

    [Theory(Timeout = Timeout)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task ResolvingInsideTheCallback_FailsAtOnce(bool usesAddHarmonyDb)
    {
        IHost host = _hosts.BuildWith(services => (usesAddHarmonyDb ? services.AddHarmonyDb() : services)
            .AddAkka("shop", (akka, provider) =>
            {
                _ = usesAddHarmonyDb ? akka : akka.WithHarmonyDb(_hosts.In("a"));
                provider.GetRequiredService<IHarmonyDb>();
                return akka;
            }));

        var failure = await Assert.ThrowsAsync<InvalidOperationException>(() => host.StartAsync());

        Assert.Contains("callback of AddAkka", failure.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = Timeout)]
    public async Task CallbackWithBraces_WithoutAddHarmonyDb_Serves_AndNamesThatCall()
    {
        IHost host = _hosts.BuildWith(services => AddAkkaWithBraces(services));

        await host.StartAsync();

        await HarmonyDb.Get(host.Services.GetRequiredService<ActorSystem>()).PutAsync(Key, Key);
        Assert.Null(host.Services.GetService<IHarmonyDb>());
        Assert.True(_hosts.HasWarned("AddHarmonyDb()"));
    }

    [Theory(Timeout = Timeout)]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, false)]
    public async Task Services_RegisteredEitherWay_DrawNoWarning(bool usesAddHarmonyDb, bool hasBraces)
    {
        IHost host = _hosts.BuildWith(services =>
        {
            _ = usesAddHarmonyDb ? services.AddHarmonyDb() : services;
            _ = hasBraces
                ? AddAkkaWithBraces(services)
                : services.AddAkka("shop", akka => akka.WithHarmonyDb(_hosts.In("a")));
        });

        await host.StartAsync();

        await Database(host).PutAsync(Key, Key);
        Assert.False(_hosts.HasWarned("AddHarmonyDb()"));
    }

    [Fact]
    public void AddHarmonyDb_Twice_Throws() =>
        Assert.Throws<InvalidOperationException>(() => new ServiceCollection().AddHarmonyDb().AddHarmonyDb());

    [Fact]
    public void Hosting_DoesNotNeedAspNetCore() => Assert.DoesNotContain(
        typeof(HarmonyDbOptions).Assembly.GetReferencedAssemblies(),
        assembly =>
            assembly.Name is "HarmonyDB.Server" || assembly.Name!.Contains("AspNetCore", StringComparison.Ordinal));

    private static IHarmonyDb Database(IHost host) => host.Services.GetRequiredService<IHarmonyDb>();

    private static async Task<HealthReportEntry> HealthAsync(IHost host, string name = "akka.harmonydb") =>
        (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync(check => check.Name == name))
            .Entries[name];

    private IServiceCollection AddAkkaWithBraces(IServiceCollection services) =>
        services.AddAkka("shop", akka => { akka.WithHarmonyDb(_hosts.In("a")); });

    private sealed class WritingActor(IHarmonyDb database, TaskCompletionSource<long> written) : ReceiveActor
    {
        protected override void PreStart() => Write();

        protected override void PostStop()
        {
            try
            {
                written.SetResult(Write());
            }
            catch (HarmonyException e)
            {
                written.SetException(e);
            }
        }

        private long Write() => database.PutAsync(Key, Key).GetAwaiter().GetResult().Header.Revision;
    }
}
