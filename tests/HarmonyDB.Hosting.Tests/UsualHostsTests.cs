using System.Collections.Concurrent;
using System.Reflection;
using System.Security.Cryptography.X509Certificates;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Event;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Remote.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Serilog;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>One small application, started in each usual way, and not as our samples do it.</summary>
[Trait("Speed", "Slow")]
public sealed class UsualHostsTests(UsualHostsTests.Server server)
    : IClassFixture<UsualHostsTests.Server>, IDisposable
{
    private const string Insecure = "harmony.server.insecure = on";

    // What each way warns of if it embeds the database, beside the mistake that all of them have.
    private static readonly Dictionary<string, string[]> Ways = new()
    {
        ["HostBuilder"] = [],
        ["WebApplication"] = [],
        ["ActorSystem"] = [],
        ["Serilog"] = [],
        ["TLS from options"] = ["ValidateCertificateHostname"],
        ["TLS from HOCON"] = ["validate-certificate-hostname"],
        ["TLS with a callback"] = ["own validator"],
        ["beside harmony start"] = [],
    };

    private readonly TemporaryFolder _folder = new();
    private readonly Transcript _log = new();
    private readonly int _port = FreePorts.Take(1)[0];

    public static TheoryData<string, bool> Rows
    {
        get
        {
            var rows = new TheoryData<string, bool>();
            foreach (string way in Ways.Keys)
            {
                rows.Add(way, false);
                rows.Add(way, true);
            }

            return rows;
        }
    }

    public void Dispose() => _folder.Dispose();

    [Theory(Timeout = 180_000)]
    [MemberData(nameof(Rows))]
    public async Task Application_Logs_Warns_IsHealthy_AndStops(string way, bool isConnected)
    {
        bool isPeer = way == "beside harmony start" && !isConnected;
        string mistake = isConnected ? "compaction.mode = periodic" : "cluster.zone = east";
        string place = isConnected
            ? $"connection-string = \"{server.Url}\""
            : $"data-dir = {HoconPath.Quote(_folder.File("data"))}, log.segment-bytes = 4MiB";
        string members = isPeer ? server.Members : "";
        string hocon = $$"""
            akka { loggers = ["{{typeof(AkkaSink).AssemblyQualifiedName}}"], stdout-loglevel = OFF }
            harmony { {{place}}, {{mistake}}, limits.request-timeout = 50s, slow-operation-threshold = 1m }
            harmony { {{members}} }
            {{(way.StartsWith("TLS from", StringComparison.Ordinal) && !isConnected ? Insecure : "")}}
            """;
        using IHost? host = way == "ActorSystem" ? null : Build(way, hocon);
        await (host?.StartAsync() ?? Task.CompletedTask);
        ActorSystem system = host?.Services.GetRequiredService<ActorSystem>() ?? CreateSystem(hocon);

        IActorRef visitor = system.ActorOf(Props.Create(() => new Visitor($"{way} {isConnected}")));
        Assert.Equal(1, await visitor.Ask<int>("visit", TimeSpan.FromMinutes(1)));
        IHarmonyDb database = HarmonyDb.Connect(system);
        await Poll.UntilAsync("it is healthy", async () => HealthStatus.Healthy == (host is null
            ? (await new HarmonyDbHealthCheck(database, () => null).CheckHealthAsync(new())).Status
            : (await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync()).Status));
        string[] expected = isConnected ? ["Set it on the servers"] : ["zone is ignored", .. Ways[way]];
        await Poll.UntilAsync("it has logged", () => _log.Has(isWarning: false) && expected.All(_log.HasWarned));
        await (host?.StopAsync() ?? CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.UnknownReason.Instance));

        Assert.Equal(expected.Length, _log.Warnings.Count(text => !IsAboutTheMachine(text)));
        Assert.True(system.WhenTerminated.IsCompleted);
        await Assert.ThrowsAsync<NodeStoppedException>(() => database.PutAsync(new byte[1], new byte[1]));
    }

    [Fact]
    public async Task PluginChecks_FailWithTheStatusThatWasPassed()
    {
        await using var hosts = new TestHosts();
        IHost host = await hosts.StartAsync(akka => akka
            .WithHarmonyDb(db => db.ConnectionString = $"http://127.0.0.1:{_port}")
            .WithHarmonyPersistence(
                journalBuilder: journal => journal.WithHealthCheck(HealthStatus.Unhealthy, "chosen"),
                snapshotBuilder: snapshots => snapshots.WithHealthCheck(HealthStatus.Unhealthy)));

        HealthReport report = await host.Services.GetRequiredService<HealthCheckService>()
            .CheckHealthAsync(check => check.Tags.Contains("persistence"));

        Assert.Equal(HealthStatus.Unhealthy, report.Entries["chosen"].Status);
        Assert.Equal(HealthStatus.Unhealthy, report.Entries["akka.persistence.snapshot-store.harmony"].Status);
        Assert.Equal(HealthStatus.Degraded, report.Entries["akka.persistence.journal.harmony"].Status);
    }

    [Fact(Timeout = 180_000)]
    public async Task NodeWithoutOurRemotingSettings_IsNamedOnce_AndOthersAreNot()
    {
        await using var hosts = new TestHosts();
        IReadOnlyList<int> ports = FreePorts.Take(4);
        await hosts.StartAsync(akka => TestHosts.InCluster(akka, _port, _port, "harmony")
            .WithHarmonyDb(hosts.In("data", db => db.ExpectedMembers = 1)));
        IHost withoutData = await hosts.StartAsync(
            akka => TestHosts.InCluster(akka, ports[0], _port, "web").WithHarmonyDb(hosts.In("web")));
        await hosts.StartAsync(akka => TestHosts.InCluster(akka, ports[1], _port, "harmony-remoting"));
        await withoutData.Services.GetRequiredService<IHarmonyDb>().PutAsync(new byte[1], new byte[1]);

        await hosts.StartAsync(akka => TestHosts.InCluster(akka, ports[2], _port, "web"));

        // One from each node that has the database.
        await Poll.UntilAsync("both have warned", () => Warnings().Length == 2);
        Assert.All(Warnings(), text => Assert.Matches($"127.0.0.1:{ports[2]} .*maximum-frame-size = ", text));

        string[] Warnings() =>
            [.. hosts.Log.Lines.Where(line => line.Contains("lack the remoting settings", StringComparison.Ordinal))];
    }

    private static bool IsAboutTheMachine(string warning) =>
        warning.Contains("ms late", StringComparison.Ordinal) || warning.Contains("disk", StringComparison.Ordinal);

    private ActorSystem CreateSystem(string hocon) => ActorSystem.Create("shop", ActorSystemSetup.Create(
        BootstrapSetup.Create().WithConfig(HarmonyConfig.Parse($"""
            {hocon}
            akka.persistence.journal.plugin = "akka.persistence.journal.harmony"
            """).WithFallback(HarmonyPersistence.DefaultConfiguration())),
        _log));

    private IHost Build(string way, string hocon)
    {
        if (way == "WebApplication")
        {
            WebApplicationBuilder web = WebApplication.CreateBuilder();
            web.WebHost.UseUrls("http://127.0.0.1:0");
            web.Logging.ClearProviders().AddProvider(_log.Provider);
            AddServices(web.Services);
            return web.Build();
        }

        IHostBuilder builder = new HostBuilder().ConfigureServices(AddServices);
        return way == "Serilog"
            ? builder.UseSerilog(new LoggerConfiguration().WriteTo.Sink(_log).CreateLogger(), dispose: true).Build()
            : builder.Build();

        void AddServices(IServiceCollection services)
        {
            services.AddHealthChecks();
            services.AddAkka("shop", akka => AddRemoting(akka, way)
                .AddHocon(HarmonyConfig.Parse(hocon), HoconAddMode.Prepend)
                .AddSetup(_log)
                .WithHarmonyDb()
                .WithHarmonyPersistence());
        }
    }

    private AkkaConfigurationBuilder AddRemoting(AkkaConfigurationBuilder akka, string way)
    {
        if (!way.StartsWith("TLS", StringComparison.Ordinal))
        {
            // A host without a logging provider uses a logger of Akka.NET only where Akka.Remote writes to it too.
            return way is "beside harmony start" or "HostBuilder" ? akka.WithRemoting("127.0.0.1", _port) : akka;
        }

        TestCertificate issued = TestCertificate.Root("CA").Issue("node");
        using var pem = X509Certificate2.CreateFromPem(issued.Pem, issued.KeyPem);
        File.WriteAllBytes(_folder.File("node.pfx"), pem.Export(X509ContentType.Pfx, "secret"));
        X509Certificate2 certificate = X509CertificateLoader.LoadPkcs12FromFile(_folder.File("node.pfx"), "secret");
        SslOptions ssl = way switch
        {
            "TLS from options" => new() { SuppressValidation = true, X509Certificate = certificate },
            "TLS with a callback" => new() { X509Certificate = certificate, CustomValidator = (_, _, _, _, _) => true },
            _ => new()
            {
                SuppressValidation = true,
                CertificateOptions = new() { Path = _folder.File("node.pfx"), Password = "secret" },
            },
        };

        // It listens on loopback and contacts nobody. Only a name beyond loopback makes a node judge its port.
        return akka.WithRemoting(new RemoteOptions
        {
            HostName = "127.0.0.1",
            PublicHostName = "node.invalid",
            Port = _port,
            EnableSsl = true,
            Ssl = ssl,
        });
    }

    /// <summary>The program <c>harmony start</c>, as a server and as a peer.</summary>
    public sealed class Server : IDisposable
    {
        private readonly TemporaryFolder _folder = new();
        private readonly IReadOnlyList<int> _ports = FreePorts.Take(2);
        private readonly ChildProcess _process;

        public Server()
        {
            string program = typeof(Server).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>()
                .Single(attribute => attribute.Key == "harmony").Value!;
            string config = _folder.Write("node.conf", $$"""
                harmony {
                  name = server, data-dir = data, log.segment-bytes = 4MiB, cluster.actor-system = shop
                  {{Members}}
                }
                """);
            _process = new(["dotnet", program, "start", "--config", config], new()
            {
                WorkingDirectory = _folder.FullPath,
                OnLine = _ => { },
                IsGuarded = !OperatingSystem.IsWindows(),
            });
        }

        public string Url => $"http://127.0.0.1:{_ports[0]}";

        public string Members =>
            $"cluster.members = [{{ name = server, raft-address = \"127.0.0.1:{_ports[1]}\", "
            + $"client-urls = [\"{Url}\"] }}]";

        public void Dispose()
        {
            _process.Dispose();
            _folder.Dispose();
        }
    }

    // HarmonyDB's events, from whichever log the application has.
    private sealed class Transcript : Setup, Serilog.Core.ILogEventSink
    {
        private readonly ConcurrentQueue<(bool IsWarning, string Text)> _events = [];

        public RecordingLogger Provider { get; } = new();

        public IEnumerable<string> Warnings => All.Where(e => e.IsWarning).Select(e => e.Text);

        private IEnumerable<(bool IsWarning, string Text)> All => _events.Concat(
            from logged in Provider.Events
            where logged.Category == "HarmonyDB"
            select (logged.Level >= Microsoft.Extensions.Logging.LogLevel.Warning, logged.Text));

        public bool Has(bool isWarning) => All.Any(e => e.IsWarning == isWarning);

        public bool HasWarned(string text) => Warnings.Any(warning => warning.Contains(text, StringComparison.Ordinal));

        public void Add(string source, bool isWarning, string text)
        {
            if (source.Contains("harmony", StringComparison.OrdinalIgnoreCase))
            {
                _events.Enqueue((isWarning, text));
            }
        }

        public void Emit(Serilog.Events.LogEvent logEvent) => Add(
            $"{logEvent.Properties.GetValueOrDefault("SourceContext")}",
            logEvent.Level >= Serilog.Events.LogEventLevel.Warning,
            logEvent.RenderMessage(formatProvider: null));
    }

    private sealed class AkkaSink : ReceiveActor
    {
        public AkkaSink()
        {
            Transcript log = Context.System.Settings.Setup.Get<Transcript>().Value;
            Receive<InitializeLogger>(_ => Sender.Tell(new LoggerInitialized()));
            Receive<LogEvent>(logged => log.Add(logged.LogSource, logged is Warning or Error, $"{logged.Message}"));
        }
    }

    private sealed class Visitor : ReceivePersistentActor
    {
        private int _visits;

        public Visitor(string id)
        {
            PersistenceId = id;
            Command<string>(visit => Persist(visit, _ => Sender.Tell(++_visits)));
            Recover<string>(_ => _visits++);
        }

        public override string PersistenceId { get; }
    }
}
