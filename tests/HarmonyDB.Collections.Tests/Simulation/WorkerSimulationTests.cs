using static HarmonyDB.Collections.Tests.SimulatedQueue;
using static HarmonyDB.Collections.Tests.SimulatedWorker;

namespace HarmonyDB.Collections.Tests;

/// <summary>The workers' rules on several nodes, under seeded faults and clocks that differ.</summary>
public sealed class WorkerSimulationTests
{
    private const int Seeds = 200;
    private const int StepsPerSecond = 4;

    private static readonly Lazy<ILookup<int, string>> Breaches = new(() => Enumerable.Range(0, Seeds)
        .SelectMany(seed => new World(seed).Run().Select(breach => (breach.Rule, Text: $"seed {seed}: {breach.Text}")))
        .Distinct()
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
    public void Rule1_NoItemIsLost_OrAcknowledgedTwice() => Assert.Empty(Breaches.Value[1]);

    [Fact]
    public void Rule2_CancelledItem_NeverBegins() => Assert.Empty(Breaches.Value[2]);

    [Fact]
    public void Rule3_OneFault_MakesNoDeadLetterOfASoundItem() => Assert.Empty(Breaches.Value[3]);

    [Fact]
    public void Rule4_FreeSlot_TakesADueItem() => Assert.Empty(Breaches.Value[4]);

    [Fact]
    public void Rule5_IdleWorker_SendsNothing() => Assert.Empty(Breaches.Value[5]);

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 8)]
    public void Worker_BesideBusyOnes_TakesBackOneRetryWhileItFails(bool hasFailed, int taken)
    {
        var rules = new WorkerRules(5, new Roster("a#1", TimeSpan.FromSeconds(30)), new Isolation());
        rules.Roster.Update(["a#1", "b#1"], 0);
        rules.NoteOutcome(hasFailed);
        var retry = new QueueRecord([1], 0, 1, "", default) { Notes = new() { Worker = "a#1" } };

        Assert.All([Second, 2 * Second], now =>
            Assert.Equal(taken, Enumerable.Range(0, 8).Count(_ => rules.Admit(retry, now).WaitsUntil == now)));
    }

    private sealed class World
    {
        private readonly Random _random;
        private readonly Fault _fault;
        private readonly SimulatedQueue _queue;
        private readonly SimulatedWorker?[] _nodes;
        private readonly long[] _skews;
        private readonly long[] _downUntil;
        private readonly int _restarted;
        private long _now = TimeSpan.TicksPerDay;
        private long _outageUntil;

        public World(int seed)
        {
            (_random, _fault) = (new Random(seed), (Fault)(seed % 4));
            _queue = new(new(_random.Next(2, 6), TimeSpan.FromSeconds(_random.Next(3)), TimeSpan.FromMinutes(1)));
            _nodes = new SimulatedWorker[seed % 25 == 0 ? 10 : _random.Next(_fault == Fault.BrokenNode ? 2 : 1, 5)];
            _skews = Array.ConvertAll(_nodes, _ => _random.Next(-3, 4) * Second * (_fault == Fault.All ? 20 : 1));
            _downUntil = new long[_nodes.Length];
            _restarted = seed / 4 % 2;
        }

        public List<(int Rule, string Text)> Run()
        {
            Advance(10, () => { });
            _queue.Enqueue(byte.MaxValue, _fault >= Fault.FatalItem ? Kind.Fatal : Kind.Sound, _now + (5 * Second));
            Advance(50, Disturb);
            for (int minute = 0; minute < 120 && _queue.Items.Count > 0; minute++)
            {
                Advance(60, () => { });
            }

            _queue.Check(4, _queue.Items.Count == 0, "an item waits forever");
            _queue.Check(1, _queue.Open.Count == _queue.Items.Count, "an item is lost");
            bool areAllBad = _queue.Dead.TrueForAll(item => KindOf(item) >= Kind.Failing);
            _queue.Check(3, _fault == Fault.All || areAllBad, $"a sound item is a dead letter ({_fault})");

            Advance(240, () => { });
            int requests = _queue.Requests;
            Advance(120, () => { });
            _queue.Check(5, _queue.Requests == requests, "an idle worker sent a request");
            return _queue.Breaches;
        }

        private void Advance(int seconds, Action each)
        {
            for (int step = 0; step < seconds * StepsPerSecond; step++)
            {
                _now += Second / StepsPerSecond;
                each();
                for (int node = 0; node < _nodes.Length && _now >= _outageUntil; node++)
                {
                    // The first node is the broken one, and wins every race.
                    if (_now >= _downUntil[node] && (node == 0 || _random.Next(4) > 0))
                    {
                        Running(node).Step(_now + _skews[node]);
                    }
                }
            }
        }

        private SimulatedWorker Running(int node) => _nodes[node] is { HasEnded: false } running
            ? running
            : _nodes[node] = new SimulatedWorker(_queue, $"n{node}#{_now}", _random.Next(1, 5))
            {
                IsBroken = node == 0 && _fault is Fault.BrokenNode or Fault.All,
                IsAlone = _nodes.Length == 1,
            };

        private void Disturb()
        {
            byte id = (byte)_random.Next(30);
            int node = _fault == Fault.BrokenNode ? _restarted : _random.Next(_nodes.Length);
            switch (_random.Next(100))
            {
                case < 40:
                    Kind kind = _random.Next(10) switch { 0 => Kind.Slow, 1 => Kind.Failing, _ => Kind.Sound };
                    _queue.Enqueue(id, kind, _now + (_random.Next(2) * _random.Next(20) * Second));
                    break;
                case < 50:
                    _queue.Cancel(id);
                    break;
                case < 54 when _nodes[node] is { HasEnded: false } stopped:
                    stopped.Stop();
                    _downUntil[node] = _now + (_restarted * 3 * Second);
                    break;
                case 54 when _now > _outageUntil + (10 * Second):
                    _outageUntil = _now + (_random.Next(_fault == Fault.All ? 90 : 8) * Second);
                    break;
                case 55 when _fault == Fault.All:
                    _nodes[node]!.HasEnded = true;
                    _downUntil[node] = node > 0 && _random.Next(2) == 0 ? long.MaxValue : _now + (20 * Second);
                    break;
            }
        }
    }
}
