using System.Collections.Concurrent;
using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Hosting;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Query;
using Akka.Remote.Hosting;
using Akka.Streams.Dsl;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>
/// An application with sharded carts, whose remembered entities are in a second journal, and with a price list that
/// only saves snapshots. It keeps what its journals must hold, whichever they are.
/// </summary>
internal sealed class ShardedShop
{
    private const string Tag = "cart";
    private const int SnapshotEvery = 3;
    private const string QueryDelay =
        "akka.persistence.query.journal.sql.journal-sequence-retrieval.query-delay = 100ms";

    private const string Settings = """
        akka.loglevel = OFF
        akka.cluster.sharding {
          journal-plugin-id = akka.persistence.journal.sharding
          snapshot-plugin-id = akka.persistence.snapshot-store.sharding
          snapshot-after = 3, retry-interval = 200ms
          waiting-for-state-timeout = 60s, updating-state-timeout = 60s
        }
        akka.persistence.query.journal.sql.journal-sequence-retrieval.ask-timeout = 60s
        akka.persistence.query.journal.sql.refresh-interval = 100ms
        """;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    private readonly Dictionary<string, int> _items = [];
    private readonly List<(string Cart, long Number)> _events = [];
    private readonly ConcurrentDictionary<string, int> _recovered = [];
    private int _price;

    /// <summary>How often anything of the application has started.</summary>
    public int Starts { get; private set; }

    public static void AddTagger(AkkaPersistenceJournalBuilder journal) =>
        journal.AddWriteEventAdapter<Tagger>("tagger", [typeof(ItemAdded)]);

    public IHost Build(Action<AkkaConfigurationBuilder> withPersistence)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddHostedService(_ => new Worker(this));
        AkkaHostingExtensions.AddAkka(builder.Services, "shop", akka =>
        {
            // Before the plugins, so that the delay that a move back advises overrides it.
            akka.AddHocon(QueryDelay, HoconAddMode.Prepend);
            withPersistence(akka);
            var options = new ShardOptions
            {
                RememberEntities = true,
                RememberEntitiesStore = RememberEntitiesStore.Eventsourced,
                StateStoreMode = StateStoreMode.Persistence,
                HandOffStopMessage = new StopCart(),
            };
            akka.AddHocon(Settings, HoconAddMode.Prepend)
                .WithRemoting("127.0.0.1", 0)
                .WithClustering(new() { Roles = ["harmony"] })
                .WithShardRegion<Cart>(
                    "carts",
                    id => Props.Create<Cart>(id, _recovered),
                    HashCodeMessageExtractor.Create(2, message => (message as AddItem)?.Cart),
                    options)
                .AddStartup((_, _) => { Starts++; });
        });
        return builder.Build();
    }

    /// <summary>Starts it, checks that it recovers everything without a message, and stops it after a step.</summary>
    public async Task RunAsync(Action<AkkaConfigurationBuilder> withPersistence, Func<ActorSystem, Task> step)
    {
        _recovered.Clear();
        using IHost host = Build(withPersistence);
        await host.StartAsync();
        try
        {
            var system = host.Services.GetRequiredService<ActorSystem>();
            var cluster = Akka.Cluster.Cluster.Get(system);
            cluster.Join(cluster.SelfAddress);
            await Poll.UntilAsync("all carts are remembered", () => _recovered.Count == _items.Count);
            Assert.Equal(_items.OrderBy(cart => cart.Key), _recovered.OrderBy(cart => cart.Key));
            Assert.Equal(++_price, await system.ActorOf(Props.Create<PriceList>()).Ask<int>("raise", Timeout));
            await step(system);
        }
        finally
        {
            await host.StopAsync();
        }
    }

    /// <summary>Cart N gets N items. Each third item replaces the cart's events with a snapshot.</summary>
    public async Task AddItemsAsync(ActorSystem system, int carts)
    {
        IActorRef region = ActorRegistry.For(system).Get<Cart>();
        foreach (string cart in Enumerable.Range(1, carts).SelectMany(n => Enumerable.Repeat($"cart-{n}", n)))
        {
            int items = _items[cart] = _items.GetValueOrDefault(cart) + 1;
            Assert.Equal(items, await region.Ask<int>(new AddItem(cart), Timeout));
            _events.Add((cart, items));
            if (items % SnapshotEvery == 0)
            {
                _events.RemoveAll(each => each.Cart == cart);
            }
        }
    }

    /// <summary>Checks the tagged events after a bookmark, and returns one for the last of them.</summary>
    public async Task<Bookmark> QueryAsync<T>(ActorSystem system, string readJournal, Bookmark? after)
        where T : ICurrentEventsByTagQuery
    {
        var events = await PersistenceQuery.Get(system).ReadJournalFor<T>(readJournal)
            .CurrentEventsByTag(Tag, after is null ? Offset.NoOffset() : Offset.Sequence(after.Offset))
            .RunWith(Sink.Seq<EventEnvelope>(), system).WaitAsync(Timeout);
        Assert.Equal(_events.Except(after?.Seen ?? []), events.Select(e => (e.PersistenceId, e.SequenceNr)));
        return new Bookmark(((Sequence)events[^1].Offset).Value, [.. _events]);
    }

    /// <summary>Waits until the SQL plugin's live query has delivered the newest event.</summary>
    public Task FollowAsync(ActorSystem system) => PersistenceQuery.Get(system)
        .ReadJournalFor<SqlReadJournal>(SqlReadJournal.Identifier)
        .EventsByTag(Tag, Offset.NoOffset())
        .Where(e => (e.PersistenceId, e.SequenceNr) == _events[^1])
        .RunWith(Sink.First<EventEnvelope>(), system).WaitAsync(Timeout);

    /// <summary>A saved offset, and the events up to it.</summary>
    internal sealed record Bookmark(long Offset, (string Cart, long Number)[] Seen);

    private sealed record AddItem(string Cart);

    private sealed record StopCart;

    private sealed record ItemAdded;

    private sealed record State(int Value);

    private sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(evt, [Tag, "all"]);
    }

    private sealed class Worker(ShardedShop shop) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken) => Task.FromResult(shop.Starts++);

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }

    private sealed class Cart : ReceivePersistentActor
    {
        private int _items;
        private IActorRef _customer = ActorRefs.Nobody;

        public Cart(string id, ConcurrentDictionary<string, int> recovered)
        {
            PersistenceId = id;
            Recover<SnapshotOffer>(offer => _items = ((State)offer.Snapshot).Value);
            Recover<ItemAdded>(_ => _items++);
            Recover<RecoveryCompleted>(_ => recovered[id] = _items);
            Command<AddItem>(_ => Persist(new ItemAdded(), _ => OnAdded()));
            Command<SaveSnapshotSuccess>(saved => DeleteMessages(saved.Metadata.SequenceNr));
            Command<DeleteMessagesSuccess>(_ => _customer.Tell(_items));
            Command<StopCart>(_ => Context.Stop(Self));
        }

        public override string PersistenceId { get; }

        // The number of the event shows whether the id has kept its highest number.
        private void OnAdded()
        {
            _customer = Sender;
            if (++_items != LastSequenceNr)
            {
                _customer.Tell(-1);
            }
            else if (_items % SnapshotEvery == 0)
            {
                SaveSnapshot(new State(_items));
            }
            else
            {
                _customer.Tell(_items);
            }
        }
    }

    private sealed class PriceList : ReceivePersistentActor
    {
        private int _price;
        private IActorRef _caller = ActorRefs.Nobody;

        public PriceList()
        {
            Recover<SnapshotOffer>(offer => _price = ((State)offer.Snapshot).Value);
            Command<SaveSnapshotSuccess>(_ => _caller.Tell(_price));
            Command<string>(_ =>
            {
                _caller = Sender;
                SaveSnapshot(new State(++_price));
            });
        }

        public override string PersistenceId => "prices";
    }
}
