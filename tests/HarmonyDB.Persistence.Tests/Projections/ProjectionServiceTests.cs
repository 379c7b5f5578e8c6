using System.Collections.Concurrent;
using Akka.Actor;
using Akka.DependencyInjection;
using Akka.Hosting;
using Akka.Persistence.Query;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Samples.EntityFramework;
using HarmonyDB.Testing;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

[System.Diagnostics.CodeAnalysis.SuppressMessage("Design", "CA1001", Justification = "xunit calls DisposeAsync.")]
[Trait("Speed", "Slow")]
public sealed class ProjectionServiceTests : IAsyncLifetime
{
    private readonly TestNodes _nodes = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _nodes.DisposeAsync();

    [Fact]
    public async Task EntityFrameworkSample_AfterAFailedSave_CountsEachDepositOnce()
    {
        var options = new DbContextOptionsBuilder<Bank>()
            .UseSqlite($"Data Source={_nodes.Root}/bank.db;Pooling=false").AddInterceptors(new FailsOnce()).Options;
        await using var bank = new Bank(options);
        await bank.Database.EnsureCreatedAsync();
        ActorSystem system = await StartAsync(
            akka => akka.WithHarmonyProjection<SqlBalances>(),
            services => services.AddSingleton(options).AddDbContext<Bank>());

        await new Plugins(system).WriteAsync("a", 1, Enumerable.Repeat(new Deposited(1), 10));
        await new HarmonyProjections(system).WaitForAsync("sql-balances");

        Assert.Equal(10, (await bank.Accounts.FindAsync("a"))?.Balance);
    }

    [Theory]
    [InlineData(ServiceLifetime.Transient, "new handle handle dispose")]
    [InlineData(ServiceLifetime.Scoped, "new new handle dispose new handle dispose dispose")]
    public async Task Instances_AreNewOnlyForScopedServices_AndAllDisposed(ServiceLifetime lifetime, string expected)
    {
        ConcurrentQueue<string> calls = [];
        ActorSystem system = await StartAsync(
            akka => akka.WithHarmonyProjection<Tracked>(),
            services => services.AddTransient<Repository>().Add(new(calls.GetType(), _ => calls, lifetime)));

        await new Plugins(system).WriteAsync("a", 1, "one");
        await new HarmonyProjections(system).WaitForAsync(nameof(Tracked));
        await _nodes.HostOf(system).StopAsync();

        Assert.Equal(expected, string.Join(' ', calls));
    }

    [Fact]
    public async Task Start_WithASharedServiceAndALaterActor_Succeeds()
    {
        Gate shared = new();
        ActorSystem system = await Task.Run(() => StartAsync(
            akka => akka
                .WithActors((system, registry) =>
                {
                    _ = Task.Run(DependencyResolver.For(system).Resolver.GetService<ICollectionScope>);
                    return shared.Reached;
                })
                .WithHarmonyProjection(services =>
                {
                    shared.Open();
                    services.GetRequiredService<ICollectionScope>();
                    return new Chain("shares");
                })
                .WithHarmonyProjection(services =>
                    new Chain(services.GetRequiredService<IRequiredActor<Gate>>().ActorRef.Path.Name))
                .WithHarmonyProjection(_ => new Chain("model"))
                .WithActors((system, registry) => registry.Register<Gate>(system.ActorOf(Props.Empty, "late"))),
            services => services.AddSingleton(provider =>
            {
                shared.PassAsync().Wait();
                return provider.GetRequiredService<HarmonyProjections>().ReadModel("model");
            }))).WaitAsync(Plugins.Timeout);

        Assert.Equal(["late", "model", "shares"], ProjectionNode.Of(system).All.Select(c => c.Keys.Name).Order());
    }

    [Fact]
    public async Task GracefulStop_FinishesTheBatch()
    {
        Gate gate = new();
        ConcurrentQueue<string> calls = [];
        var slow = new External("slow", (_, token) => gate.PassAsync().WaitAsync(token));
        ActorSystem system = await StartAsync(akka => akka
            .WithHarmonyProjection(_ => slow).WithHarmonyProjection(_ => new Tracked(new(calls))));
        await new Plugins(system).WriteAsync("a", 1, "one");
        await gate.Reached;

        Task stopping = _nodes.HostOf(system).StopAsync();
        await Poll.UntilAsync("the projections stop", () => calls.Contains("dispose"));
        gate.Open();
        await stopping;

        system = await StartAsync(akka => akka.WithHarmonyProjection(_ => slow, role: "elsewhere"));
        Assert.Equal(1, (await new HarmonyProjections(system).StatusAsync("slow")).Position);
    }

    [Fact]
    public async Task Reminders_AreScheduledInTheModel_AndRejectedOutsideItEvenIfNotStrict()
    {
        ConcurrentQueue<object> received = [];
        ActorSystem system = await StartAsync(akka => akka
            .WithActors((system, registry) => registry.Register<Gate>(Akka.Actor.Dsl.ActExtensions.ActorOf(
                system,
                actor => actor.ReceiveAny((message, context) =>
                {
                    received.Enqueue(message);
                    context.Sender.Tell(true);
                }))))
            .WithHarmonyCollections(options => options.Strict = false)
            .WithHarmonyReminders(options => options.AddActor<Gate>("desk"))
            .WithHarmonyProjection(services =>
            {
                ActorReminders desk = services.GetRequiredService<HarmonyReminders>().ForActor<Gate>();
                return new Chain("remind")
                {
                    ParkAfterAttempts = 1,
                    Then = (e, model, token) => (e is "in" ? desk.In(model) : desk)
                        .ScheduleAsync($"{e}", e, TimeSpan.Zero, cancellationToken: token),
                };
            }));

        await new Plugins(system).WriteAsync("a", 1, "outside", "in");

        await Poll.UntilAsync("the reminder fires", () => received.Contains("in"));
        Assert.DoesNotContain("outside", received);
        await Poll.UntilAsync("health names the parked event", async () =>
            (await ProjectionHealth.CheckAsync(ProjectionNode.Of(system), default)).Description!
                .Contains("parked 1 of its events: event 1 of \"a\"", StringComparison.Ordinal));
    }

    private Task<ActorSystem> StartAsync(
        Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> more, Action<IServiceCollection>? services = null) =>
        _nodes.StartAsync(akka => more(akka.WithHarmonyDb(_nodes.In("local")).WithHarmonyPersistence()), services);

    private sealed record Repository(ConcurrentQueue<string> Calls);

    /// <summary>Records what happens to it, and fails its first attempt.</summary>
    private sealed class Tracked : ReadModelProjection, IDisposable
    {
        private readonly ConcurrentQueue<string> _calls;

        public Tracked(Repository repository)
            : base(nameof(Tracked)) => (_calls = repository.Calls).Enqueue("new");

        public override ValueTask HandleAsync(
            EventEnvelope envelope, ICollectionScope model, CancellationToken cancellationToken)
        {
            _calls.Enqueue("handle");
            return _calls.Count(call => call == "handle") == 1 ? throw new IOException("No.") : default;
        }

        public void Dispose() => _calls.Enqueue("dispose");
    }

    private sealed class FailsOnce : SaveChangesInterceptor
    {
        private int _saves;

        public override ValueTask<InterceptionResult<int>> SavingChangesAsync(
            DbContextEventData eventData, InterceptionResult<int> result, CancellationToken cancellationToken) =>
            ++_saves == 1 ? throw new IOException("No.") : new(result);
    }
}
