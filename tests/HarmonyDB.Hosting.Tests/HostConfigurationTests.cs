using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>Options from the host's <see cref="IConfiguration"/>.</summary>
public sealed class HostConfigurationTests : IAsyncLifetime
{
    private readonly TestHosts _hosts = new();

    private string Volume => Path.Combine(_hosts.Root, "volume");

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData("root", "Harmony:DataDirectory")]
    [InlineData("section", "Db:DATADIRECTORY")]
    [InlineData("bound", "Harmony:DataDirectory")]
    [InlineData("hocon", "harmony:data-dir")]
    [InlineData("bare", "Harmony:DataDirectory")]
    [InlineData("named", "Harmony:Orders:DataDirectory")]
    public async Task Key_TakesEffect(string way, string key)
    {
        string[] keys = [$"{key}={Volume}", "Harmony:Temporary=false"];
        HarmonyDb database = await StartAsync(keys, (akka, given) => way switch
        {
            "root" => akka.WithHarmonyDb(given),
            "section" => akka.WithHarmonyDb(given.GetSection("Db")),
            "bound" => akka.WithHarmonyDb(given.GetSection("Harmony").Bind),
            "bare" => akka.WithHarmonyDb(),
            "named" => akka.WithHarmonyDb(given.GetSection("Harmony:Orders")),
            _ => akka.WithHarmonyDb(null).AddHocon(given.GetSection("harmony"), HoconAddMode.Prepend),
        });

        Assert.Equal(Volume, database.Settings.DataDirectory);
    }

    [Theory]
    [InlineData("AddHarmonyDb before")]
    [InlineData("AddHarmonyDb after")]
    [InlineData("no AddHarmonyDb")]
    [InlineData("no WithHarmonyDb")]
    public async Task Section_IsRead_AlsoWithAkkaHostingsOwnAddAkka_AndJoinsTheHoconOfTheCode(string way)
    {
        IHost host = _hosts.BuildWith(services => _ = way switch
        {
            "AddHarmonyDb before" => services.AddHarmonyDb().AddAkka("shop", akka => { Configure(akka); }),
            "AddHarmonyDb after" => services.AddAkka("shop", akka => { Configure(akka); }).AddHarmonyDb(),
            "no AddHarmonyDb" => services.AddAkka("shop", akka => { Configure(akka); }),
            _ => services.AddHarmonyDb()
                .AddSingleton(_ => ActorSystem.Create("shop", "harmony.limits.request-timeout = 7s")),
        });
        Set(host, $"Harmony:DataDirectory={Volume}", "Harmony:Hocon=limits.max-txn-operations = 9");
        await host.StartAsync();

        NodeSettings settings = HarmonyDb.Get(host.Services.GetRequiredService<ActorSystem>()).Settings.All;
        Assert.Equal(Volume, settings.DataDirectory);
        Assert.Equal((9, 7.0), (settings.Limits.TxnOperationsMaximum, settings.Limits.RequestTimeout.TotalSeconds));

        static void Configure(AkkaConfigurationBuilder akka) =>
            akka.WithHarmonyDb(db => db.Hocon = "limits.request-timeout = 7s");
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task KeyForRemoting_ThatComesTooLate_FailsTheStart_UnlessAddHarmonyDbIsCalled()
    {
        int port = FreePorts.Take(1)[0];
        IHost Build(bool addsServices)
        {
            IHost host = _hosts.BuildWith(services => (addsServices ? services.AddHarmonyDb() : services).AddAkka(
                "shop", akka => { TestHosts.InCluster(akka, port, port, "web").WithHarmonyDb(_hosts.In("a")); }));
            return Set(host, "Harmony:Role=web", "Harmony:ExpectedMembers=1");
        }

        Assert.Contains("AddHarmonyDb()", await ProblemOfAsync(Build(false)), StringComparison.Ordinal);

        IHost host = Build(true);
        await host.StartAsync();
        await host.Services.GetRequiredService<HarmonyDb>().AlarmsAsync();
    }

    [Theory]
    [InlineData("Harmony:Rol=web", "Harmony:Rol is not an option")]
    [InlineData("Harmony:Archive:Key=secret", "Harmony:Archive:Key is not an option")]
    [InlineData("Harmony:DataDirectory=secret", "the code sets another DataDirectory")]
    [InlineData("Harmony:Hocon=limits.request-timeout = 1s", "no effect on harmony.limits.request-timeout")]
    [InlineData("Harmony:Members= , ", "Harmony:Members is empty")]
    [InlineData("Harmony:Temporary=true", "environment is Production")]
    [InlineData("HarmonyDb:Role=web", "the section is named Harmony")]
    [InlineData("ConnectionStrings:harmony=secret:1", "may come from ConnectionStrings:harmony")]
    public async Task KeyThatIsUnknownOrContradicted_FailsTheStart_BeforeAnyFileIsMade(string key, string expected)
    {
        IHost[] hosts =
        [
            Build([key], (akka, given) => akka.WithHarmonyDb(given, _hosts.In("a"))),
            Build([key], (akka, _) => akka.WithHarmonyDb(_hosts.In("a"))),
        ];
        foreach (IHost host in hosts)
        {
            string problem = await ProblemOfAsync(host);

            Assert.Contains(expected, problem, StringComparison.Ordinal);
            Assert.DoesNotContain("secret", problem, StringComparison.Ordinal);
            Assert.Empty(Directory.GetFileSystemEntries(_hosts.Root));
        }
    }

    [Fact]
    public async Task ConnectionString_ThatCodeHasEdited_Starts()
    {
        IHost host = Build(
            ["ConnectionStrings:harmony=Endpoints=http://127.0.0.1:1;Username=shop"],
            (akka, _) => akka.WithHarmonyDb(
                db => db.RequireConnectionString("endpoints=http://127.0.0.1:1;username=shop;Password=secret")));

        Assert.Null(await Record.ExceptionAsync(() => host.StartAsync()));
    }

    [Fact]
    public async Task ConnectionString_WhoseLoginCodeHasDropped_FailsTheStart()
    {
        IHost host = Build(
            ["ConnectionStrings:harmony=Endpoints=http://127.0.0.1:1;Username=shop;Password=secret"],
            (akka, _) => akka.WithHarmonyDb(db => db.RequireConnectionString("Endpoints=http://127.0.0.1:1")));

        Assert.StartsWith("ConnectionStrings:harmony has no", await ProblemOfAsync(host), StringComparison.Ordinal);
    }

    [Fact]
    public async Task TwoConnectionStrings_OrAMissingSection_FailTheStart()
    {
        string[] two = ["Harmony:ConnectionString=localhost:1", "ConnectionStrings:harmony=localhost:2"];
        IHost twice = Build(two, (akka, _) => akka.WithHarmonyDb());
        IHost misspelt = Build([], (akka, given) => akka.WithHarmonyDb(given.GetSection("Bd"), _hosts.In("a")));

        Assert.StartsWith("ConnectionStrings:harmony has no", await ProblemOfAsync(twice), StringComparison.Ordinal);
        Assert.Contains("no section Bd", await ProblemOfAsync(misspelt), StringComparison.Ordinal);
    }

    [Fact]
    public async Task DefaultDirectory_IsCreatedOnlyInDevelopment_OpensEverywhere_AndIsNotHiddenByAKey()
    {
        string name = $"{Guid.NewGuid():n}";
        string directory = Path.GetFullPath($"harmony-data-{name}");
        Assert.Contains("db.DataDirectory = ", await ProblemOfAsync(In("Staging")), StringComparison.Ordinal);
        Assert.False(Directory.Exists(directory));
        try
        {
            foreach (IHost host in (IHost[])[In("Development"), In("Production")])
            {
                await host.StartAsync();
                await host.StopAsync();
            }

            IHost moved = In("Production", $"Harmony:Name={name}", $"Harmony:DataDirectory={Volume}");
            Assert.Contains($"another place than {directory}", await ProblemOfAsync(moved), StringComparison.Ordinal);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }

        IHost In(string environment, params string[] keys)
        {
            IHost host = Build(keys, (akka, _) => akka.WithHarmonyDb(db => db.Name = name));
            host.Services.GetRequiredService<IHostEnvironment>().EnvironmentName = environment;
            return host;
        }
    }

    [Theory]
    [InlineData("Harmony:DataDirectory")]
    [InlineData("Harmony:AllowBootstrap")]
    public async Task EmptyValue_ThatCouldStartAnotherDatabase_FailsTheStart(string key)
    {
        var failure = await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => StartAsync([$"{key}="], (akka, given) => akka.WithHarmonyDb(given, _hosts.In("a"))));

        Assert.StartsWith($"{key} is empty.", Assert.Single(failure.Problems), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Harmony:Members=a:1, b:2")]
    [InlineData("Harmony:Members:0=a:1", "Harmony:Members:1=b:2")]
    public async Task Values_AreConverted_AndAllBadOnesReported(params string[] members)
    {
        HarmonyDbOptions read = new();
        string[] good = [.. members, "Harmony:AllowBootstrap=False", "Harmony:Transport=sockets", "Harmony:Zone="];

        var failure = await Assert.ThrowsAsync<ConfigurationProblemException>(() => StartAsync(
            [.. good, "Harmony:ExpectedMembers=three", "Harmony:StopsHostOnFailure=maybe"],
            (akka, given) => akka.WithHarmonyDb(given, db => read = db)));

        Assert.Equal(["a:1", "b:2"], read.Members);
        Assert.True(read is { AllowBootstrap: false, Transport: HarmonyTransport.Sockets, Zone: null });
        Assert.Contains("Harmony:ExpectedMembers is \"three\"; it must be a whole number.", failure.Problems);
        Assert.Contains("Harmony:StopsHostOnFailure is \"maybe\"; it must be true or false.", failure.Problems);
    }

    [Theory]
    [InlineData("5s")]
    [InlineData("00:00:05")]
    public async Task Duration_HasTwoForms(string deadline)
    {
        HarmonyDbOptions? read = null;
        await StartAsync(
            [$"Harmony:StopDeadline={deadline}"], (akka, _) => akka.WithHarmonyDb(_hosts.In("a", db => read = db)));

        Assert.Equal(5, read?.StopDeadline?.TotalSeconds);
    }

    private static IHost Set(IHost host, params string[] keys)
    {
        foreach (string[] key in keys.Select(key => key.Split('=', 2)))
        {
            host.Services.GetRequiredService<IConfiguration>()[key[0]] = key[1];
        }

        return host;
    }

    private static async Task<string> ProblemOfAsync(IHost host) =>
        Assert.Single((await Assert.ThrowsAsync<ConfigurationProblemException>(() => host.StartAsync())).Problems);

    private IHost Build(
        string[] keys, Func<AkkaConfigurationBuilder, IConfiguration, AkkaConfigurationBuilder> configure)
    {
        IConfiguration given = new ConfigurationBuilder().AddCommandLine(keys).Build();
        return _hosts.BuildWith(
            services => services.AddSingleton(given).AddAkka("shop", akka => configure(akka, given)));
    }

    private async Task<HarmonyDb> StartAsync(
        string[] keys, Func<AkkaConfigurationBuilder, IConfiguration, AkkaConfigurationBuilder> configure)
    {
        IHost host = Build(keys, configure);
        await host.StartAsync();
        return host.Services.GetRequiredService<HarmonyDb>();
    }
}
