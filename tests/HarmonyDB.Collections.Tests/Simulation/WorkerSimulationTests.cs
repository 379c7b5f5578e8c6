namespace HarmonyDB.Collections.Tests;

/// <summary>The product's workers on several nodes, under seeded faults and clocks that differ.</summary>
public sealed class WorkerSimulationTests
{
    private const int Seeds = 200;

    private static readonly Lazy<ILookup<int, string>> Breaches = new(() => Enumerable.Range(0, Seeds)
        .SelectMany(seed => new Seed(seed).Run().Breaches.Select(each => (each.Rule, Text: $"{seed}: {each.Text}")))
        .ToLookup(breach => breach.Rule, breach => breach.Text));

    private enum Fault
    {
        Stops,
        BrokenNode,
        FatalItem,

        /// <summary>With kills, long outages and nodes that never return. Rule 3 does not cover that.</summary>
        All,
    }

    [Fact]
    public void FirstSeeds_BreakNoRule() =>
        Assert.All(Enumerable.Range(0, 12), seed => Assert.Empty(new Seed(seed).Run().Breaches));

    [Fact]
    [Trait("Speed", "Slow")]
    public void Rule1_NoItemIsLost_OrAcknowledgedTwice() => Assert.Empty(Breaches.Value[1]);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Rule2_CancelledItem_NeverBegins() => Assert.Empty(Breaches.Value[2]);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Rule3_OneFault_MakesNoDeadLetterOfASoundItem() => Assert.Empty(Breaches.Value[3]);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Rule4_FreeSlot_TakesADueItem() => Assert.Empty(Breaches.Value[4]);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Rule5_IdleWorker_SendsNothing() => Assert.Empty(Breaches.Value[5]);

    [Fact]
    [Trait("Speed", "Slow")]
    public void Seed_RepeatsExactly() => Assert.All(Enumerable.Range(1, 8), seed =>
    {
        (WorkerWorld first, WorkerWorld second) = (new Seed(seed).Run(), new Seed(seed).Run());
        Assert.NotEmpty(first.Begun);
        Assert.Equal(first.Begun, second.Begun);
        Assert.Equal((first.Now, first.Loop.Events), (second.Now, second.Loop.Events));
    });

    private sealed class Seed
    {
        private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

        private readonly Random _random;
        private readonly Fault _fault;
        private readonly WorkerWorld _world;
        private readonly int _restarted;

        public Seed(int seed)
        {
            (_random, _fault, _restarted) = (new Random(seed), (Fault)(seed % 4), seed / 4 % 2);
            _world = new WorkerWorld(seed, new("work")
            {
                MaxAttempts = _random.Next(2, 6),
                RetryDelay = _random.Next(3) * Second,
                MaxRetryDelay = 60 * Second,
            });
            int nodes = seed % 25 == 0 ? 10 : _random.Next(_fault == Fault.BrokenNode ? 2 : 1, 5);
            for (int i = 0; i < nodes; i++)
            {
                WorkerNode node = _world.AddNode(new() { MaxConcurrency = _random.Next(1, 5), DrainTimeout = Second });
                node.Skew = _random.Next(-3, 4) * (_fault == Fault.All ? 20 : 1) * Second;
                node.RestartsAfter = 3 * _restarted;

                // The first node wins every race.
                node.Link = new(i == 0 ? 1 : 5, Loss: _fault == Fault.All ? 0.01 : 0);
            }

            if (_fault is Fault.BrokenNode or Fault.All)
            {
                _world.Nodes[0].Break();
            }
        }

        public WorkerWorld Run()
        {
            _world.Enqueue(1, _fault >= Fault.FatalItem ? Does.EndProcess : Does.Succeed, seconds: 1, delay: 15);
            _world.Run(10);
            for (int step = 0; step < 200; step++)
            {
                Disturb();
                _world.Run(0.25);
                CheckFreeSlots();
            }

            bool isEmpty = _world.Drains(7200);
            List<Work> dead = _world.DeadLetters();
            bool hasLost = _world.Items.Except(dead).Any(item => item is { Succeeded: null, Cancelled: null });
            _world.Check(4, isEmpty, "an item waits forever");
            _world.Check(1, !isEmpty || !hasLost, "an item is lost");
            bool areAllBad = dead.TrueForAll(item => item.Does >= Does.Fail);
            _world.Check(3, _fault == Fault.All || areAllBad, $"a sound item is dead ({_fault})");
            _world.Run(300);
            int requests = _world.Database.Requests;
            _world.Run(120);
            _world.Check(5, _world.Database.Requests == requests, "an idle worker sent a request");
            return _world;
        }

        // After a crash, a worker may keep its slots free for an item that is to run alone.
        private void CheckFreeSlots()
        {
            TimeSpan before = _world.Now - Second;
            if (_fault < Fault.FatalItem && _world.Database.OutageUntil < before)
            {
                bool isLeft = _world.Nodes.Exists(node => node.IdleSince < before && _world.Items.Exists(item =>
                    item is { Attempts: [], Cancelled: null } && item.Due + node.Skew.Duration() < before));
                _world.Check(4, !isLeft, "a free slot left a first attempt");
            }
        }

        private void Disturb()
        {
            string id = $"{_random.Next(30)}";
            int number = _fault == Fault.BrokenNode ? _restarted : _random.Next(_world.Nodes.Count);
            WorkerNode node = _world.Nodes[number];
            switch (_random.Next(100))
            {
                case < 40:
                    Does does = _random.Next(10) == 0 ? Does.Fail : (Does)_random.Next(2);
                    TimeSpan due = _world.Now + (_random.Next(2) * _random.Next(20) * Second);
                    _world.Enqueue(new Work(id, does, _random.Next(10) == 0 ? 70 : 1) { Due = due });
                    break;
                case < 50:
                    _world.Cancel(id);
                    break;
                case < 54 when _fault == Fault.All || _world.Now > _world.Database.OutageUntil:
                    node.Stop();
                    break;
                case 54 when _world.Now > _world.Database.OutageUntil + (10 * Second):
                    _world.Database.OutageUntil = _world.Now + (_random.Next(_fault == Fault.All ? 90 : 6) * Second);
                    break;
                case 55 when _fault == Fault.All:
                    node.RestartsAfter = number > 0 && _random.Next(2) == 0 ? null : 20;
                    node.Kill();
                    break;
            }
        }
    }
}
