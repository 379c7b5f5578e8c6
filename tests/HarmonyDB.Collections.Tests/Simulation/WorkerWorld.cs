using HarmonyDB.Hosting;

namespace HarmonyDB.Collections.Tests;

/// <summary>A queue with its nodes and one producer, and the breaches of the workers' guarantees.</summary>
internal sealed class WorkerWorld
{
    /// <summary>Where a transaction that acknowledges an item of an ordered queue writes the item's number.</summary>
    public static readonly DictionaryDefinition<int, int> Effects = new("effects");

    // An item that was claimed just before it was cancelled still begins.
    private static readonly TimeSpan ClaimInFlight = TimeSpan.FromMilliseconds(50);

    private readonly SimulatedProcess _producer;
    private readonly List<Task> _tasks = [];
    private readonly Dictionary<string, Work> _byId = [];

    public WorkerWorld(int seed, QueueDefinition<int> definition)
    {
        (Loop, Definition) = (new EventLoop(seed), definition);
        (Database, _producer) = (new SimulatedDatabase(Loop), new SimulatedProcess(Loop));
        Collections = Database.Connect(_producer, "producer", new(0.5, MeetsOutages: false));
        Queue = Collections.Open(definition);
    }

    public EventLoop Loop { get; }

    public QueueDefinition<int> Definition { get; }

    public SimulatedDatabase Database { get; }

    public HarmonyCollections Collections { get; }

    public HarmonyQueue<int> Queue { get; }

    public List<WorkerNode> Nodes { get; } = [];

    public List<Work> Items { get; } = [];

    /// <summary>The items' numbers, in the order in which their attempts began.</summary>
    public List<int> Begun { get; } = [];

    public HashSet<(int Rule, string Text)> Breaches { get; } = [];

    public TimeSpan Now => Loop.Now;

    public void Check(int rule, bool holds, string breach) => _ = holds || Breaches.Add((rule, breach));

    /// <summary>Adds a node, which starts when time next passes.</summary>
    public WorkerNode AddNode(HarmonyWorkerOptions options)
    {
        var node = new WorkerNode(this, $"n{Nodes.Count}", options);
        Nodes.Add(node);
        Loop.After(TimeSpan.Zero, node.Start);
        return node;
    }

    /// <summary>Fails the test if the task fails.</summary>
    public void Observe(Task task) => _tasks.Add(task);

    /// <inheritdoc cref="EventLoop.Run"/>
    public bool Run(double seconds, Func<bool>? until = null)
    {
        bool holds = Loop.Run(seconds, until);
        Assert.All(_tasks, task => Assert.False(task.IsFaulted, $"{task.Exception}"));
        _tasks.RemoveAll(task => task.IsCompleted);
        return holds;
    }

    /// <summary>Runs until the queue is empty, and returns whether that was in time.</summary>
    public bool Drains(double seconds) => Run(seconds, () => !Database.Keyspace.Under(Queue.Store.Keys.Entries).Any());

    /// <summary>Runs until a call of the producer has returned.</summary>
    public void Call(Func<Task> call)
    {
        Task task = _producer.RunAsync(call);
        Observe(task);
        Assert.True(Run(600, () => task.IsCompleted));
    }

    /// <summary>Enqueues items in one transaction.</summary>
    public Work[] Enqueue(int count, Does does = Does.Succeed, double seconds = 0, double delay = 0) => Enqueue(
    [
        .. Enumerable.Range(Items.Count, count)
            .Select(number => new Work($"{number:d6}", does, seconds) { Due = Now + TimeSpan.FromSeconds(delay) }),
    ]);

    public Work[] Enqueue(params Work[] items)
    {
        (int first, DateTimeOffset epoch) = (Items.Count, _producer.Clock.GetUtcNow() - Now);
        Items.AddRange(items);
        Call(() => Collections.TransactAsync(async scope =>
        {
            foreach ((int i, Work item) in items.Index())
            {
                await scope.Open(Definition).EnqueueAsync(first + i, epoch + item.Due, item.Id);
            }
        }));
        foreach (Work item in items)
        {
            _byId.GetValueOrDefault(item.Id)?.Cancelled ??= Now;
            _byId[item.Id] = item;
        }

        return items;
    }

    public void Cancel(string id)
    {
        Call(() => Queue.CancelAsync(id).AsTask());
        _byId.GetValueOrDefault(id)?.Cancelled ??= Now;
    }

    public Work Begin(int number, WorkerNode node)
    {
        Work work = Items[number];
        Check(2, !(Now > work.Cancelled + ClaimInFlight), "a cancelled item began");
        Check(2, Now + node.Skew >= work.Due || work.Attempts.Count > 0, "an item began before it was due");
        work.Attempts.Add((Now, node));
        Begun.Add(number);
        return work;
    }

    public List<Work> DeadLetters()
    {
        List<Work> dead = [];
        Call(async () =>
        {
            await foreach (QueueItem<int> letter in Queue.DeadLettersAsync())
            {
                dead.Add(Items[letter.Item]);
            }
        });
        return dead;
    }
}
