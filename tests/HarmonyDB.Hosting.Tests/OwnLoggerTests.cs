using Akka.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>A host without a logging provider, whose application has loggers of its own.</summary>
public sealed class OwnLoggerTests
{
    [Fact]
    public void RegisteredLogger_GetsTheEventsOfItsHandler()
    {
        using var recorder = new RecordingLogger();
        var own = new Logger<OwnLoggerTests>(recorder);
        using ServiceProvider services =
            new ServiceCollection().AddLogging().AddSingleton<ILogger<OwnLoggerTests>>(own).BuildServiceProvider();

        Assert.Same(own, HostLoggers.For<OwnLoggerTests>(services));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task FactoryThatAkkaWasGiven_GetsTheEventsWithTheirCategory()
    {
        using var recorder = new RecordingLogger();
        using IHost host = new HostBuilder().ConfigureServices(services => services.AddAkka("own", akka => akka
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory(recorder))
            .WithHarmonyDb(db => db.Temporary = true))).Build();

        await host.StartAsync();
        await host.StopAsync();

        Assert.Contains(recorder.Events, logged => logged.Category == "HarmonyDB");
    }
}
