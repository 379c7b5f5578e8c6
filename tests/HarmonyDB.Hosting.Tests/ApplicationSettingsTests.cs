using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Coordination;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;
using static HarmonyDB.Hosting.Tests.TestHosts;

namespace HarmonyDB.Hosting.Tests;

/// <summary>The application's own Akka.NET settings hold, before and after <c>WithHarmonyDb</c>.</summary>
[Trait("Speed", "Slow")]
public sealed class ApplicationSettingsTests : IAsyncLifetime
{
    private const string Tcp = "akka.remote.dot-netty.tcp";

    private readonly TestHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task OwnSettings_HoldInAnyOrder_AndRiskyOnesAreLogged(bool isDatabaseFirst)
    {
        int port = FreePorts.Take(1)[0];
        (string Path, string Value)[] risky =
        [
            ("akka.remote.use-passive-connections", "on"),
            ("akka.remote.retry-gate-closed-for", "60s"),
            ($"{Tcp}.tcp-reuse-addr", "on"),
        ];
        IHost host = await StartAsync("a", isDatabaseFirst, akka => InCluster(akka, port, port, "web").AddHocon(
            $$"""
            {{string.Join('\n', risky.Select(setting => $"{setting.Path} = {setting.Value}"))}}
            harmony.cluster.role = web
            akka.coordinated-shutdown.phases {
              mine.depends-on = [before-actor-system-terminate]
              actor-system-terminate.depends-on = [mine]
            }
            """,
            HoconAddMode.Append));
        await host.Services.GetRequiredService<IHarmonyDb>().PutAsync("k"u8.ToArray(), "v"u8.ToArray());

        Config config = SystemOf(host).Settings.Config;
        Assert.All(risky, setting => Assert.Equal(setting.Value, config.GetString(setting.Path)));
        Assert.All(risky, setting => Assert.True(_hosts.HasWarned(setting.Path)));
        Assert.IsType<QuorumSplitBrainResolverProvider>(Cluster.Get(SystemOf(host)).DowningProvider);
        Assert.Equal("web", config.GetString("akka.cluster.split-brain-resolver.keep-majority.role"));
        Assert.Equal(
            ["mine", "harmony-stop"],
            config.GetStringList("akka.coordinated-shutdown.phases.actor-system-terminate.depends-on"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task SharedCertificate_WithoutValidation_FormsTheCluster(bool isDatabaseFirst)
    {
        IReadOnlyList<int> ports = FreePorts.Take(2);
        string file = WriteCertificate("shop.example");
        IHost[] nodes = await Task.WhenAll(ports.Select(port => StartAsync($"{port}", isDatabaseFirst, akka =>
            WithTls(akka, port, file, suppressesValidation: true)
                .WithClustering(new() { SeedNodes = [$"akka.ssl.tcp://shop@127.0.0.1:{ports[0]}"] }))));

        await Poll.UntilAsync("both have joined", () => Cluster.Get(SystemOf(nodes[1])).State.Members.Count == 2);

        Assert.True(_hosts.HasWarned("validate-certificate-hostname"));
        Assert.False(_hosts.HasWarned("one failed handshake"));
    }

    [Theory(Timeout = 120_000)]
    [InlineData("127.0.0.1", true)]
    [InlineData("shop.example", false)]
    public async Task HostNames_AreChecked_IfTheOwnCertificateWouldPass(string certified, bool isChecked)
    {
        IHost host = await StartAsync(
            "a", isDatabaseFirst: true, akka => WithTls(akka, 0, WriteCertificate(certified), false));

        Assert.Equal(isChecked, SystemOf(host).Settings.Config.GetBoolean($"{Tcp}.ssl.validate-certificate-hostname"));
        Assert.Equal(!isChecked, _hosts.HasWarned("validate-certificate-hostname"));
    }

    private static ActorSystem SystemOf(IHost host) => host.Services.GetRequiredService<ActorSystem>();

    private static AkkaConfigurationBuilder WithTls(
        AkkaConfigurationBuilder akka, int port, string file, bool suppressesValidation) =>
        akka.WithRemoting(new RemoteOptions
        {
            HostName = "127.0.0.1",
            Port = port,
            EnableSsl = true,
            Ssl = new()
            {
                SuppressValidation = suppressesValidation,
                CertificateOptions = new() { Path = file, Password = "secret" },
            },
        });

    private Task<IHost> StartAsync(
        string directory, bool isDatabaseFirst, Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> own)
    {
        Action<HarmonyDbOptions> options = _hosts.In(directory, db => db.ExpectedMembers = 1);
        return _hosts.StartAsync(
            akka => isDatabaseFirst ? own(akka.WithHarmonyDb(options)) : own(akka).WithHarmonyDb(options));
    }

    private string WriteCertificate(string host)
    {
        TestCertificate issued = TestCertificate.Root("ca").Issue("node", hosts: [host]);
        using var certificate = X509Certificate2.CreateFromPem(issued.Pem, issued.KeyPem);
        string file = Path.Combine(_hosts.Root, "node.pfx");
        File.WriteAllBytes(file, certificate.Export(X509ContentType.Pkcs12, "secret"));
        return file.Replace('\\', '/');
    }
}
