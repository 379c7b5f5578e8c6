namespace HarmonyDB.Collections.Tests;

/// <summary>One run of an ordered queue with two workers, two producers and two kinds of fault.</summary>
internal sealed class OrderSeed
{
    private const int Steps = 150;
    private const int ShortKeys = 4;
    private const int LongKeys = 5;
    private const int MaxSkewSeconds = 6;

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private static readonly Fault[][] Pairs =
    [
        .. from first in Enum.GetValues<Fault>()
           from second in Enum.GetValues<Fault>()
           where first < second
           select new[] { first, second },
    ];

    private readonly Random _random;
    private readonly Fault[] _faults;
    private readonly List<OrderProducer> _producers = [];

    public OrderSeed(int seed)
    {
        (_random, _faults) = (new Random(seed), Pairs[seed / 2 % Pairs.Length]);
        Name = $"{seed} ({string.Join(", ", _faults)})";
        World = new WorkerWorld(seed, new("work")
        {
            OrderedBy = KeyOf,
            DeadLettersHoldKeys = seed % 2 == 0,
            MaxAttempts = _random.Next(1, 4),
            RetryDelay = _random.Next(2) * Second / 2,
        });
        Model = new OrderModel(World) { Slack = (Has(Fault.SkewedClocks) ? MaxSkewSeconds + 1 : 1) * Second };
        double loss = Has(Fault.LostResponses) ? 0.03 : 0;
        for (int i = 0; i < 2; i++)
        {
            // Only keys that outnumber the slots could starve others.
            int slots = Has(Fault.Backlogs) ? 1 : _random.Next(2, 5);
            WorkerNode node =
                World.AddNode(new() { MaxConcurrency = slots, ClaimFor = 2 * Second, DrainTimeout = default });

            // Slow workers leave room for a producer's commit between their read and their write.
            (node.Skew, node.Link, node.RestartsAfter) = (Skew(), new(10 * (i + 1), loss, MeetsOutages: i == 0), 0.5);
            _producers.Add(new OrderProducer(World, Model, Skew(), new(2 + (8 * i), loss, MeetsOutages: false)));
        }
    }

    private enum Fault
    {
        Failures,
        Cancels,
        Replacements,
        Crashes,

        /// <summary>A node is cut off for longer than a claim, and its handlers go on.</summary>
        LostClaims,
        LostResponses,
        SkewedClocks,
        Delays,
        Backlogs,
    }

    /// <summary>So many seeds in a row have each pair of faults, with both settings for dead letters.</summary>
    public static int Combinations => 2 * Pairs.Length;

    public string Name { get; }

    public WorkerWorld World { get; }

    public OrderModel Model { get; }

    private OrderProducer Producer => _producers[_random.Next(_producers.Count)];

    private bool IsDone => Model.Stored.Count == 0 && _producers.TrueForAll(producer => producer.RunningCalls == 0);

    public OrderSeed Run()
    {
        for (int key = 0; Has(Fault.Backlogs) && key < LongKeys; key++)
        {
            Producer.Enqueue([.. Enumerable.Range(0, 15).Select(_ => NewItem($"long{key}"))]);
        }

        for (int step = 0; step < Steps; step++)
        {
            Produce();
            Array.ForEach(_faults, Inject);
            Pass(_random.Next(3) * 0.1);
        }

        for (int step = 0; step < 3600 && !IsDone && Model.Breaches.Count == 0; step++)
        {
            Pass(0.5);
        }

        if (Model.Breaches.Count == 0)
        {
            CheckEnd();
        }

        Model.Breaches.UnionWith(World.Breaches.Select(breach => (1, breach.Text)));
        return this;
    }

    private string? KeyOf(int number) => World.Items[number].Key;

    private bool Has(Fault fault) => _faults.Contains(fault);

    private bool OneIn(int times) => _random.Next(times) == 0;

    private TimeSpan Skew() => Has(Fault.SkewedClocks) ? _random.Next(MaxSkewSeconds + 1) * Second : default;

    // Each key is a prefix of the next, and the first is empty.
    private string? AnyKey() => OneIn(8) ? null : new string('k', _random.Next(ShortKeys));

    private OrderModel.Entry? AnyStored(bool isDead) =>
        Model.Stored.FindAll(entry => (entry.State == OrderModel.State.Dead) == isDead) is [_, ..] found
            ? found[_random.Next(found.Count)]
            : null;

    private Work NewItem(string? key, string id = "")
    {
        Does[] failures = [Does.FailOnce, Does.RetryTwice, Does.DeferTwice, Does.Fail];
        Does does = Has(Fault.Failures) && OneIn(6) ? failures[_random.Next(failures.Length)]
            : Has(Fault.Crashes) && OneIn(40) ? Does.EndProcess
            : OneIn(2) ? Does.Succeed : Does.AcknowledgeInTransaction;
        return new Work(id, does, Has(Fault.LostClaims) && OneIn(12) ? 5 : _random.NextDouble() / 5)
        {
            Key = key,
            Due = World.Now + (Has(Fault.Delays) && OneIn(6) ? _random.Next(5) * Second : default),
            IgnoresCancellation = OneIn(2),
        };
    }

    private void Produce()
    {
        string? key = AnyKey();
        switch (_random.Next(20))
        {
            case 0:
                Producer.Enqueue(NewItem(key), NewItem(AnyKey()), NewItem(key));
                break;
            case 1:
                Array.ForEach([Producer, Producer, Producer], producer => producer.Enqueue(NewItem(key)));
                break;
            case < 5:
                Producer.Enqueue(NewItem(key));
                break;
        }
    }

    private void Inject(Fault fault)
    {
        switch (fault)
        {
            case Fault.Cancels when OneIn(5) && AnyStored(isDead: false) is { } entry:
                Producer.Cancel(entry.Id);
                break;
            case Fault.Replacements when OneIn(5) && AnyStored(isDead: false) is { } entry:
                Work next = NewItem(OneIn(2) ? entry.Work.Key : AnyKey(), entry.Id);
                Producer.Enqueue(OneIn(3) ? [NewItem(entry.Work.Key), next] : [next]);
                break;
            case Fault.Crashes when OneIn(50):
                World.Nodes[_random.Next(2)].Kill();
                break;
            case Fault.Crashes when OneIn(100):
                World.Nodes[_random.Next(2)].Stop();
                break;
            case Fault.LostClaims when OneIn(20) && World.Now > World.Database.OutageUntil + Second:
                World.Database.OutageUntil = World.Now + (_random.Next(3, 8) * Second);
                break;
        }
    }

    // Lets time pass, in which an operator may attend to a dead letter.
    private void Pass(double seconds)
    {
        if (OneIn(10) && AnyStored(isDead: true) is { } dead)
        {
            Action<string> attend = OneIn(2) ? Producer.Requeue : Producer.Discard;
            attend(dead.Id);
        }

        World.Run(seconds);

        // After a lost claim, a worker may keep its slots free for an item that is to run alone.
        if (!Has(Fault.Crashes) && !Has(Fault.LostClaims) && !Has(Fault.LostResponses) && !Has(Fault.SkewedClocks))
        {
            // While one worker claims, the other may lose every race.
            TimeSpan before = World.Now - Second;
            bool isIdle = Model.LastClaim < before && World.Nodes.Exists(node => node.IdleSince < before);
            Model.Check(4, !isIdle || !Model.ReadyBefore(World.Now).Any(), "a free slot left a key that is not held");
        }
    }

    private void CheckEnd()
    {
        Model.Check(1, IsDone, "an item waits forever");
        World.Run(300);
        int requests = World.Database.Requests;
        World.Run(120);
        Model.Check(1, World.Database.Requests == requests, "an idle worker sent a request");
        CollectionKeys keys = World.Queue.Store.Keys;
        bool isEmpty = World.Database.Keyspace.Under(keys.Prefix)
            .All(left => left.Key.Span.SequenceEqual(keys.Definition) || left.Key.Span.SequenceEqual(keys.Workers));
        Model.Check(1, isEmpty, "the empty queue has left a record");
    }
}
