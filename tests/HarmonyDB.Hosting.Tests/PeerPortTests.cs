using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>An application's remoting beyond loopback needs a cluster key or certificates.</summary>
public sealed class PeerPortTests : IAsyncLifetime
{
    private const string Key = "mJ3v0pX8yq7bT1LwZ9cRk4sHn6dEa2UfGiO5xYtVB+Q=";
    private const string OtherKey = "8Rw2/fKc5NzYh0uLq1VdXa7mB4oJt9GeSi3PvC6kyHs=";

    private readonly TestHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData("harmony")]
    [InlineData("web")]
    public async Task OpenPort_FailsTheStart_WithOrWithoutData(string role)
    {
        string problem = await ProblemAsync(akka => Exposed(akka, new())
            .WithClustering(new() { Roles = [role] })
            .WithHarmonyDb(_hosts.In("a")));

        Assert.Contains("the same harmony.peer.cluster-key (ClusterKey)", problem, StringComparison.Ordinal);
        Assert.False(Directory.Exists(Path.Combine(_hosts.Root, "a")));
    }

    [Fact]
    public async Task PortWithOnlyAPublicName_IsOpen_ThoughThatNameIsLoopback()
    {
        string problem = await ProblemAsync(akka => akka
            .WithRemoting(new RemoteOptions { PublicHostName = "localhost", Port = 0 })
            .WithHarmonyDb(_hosts.In("a")));

        Assert.Contains("hostname, which is empty for all addresses, is not", problem, StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData(true, "need no key or certificate")]
    [InlineData(false, "CAs that this process trusts")]
    public async Task Certificate_ThatKeepsNobodyOut_FailsTheStart(bool suppressesValidation, string expected)
    {
        using var trusted = new X509Store(StoreName.Root, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
        Skip.If(!suppressesValidation && trusted.Certificates.Count <= 4, "This machine trusts few CAs.");
        TestCertificate issued = TestCertificate.Root("CA").Issue("node");
        using var certificate = X509Certificate2.CreateFromPem(issued.Pem, issued.KeyPem);
        var ssl = new SslOptions { X509Certificate = certificate, SuppressValidation = suppressesValidation };

        string problem = await ProblemAsync(
            akka => Exposed(akka, new() { EnableSsl = true, Ssl = ssl }).WithHarmonyDb(_hosts.In("a")));

        Assert.Contains(expected, problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null, Key, "")]
    [InlineData("named", Key, "")]
    [InlineData(null, null, "server.insecure = on")]
    public async Task KeyOrInsecure_OpensThePort(string? name, string? key, string hocon)
    {
        IHost host = await _hosts.StartAsync(akka => Exposed(akka, new()).WithHarmonyDb(
            _hosts.In("a", db => (db.Name, db.ClusterKey, db.Hocon) = (name, key, $"{db.Hocon}\n{hocon}"))));

        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
        await HarmonyDb.Connect(system, name).PutAsync(new byte[1], new byte[1]);
        Assert.DoesNotContain(Key, system.Settings.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Key_ComesFromTheHostsConfiguration()
    {
        IConfiguration keys = new ConfigurationBuilder().AddCommandLine([$"Harmony:ClusterKey={Key}"]).Build();
        IHost host = _hosts.BuildWith(services => services
            .AddSingleton(keys)
            .AddAkka("shop", akka => Exposed(akka, new()).WithHarmonyDb(_hosts.In("a"))));

        await host.StartAsync();

        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
        Assert.Equal("***", system.Settings.Config.GetString("harmony.peer.cluster-key"));
    }

    [Theory]
    [InlineData(OtherKey, "different values of ClusterKey")]
    [InlineData("hunter2", "weak or malformed")]
    public async Task SecondKey_FailsTheStart(string key, string expected)
    {
        string problem = await ProblemAsync(akka => akka
            .WithRemoting("127.0.0.1", 0)
            .WithHarmonyDb(_hosts.In("a", db => db.ClusterKey = Key))
            .WithHarmonyDb(_hosts.In("b", db => (db.Name, db.ClusterKey) = ("b", key))));

        Assert.Contains(expected, problem, StringComparison.Ordinal);
        Assert.DoesNotContain(key, problem, StringComparison.Ordinal);
    }

    [Theory(Timeout = 120_000)]
    [InlineData(Key, Key)]
    [InlineData($"none,{Key}", null)]
    [Trait("Speed", "Slow")]
    public async Task NodeWithoutData_JoinsAndWrites(string members, string? own)
    {
        IReadOnlyList<int> ports = FreePorts.Take(2);
        await _hosts.StartAsync(akka => TestHosts.InCluster(akka, ports[0], ports[0], "harmony")
            .WithHarmonyDb(_hosts.In("a", db => (db.ExpectedMembers, db.ClusterKey) = (1, members))));
        IHost web = await _hosts.StartAsync(akka => TestHosts.InCluster(akka, ports[1], ports[0], "web")
            .WithHarmonyDb(_hosts.In("web", db => (db.ClusterKey, db.Transport) = (own, HarmonyTransport.DotNetty))));

        IHarmonyDb database = web.Services.GetRequiredService<IHarmonyDb>();
        await database.PutAsync(new byte[1], new byte[] { 7 });

        Assert.Equal([7], (await database.GetAsync(new byte[1]))?.Value.ToArray());
        Assert.Equal(own is null, _hosts.HasWarned("peers need no key yet"));
    }

    // It listens on loopback and contacts nobody. Only a name beyond loopback makes a node judge its port.
    private static AkkaConfigurationBuilder Exposed(AkkaConfigurationBuilder akka, RemoteOptions options)
    {
        (options.HostName, options.PublicHostName, options.Port) = ("127.0.0.1", "node.invalid", 0);
        return akka.WithRemoting(options);
    }

    private async Task<string> ProblemAsync(Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> configure) =>
        (await Assert.ThrowsAsync<ConfigurationProblemException>(() => _hosts.StartAsync(configure))).Message;
}
