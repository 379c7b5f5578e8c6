using System.Threading.Channels;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Remote.Hosting;
using HarmonyDB.Benchmarks.Reads;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using HarmonyDB.Hosting;
using HarmonyDB.Persistence;
using HarmonyDB.Testing;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace HarmonyDB.Benchmarks.Links;

/// <summary>A process of the benchmark <c>links</c>: an application that embeds a member, and its operations.</summary>
internal sealed class MemberNode(IServiceProvider services, string name)
{
    public const string Verb = "links-member";

    private const string HotKey = "hot";
    private const string Recovered = "recovered";
    private const int RecoveredEvents = 20;

    private static readonly byte[] Key = "/links"u8.ToArray();
    private static readonly byte[] Value = new byte[200];
    private static readonly DictionaryDefinition<string, long> Numbers = new("numbers");
    private static readonly CounterDefinition Counter = new("counter");
    private static readonly ListDefinition<long> List = new("list");
    private static readonly QueueDefinition<long> Backlog = new("backlog");

    private readonly ActorSystem _system = services.GetRequiredService<ActorSystem>();
    private readonly IHarmonyDb _database = services.GetRequiredService<IHarmonyDb>();
    private readonly HarmonyCollections _collections = services.GetRequiredService<HarmonyCollections>();
    private readonly PacedCalls _paced = new();
    private long _sequence;
    private string _projection = "";

    private IActorRef Writer => field ??= _system.ActorOf(Ledger.PropsOf(name));

    private IActorRef[] Writers =>
        field ??= [.. Enumerable.Range(0, 100).Select(i => _system.ActorOf(Ledger.PropsOf($"{name}-{i}")))];

    private HarmonyReads Customers => field ??= new(_database, ReadConsistency.Linearizable);

    private Node.LeaseReads Leases => ((HarmonyDb)_database).LocalNode.LeaseReads;

    private HarmonyProjections Projections => field ??= new HarmonyProjections(_system);

    public static async Task<int> RunAsync(Arguments arguments)
    {
        int member = arguments.Number("--member", 0, 0, Zones.Servers - 1);
        string[] members = arguments.Text("--of", "").Split(',');
        var own = new Uri($"tcp://{members[member]}");
        string name = $"member-{member}";
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("links", akka => akka
            .AddHocon("akka { loglevel = OFF, stdout-loglevel = OFF }", HoconAddMode.Prepend)
            .WithRemoting(own.Host, own.Port)
            .WithHarmonyDb(db =>
            {
                db.DataDirectory = arguments.Text("--dir", "");
                db.Hocon = $"server.insecure = on\n{arguments.Text("--hocon", "")}";
                db.Members = [.. members];
            })
            .WithHarmonyPersistence()
            .WithHarmonyCollections());
        builder.Services
            .AddSingleton(Channel.CreateBounded<long>(1))
            .AddHarmonyDbCache()
            .AddHarmonyWorker<long, Handler>(new QueueDefinition<long>(name));
        using IHost host = builder.Build();
        await host.StartAsync();
        var node = new MemberNode(host.Services, name);
        await CallerProcess.ServeAsync(node.CallAsync, node.QueryAsync);
        return 0;
    }

    private static void Expect(long expected, long actual)
    {
        if (actual != expected)
        {
            throw new InvalidOperationException($"Expected {expected}, but got {actual}.");
        }
    }

    private Task CallAsync(string operation) => operation switch
    {
        "get" => GetAsync(),
        "put" => PutAsync(),
        "persist" => Writer.Ask<long>(Ledger.Command.Persist),
        "persist-any" => Writers[Random.Shared.Next(Writers.Length)].Ask<long>(Ledger.Command.Persist),
        "enqueue" => _collections.Open(Backlog).EnqueueAsync(1).AsTask(),
        "cache-set" => services.GetRequiredService<IDistributedCache>()
            .SetAsync(name, Value, new() { SlidingExpiration = TimeSpan.FromHours(1) }),
        "set" => _collections.Open(Numbers).SetAsync(name, ++_sequence).AsTask(),
        "update" => IncrementAsync(name),
        "update-any" => IncrementAsync($"any-{Random.Shared.Next(10_000)}"),
        "read" => _collections.Open(Numbers).TryGetAsync(HotKey).AsTask(),
        "hot-key" => IncrementAsync(HotKey),
        "counter-add" => _collections.Open(Counter).AddAsync(1).AsTask(),
        "list-add" => _collections.Open(List).AddLastAsync(1).AsTask(),
        "transact" => _collections.TransactAsync(ReadTenAndWriteAsync),
        "transact-local" => _collections.TransactAsync(ReadTenAndWriteAsync, ReadConsistency.Local),
        "write-history" => WriteHistoryAsync(),
        "recover" => RecoverAsync(),
        "enqueue-to-handler" => DeliverAsync(),
        "start-projection" => StartProjectionAsync(),
        "persist-to-model" => PersistAndReadAsync(),
        "pause-projection" => Projections.SetPausedAsync(_projection, true),
        _ => throw new FormatException($"'{operation}' is no operation."),
    };

    private async Task<double> QueryAsync(string query) => query.Split(' ') switch
    {
        ["hot-key"] => (await _collections.Open(Numbers).TryGetAsync(HotKey)).Value,
        ["leader-term"] => await LeaderTermAsync(),
        ["pace", var operation, var rate] => _paced.Add(() => CallAsync(operation), int.Parse(rate, provider: null)),
        ["rest"] => await _paced.StopAsync(),
        ["holds"] => Leases.IsHolder ? 1 : 0,
        ["reads", var verdict] => Leases.CountOf(Enum.Parse<Replication.LeaseVerdict>(verdict)),
        _ => (await Customers.RunAsync(query))[0],
    };

    // Returns 0 on a follower. The read waits until there is a leader.
    private async Task<long> LeaderTermAsync()
    {
        await _database.WithTimeout(CallerProcess.Timeout).GetAsync(Key);
        NodeStatus status = await _database.StatusAsync();
        return status.Leader == status.Header.MemberId ? (long)status.Header.RaftTerm : 0;
    }

    private async Task GetAsync() => await _database.GetAsync(Key);

    private async Task PutAsync() => await _database.PutAsync(Key, Value);

    private async Task IncrementAsync(string key) =>
        await _collections.Open(Numbers).AddOrUpdateAsync(key, 1, (_, count) => count + 1);

    private async Task ReadTenAndWriteAsync(ICollectionScope scope)
    {
        for (int i = 0; i < 10; i++)
        {
            await scope.Open(Numbers).TryGetAsync($"input-{i}");
        }

        await scope.Open(Numbers).SetAsync(name, ++_sequence);
    }

    private async Task WriteHistoryAsync()
    {
        IActorRef actor = _system.ActorOf(Ledger.PropsOf(Recovered));
        while (await actor.Ask<long>(Ledger.Command.Report) < RecoveredEvents)
        {
            if (await actor.Ask<long>(Ledger.Command.Persist) == RecoveredEvents / 2)
            {
                await actor.Ask<long>(Ledger.Command.SaveSnapshot);
            }
        }

        _system.Stop(actor);
    }

    private async Task RecoverAsync()
    {
        IActorRef actor = _system.ActorOf(Ledger.PropsOf(Recovered));
        Expect(RecoveredEvents, await actor.Ask<long>(Ledger.Command.Report));
        _system.Stop(actor);
    }

    private async Task DeliverAsync()
    {
        await _collections.Open(new QueueDefinition<long>(name)).EnqueueAsync(++_sequence);
        Expect(_sequence, await services.GetRequiredService<Channel<long>>().Reader.ReadAsync());
    }

    private async Task StartProjectionAsync()
    {
        _projection = $"{name}-{++_sequence}";
        Projections.Start(new LastEvents(_projection));
        await Projections.WaitAsync(_projection);
    }

    private async Task PersistAndReadAsync()
    {
        long persisted = await Writer.Ask<long>(Ledger.Command.Persist);
        await Projections.WaitAsync(_projection);
        Expect(persisted, (await Projections.ReadModel(_projection).Open(Numbers).TryGetAsync(name)).Value);
    }

    private sealed class Handler(Channel<long> handled) : IQueueHandler<long>
    {
        public Task HandleAsync(Delivery<long> delivery, CancellationToken cancellationToken) =>
            handled.Writer.WriteAsync(delivery.Item, cancellationToken).AsTask();
    }

    private sealed class LastEvents(string name) : ReadModelProjection(name)
    {
        public override async ValueTask HandleAsync(EventEnvelope e, ICollectionScope model, CancellationToken token) =>
            await model.Open(Numbers).SetAsync(e.PersistenceId, e.SequenceNr, cancellationToken: token);
    }
}
