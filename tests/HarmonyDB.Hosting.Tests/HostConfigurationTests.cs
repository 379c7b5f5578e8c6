using Akka.Hosting;
using HarmonyDB.Configuration;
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
    public async Task Key_TakesEffect_WithoutAWarning(string way, string key)
    {
        string[] keys = [$"{key}={Volume}", "Harmony:Temporary=false"];
        HarmonyDb database = await StartAsync(keys, (akka, given) => way switch
        {
            "root" => akka.WithHarmonyDb(given),
            "section" => akka.WithHarmonyDb(given.GetSection("Db")),
            "bound" => akka.WithHarmonyDb(given.GetSection("Harmony").Bind),
            _ => akka.WithHarmonyDb(null).AddHocon(given.GetSection("harmony"), HoconAddMode.Prepend),
        });

        Assert.Equal(Volume, database.Settings.DataDirectory);
        Assert.False(_hosts.HasWarned("had no effect"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task KeysWithoutEffect_AreNamed_AndTheDirectoryStays(bool passesConfiguration)
    {
        await StartAsync(
            [$"Harmony:DataDirectory={Volume}", "Harmony:Archive:Key=secret", "Harmony:Rol=web"],
            (akka, given) => passesConfiguration
                ? akka.WithHarmonyDb(given, _hosts.In("a"))
                : akka.WithHarmonyDb(_hosts.In("a")));

        Assert.True(_hosts.HasWarned(": Harmony:Archive:Key, Harmony:DataDirectory, Harmony:Rol."));
        Assert.False(_hosts.HasWarned("secret"));
        Assert.False(Directory.Exists(Volume));
    }

    [Fact]
    public async Task MissingSection_IsNamed()
    {
        await StartAsync(["Db:Role=web"], (akka, given) => akka.WithHarmonyDb(given.GetSection("Bd"), _hosts.In("a")));

        Assert.True(_hosts.HasWarned("no section Bd"));
    }

    [Fact]
    public async Task SectionWithTheProductsName_IsNamed()
    {
        await StartAsync(["HarmonyDb:Role=web"], (akka, given) => akka.WithHarmonyDb(given, _hosts.In("a")));

        Assert.True(_hosts.HasWarned("and not HarmonyDb"));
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
    [InlineData("", "5s")]
    [InlineData(" , ", "00:00:05")]
    public async Task EmptyMembers_StartWithAWarning_AndADurationHasTwoForms(string members, string deadline)
    {
        TimeSpan? read = null;
        await StartAsync(
            [$"Harmony:Members={members}", $"Harmony:StopDeadline={deadline}"],
            (akka, given) => akka.WithHarmonyDb(given, _hosts.In("a", db => read = db.StopDeadline)));

        Assert.Equal((true, 5), (_hosts.HasWarned("Harmony:Members is empty"), read?.TotalSeconds));
    }

    private async Task<HarmonyDb> StartAsync(
        string[] keys, Func<AkkaConfigurationBuilder, IConfiguration, AkkaConfigurationBuilder> configure)
    {
        IConfiguration given = new ConfigurationBuilder().AddCommandLine(keys).Build();
        IHost host = _hosts.BuildWith(
            services => services.AddSingleton(given).AddAkka("shop", akka => configure(akka, given)));
        await host.StartAsync();
        return host.Services.GetRequiredService<HarmonyDb>();
    }
}
