using Akka.Hosting;
using HarmonyDB.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>Hosted services have the database, wherever they were added.</summary>
public sealed class ServiceOrderTests : IAsyncLifetime
{
    private readonly TestHosts _hosts = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _hosts.DisposeAsync().AsTask();

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(true, true)]
    public async Task ServiceBeforeAddAkka_WritesAtItsStartAndItsStop(bool addsServicesFirst, bool stopsConcurrently)
    {
        List<long> revisions = [];
        IHost host = _hosts.BuildWith(services =>
        {
            services.Configure<HostOptions>(options => options.ServicesStopConcurrently = stopsConcurrently);
            services.AddHostedService(provider => new Writer(provider, revisions, !stopsConcurrently));
            _ = addsServicesFirst ? services.AddHarmonyDb() : services;
            services.AddAkka("shop", akka => { akka.WithHarmonyDb(_hosts.In("a")); });
            _ = addsServicesFirst ? services : services.AddHarmonyDb();
        });

        await host.StartAsync();
        await host.StopAsync();

        Assert.Equal(stopsConcurrently ? [2, 3] : [2, 3, 4], revisions);
        Assert.True(host.Services.GetRequiredService<HarmonyDb>().Completion.IsCompleted);
    }

    private sealed class Writer(IServiceProvider services, List<long> revisions, bool writesWhenStopped)
        : IHostedLifecycleService
    {
        public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StoppedAsync(CancellationToken cancellationToken) =>
            revisions.Count == 2 && writesWhenStopped ? StartAsync(cancellationToken) : Task.CompletedTask;

        public async Task StartAsync(CancellationToken cancellationToken)
        {
            PutResult put = await services.GetRequiredService<IHarmonyDb>()
                .PutAsync(new PutRequest(new byte[1], new byte[1]), cancellationToken);
            revisions.Add(put.Header.Revision);
        }

        // The test's clean-up stops the host again.
        public Task StopAsync(CancellationToken cancellationToken) =>
            revisions.Count == 1 ? StartAsync(cancellationToken) : Task.CompletedTask;
    }
}
