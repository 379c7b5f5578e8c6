using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Collections.Tests;

/// <summary>Handlers that block the thread pool, which no other test may share meanwhile.</summary>
[Collection(nameof(BlockingHandlerTests))]
[CollectionDefinition(nameof(BlockingHandlerTests), DisableParallelization = true)]
[Trait("Speed", "Slow")]
public sealed class BlockingHandlerTests
{
    [Fact]
    public async Task MoreHandlersThanThreads_KeepTheirClaims_AndThePoolShrinksAgain()
    {
        await using ServedNode node = await ServedNode.StartAsync();
        var collections = new HarmonyCollections(node.Connect(Route.WithoutData));
        var definition = new QueueDefinition<int>("blocking");
        HarmonyQueue<int> queue = collections.Open(definition);
        int minimum = MinThreads();
        int count = Math.Max(minimum, ThreadPool.ThreadCount) + 150;
        await Task.WhenAll(Enumerable.Range(0, count).Select(item => queue.EnqueueAsync(item).AsTask()));
        using var begun = new CountdownEvent(count);
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddSingleton(collections).AddSingleton(begun)
            .AddHarmonyWorker<int, Handler>(definition, options => options.MaxConcurrency = count);
        using IHost host = builder.Build();

        await host.StartAsync();

        // The runtime alone adds about two threads a second, and the first claims would run out before the last began.
        Assert.True(begun.Wait(new HarmonyWorkerOptions().ClaimFor));
        await Poll.UntilAsync("all are acknowledged", async () => await queue.CountAsync() == 0);
        await Poll.UntilAsync("the minimum is restored", () => MinThreads() <= minimum);
        await host.StopAsync();
    }

    [Fact]
    public void MinimumThatTheApplicationSetsMeanwhile_Stays()
    {
        ThreadPool.GetMinThreads(out int before, out int ports);
        int added = Client.ThreadPoolMinimum.Add(16);
        ThreadPool.SetMinThreads(before + 20, ports);

        int returned = Client.ThreadPoolMinimum.Add(-added);

        int after = MinThreads();
        ThreadPool.SetMinThreads(before, ports);
        Assert.Equal((16, -16, before + 20), (added, returned, after));
    }

    private static int MinThreads()
    {
        ThreadPool.GetMinThreads(out int workers, out _);
        return workers;
    }

    public sealed class Handler(CountdownEvent begun) : IQueueHandler<int>
    {
        public Task HandleAsync(Delivery<int> delivery, CancellationToken cancellationToken)
        {
            begun.Signal();
            begun.Wait(TimeSpan.FromMinutes(1), cancellationToken);
            return Task.CompletedTask;
        }
    }
}
