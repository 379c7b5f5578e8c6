using HarmonyDB.Client;
using HarmonyDB.Collections;
using Microsoft.Extensions.Caching.Distributed;
using Microsoft.Extensions.DependencyInjection;

namespace HarmonyDB.Benchmarks.Calls;

/// <summary>The collections, the cache and the journal of one size. Their names end with that size.</summary>
internal sealed class HarmonyData : IDisposable
{
    private const int FillBatch = 500;

    private readonly ServiceProvider _services;
    private readonly CancellationToken _cancellationToken;

    public HarmonyData(Deployment deployment, DataSet data, CancellationToken cancellationToken)
    {
        _cancellationToken = cancellationToken;
        IHarmonyDb database = deployment.Database;
        Deployment = deployment;
        Data = data;
        EntriesDefinition = new(NameOf("entries"));
        ByEmail = new(EntriesDefinition, "email", customer => customer.Email, unique: true);
        ByDay = new(EntriesDefinition, "day", customer => customer.Day);
        MembersDefinition = new(NameOf("members"));
        FewDefinition = new(NameOf("few"));
        ListDefinition = new(NameOf("list"));
        QueueDefinition = new(NameOf("queue")) { MaxAttempts = 1 };
        Collections = new HarmonyCollections(database, ByEmail, ByDay);
        Entries = Collections.Open(EntriesDefinition);
        Members = Collections.Open(MembersDefinition);
        Few = Collections.Open(FewDefinition);
        Scores = Collections.Open(new SortedSetDefinition<string>(NameOf("scores")));
        List = Collections.Open(ListDefinition);
        Queue = Collections.Open(QueueDefinition);
        Failed = Collections.Open(new QueueDefinition<Customer>(NameOf("failed")) { MaxAttempts = 1 });
        Counter = Collections.Open(new CounterDefinition(NameOf("counter")));
        Sequence = Collections.Open(new SequenceDefinition(NameOf("sequence")));
        Journal = NameOf("journal");
        Streams = database.Streams(Journal);
        ImportJournal = NameOf("imports");
        Imports = database.Streams(ImportJournal);
        _services = new ServiceCollection()
            .AddSingleton(database)
            .AddHarmonyDbCache(cache => cache.InstanceName = NameOf("cache"))
            .BuildServiceProvider();
        Cache = (IBufferDistributedCache)_services.GetRequiredService<IDistributedCache>();
    }

    public Deployment Deployment { get; }

    public DataSet Data { get; }

    public HarmonyCollections Collections { get; }

    public DictionaryDefinition<string, Customer> EntriesDefinition { get; }

    public IndexDefinition<Customer, string> ByEmail { get; }

    public IndexDefinition<Customer, DateTimeOffset> ByDay { get; }

    public HarmonyDictionary<string, Customer> Entries { get; }

    public SetDefinition<string> MembersDefinition { get; }

    public HarmonySet<string> Members { get; }

    public SetDefinition<string> FewDefinition { get; }

    /// <summary>A set of 20 members, whatever the size.</summary>
    public HarmonySet<string> Few { get; }

    public HarmonySortedSet<string> Scores { get; }

    public ListDefinition<Customer> ListDefinition { get; }

    public HarmonyList<Customer> List { get; }

    public QueueDefinition<Customer> QueueDefinition { get; }

    /// <summary>A queue in which the first failed attempt makes a dead letter.</summary>
    public HarmonyQueue<Customer> Queue { get; }

    /// <summary>A queue with only dead letters.</summary>
    public HarmonyQueue<Customer> Failed { get; }

    public HarmonyCounter Counter { get; }

    public HarmonySequence Sequence { get; }

    public IBufferDistributedCache Cache { get; }

    public string Journal { get; }

    public IEventStreams Streams { get; }

    public string ImportJournal { get; }

    /// <summary>A journal that is empty between calls.</summary>
    public IEventStreams Imports { get; }

    /// <summary>Runs a part of a fill for each item, some at a time.</summary>
    public Task FillAsync<T>(IEnumerable<T> items, int atOnce, Func<T, Task> write) => Parallel.ForEachAsync(
        items,
        new ParallelOptions { MaxDegreeOfParallelism = atOnce, CancellationToken = _cancellationToken },
        async (item, _) => await write(item));

    /// <summary>Writes the entries of all numbers, a batch at a time.</summary>
    public Task FillInBatchesAsync(Func<int[], Task> write) => FillAsync(Data.Numbers.Chunk(FillBatch), 2, write);

    /// <summary>Writes each number's entry, many in a transaction.</summary>
    public Task FillInTransactionsAsync(int atOnce, Func<ICollectionScope, int, Task> write) =>
        FillAsync(Data.Numbers.Chunk(FillBatch), atOnce, batch => Collections.TransactAsync(async scope =>
        {
            foreach (int number in batch)
            {
                await write(scope, number);
            }
        }));

    public void Dispose() => _services.Dispose();

    private string NameOf(string kind) => $"{kind}-{Data.Size}";
}
