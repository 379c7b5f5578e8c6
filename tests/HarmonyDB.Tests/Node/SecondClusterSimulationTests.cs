using HarmonyDB.Node;
using HarmonyDB.Replication;
using Xunit;

namespace HarmonyDB.Tests.Node;

/// <summary>
/// Runs <see cref="SecondClusterRule"/> on nodes in two Akka.Clusters. They pause, lag, and restart into either one.
/// Votes move by joint consensus, and messages are lost or late.
/// </summary>
public sealed class SecondClusterSimulationTests
{
    private const int Seeds = 40;
    private const int NodeCount = 7;

    private static readonly TimeSpan Step = TimeSpan.FromMilliseconds(100);

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(1, true)]
    [InlineData(3, true)]
    [Trait("Speed", "Slow")]
    public void TwoSides_NeverBothDownThemselves_AndTheMinorityEnds(int databases, bool hasFixedMembers)
    {
        int reversals = 0;
        for (int seed = 0; seed < Seeds; seed++)
        {
            var world = new World(seed, databases, hasFixedMembers);
            world.Run(steps: 600, hasFaults: true);
            reversals += world.Reversals;
            world.Settle();
        }

        Assert.True(reversals > Seeds / 2, $"The majority has changed sides only {reversals} times.");
    }

    [Fact]
    public void FirstSeeds_BreakNoRule() => Assert.All(Enumerable.Range(0, 20), seed =>
    {
        var world = new World(seed, 1 + (seed % 3), seed % 2 == 0);
        world.Run(steps: 600, hasFaults: true);
        world.Settle();
    });

    [Fact]
    public void Voters_OfAnotherDatabase_OrInSeveralClusters_DownNobody()
    {
        Assert.NotNull(Decide(database: 1, [2, 3], [2, 3]));
        Assert.Null(Decide(database: 9, [2, 3], [2, 3]));
        Assert.Null(Decide(database: 1, [2], [3]));

        // This node has just joined through node 4, and they have yet to hear of it.
        Assert.Null(Decide(database: 1, [2, 3, 4], [2, 3, 4]));

        static string[]? Decide(ulong database, long[] ofSecond, long[] ofThird)
        {
            var voters = new VoterSets([["1", "2", "3"]]);
            var rule = new SecondClusterRule();
            rule.Observe(new SideReport(1, 1, [1, 4], "1", voters), default);
            return rule.Hear("b", new SideReport(database, 2, ofSecond, "2", voters), default)
                ?? rule.Hear("c", new SideReport(database, 3, ofThird, "3", voters), default);
        }
    }

    private sealed record Process(int Member, int Side, long Uid, int Decider)
    {
        public SecondClusterRule Rule { get; } = new();

        public long[] Gossip { get; set; } = [];

        public TimeSpan PausedUntil { get; set; }

        public bool IsDown { get; set; }
    }

    // A database's configurations, and the last one that each node's log has.
    private sealed record Log(List<VoterSets> Entries, int[] Last);

    private sealed class World
    {
        private readonly int _seed;
        private readonly Random _random;
        private readonly bool _hasFixedMembers;
        private readonly Log[] _logs;
        private readonly Process[] _nodes = new Process[NodeCount];
        private readonly List<long>[] _sides = [[], []];
        private readonly PriorityQueue<(Process To, Action Receive), TimeSpan> _network = new();
        private (int Side, TimeSpan At)? _lastDowning;
        private TimeSpan _now;
        private bool _hasFaults;

        public World(int seed, int databases, bool hasFixedMembers)
        {
            (_seed, _random, _hasFixedMembers) = (seed, new Random(seed), hasFixedMembers);
            _logs = [.. Enumerable.Range(0, databases).Select(_ => new Log([new([AnyVoters()])], new int[NodeCount]))];
            Array.ForEach([.. Enumerable.Range(0, NodeCount)], Restart);
        }

        public int Reversals { get; private set; }

        public void Run(int steps, bool hasFaults)
        {
            _hasFaults = hasFaults;
            for (int step = 0; step < steps; step++, _now += Step)
            {
                foreach (Process node in _nodes)
                {
                    Act(node, ticks: (step + node.Member) % 5 == 0);
                }

                while (_network.TryPeek(out var message, out TimeSpan due) && due <= _now)
                {
                    _network.Dequeue();
                    Deliver(message.To, message.Receive);
                }
            }
        }

        public void Settle()
        {
            foreach (Log log in _logs)
            {
                log.Entries.Add(new([log.Entries[^1].Sets[0]]));
                Array.Fill(log.Last, log.Entries.Count - 1);
            }

            Array.ForEach([.. Enumerable.Range(0, NodeCount)], Restart);
            bool firstWins = _logs[_nodes[0].Decider].Entries[^1]
                .HaveQuorumIn(_nodes.Where(node => node.Side == 0).Select(node => $"{node.Member}"));
            Run(steps: 40, hasFaults: false);
            Assert.True(
                _nodes.All(node => node.IsDown == (firstWins == (node.Side == 1))),
                $"Seed {_seed}: the nodes that are down are not those of the minority.");
        }

        private bool Happens(double chance) => _hasFaults && _random.NextDouble() < chance;

        private string[] Shuffled(int count) => [.. Enumerable.Range(0, count).OrderBy(_ => _random.Next()).Select(
            number => $"{number}")];

        private string[] AnyVoters() => Shuffled(NodeCount)[..(1 + (2 * _random.Next(3)))];

        // Each process adds the databases in its own order.
        private void Restart(int member)
        {
            string? ofResolver = _hasFixedMembers ? null : $"{_logs.Length - 1}";
            int decider = SecondClusterRule.Decider(ofResolver, Shuffled(_logs.Length))![0] - '0';

            // If the losers joined the winners, the majority would seldom change sides again.
            int side = _nodes[member] is { IsDown: true } lost && Happens(0.9) ? lost.Side : _random.Next(2);
            var node = new Process(member, side, _sides.Sum(uids => uids.Count), decider);
            _sides[node.Side].Add(node.Uid);
            node.Gossip = [.. _sides[node.Side]];
            _nodes[member]?.IsDown = true;
            _nodes[member] = node;
        }

        private void Act(Process node, bool ticks)
        {
            if (Happens(node.IsDown ? 0.2 : 0.005))
            {
                Restart(node.Member);
            }

            node.PausedUntil = Happens(0.005) ? _now + (_random.Next(80) * Step) : node.PausedUntil;
            if (node.IsDown || _now < node.PausedUntil)
            {
                return;
            }

            Array.ForEach(_logs, log => Replicate(log, node.Member));
            if (ticks)
            {
                node.Gossip = Happens(0.5) ? node.Gossip : [.. _sides[node.Side]];
                Observe(node);
                Array.ForEach(_nodes, other => Ask(node, other, _now));
            }
        }

        // A configuration follows the last one once a quorum of that has it. Some logs lag for long.
        private void Replicate(Log log, int member)
        {
            int last = log.Entries.Count - 1;
            log.Last[member] = Happens(member == 0 ? 0.002 : 0.5) ? last : log.Last[member];
            if (!_hasFixedMembers && Happens(log.Entries[last].Sets.Count == 1 ? 0.003 : 0.2) && log.Entries[last]
                .HaveQuorumIn(Enumerable.Range(0, NodeCount).Where(i => log.Last[i] == last).Select(i => $"{i}")))
            {
                var sets = log.Entries[last].Sets;
                log.Entries.Add(new(sets.Count == 1 ? [AnyVoters(), sets[0]] : [sets[0]]));
            }
        }

        private void Observe(Process node)
        {
            VoterSets voters = _logs[node.Decider].Entries[_logs[node.Decider].Last[node.Member]];
            node.Rule.Observe(new((ulong)node.Decider + 1, node.Uid, node.Gossip, $"{node.Member}", voters), _now);
        }

        private void Ask(Process node, Process other, TimeSpan askedAt) => Send(other, () =>
        {
            if (other.Rule.Answer is { } answer)
            {
                Send(node, () => DownIf(node, node.Rule.Hear($"{other.Member}", answer, askedAt) is not null));
            }
        });

        private void Send(Process to, Action receive)
        {
            if (!Happens(0.05))
            {
                _network.Enqueue((to, receive), _now + (_random.Next(Happens(0.1) ? 50 : 4) * Step));
            }
        }

        private void Deliver(Process to, Action receive)
        {
            if (_now < to.PausedUntil)
            {
                _network.Enqueue((to, receive), to.PausedUntil);
            }
            else if (!to.IsDown)
            {
                Observe(to);
                receive();
            }
        }

        // The other side may lose later, but only to a majority that was alive after the last downing on its side.
        private void DownIf(Process node, bool hasLost)
        {
            if (hasLost && _lastDowning is { } last && last.Side != node.Side)
            {
                Reversals++;
                Assert.True(_now - last.At > SecondClusterRule.AnswerLifetime, $"Seed {_seed}: both end at {_now}.");
            }

            node.IsDown = hasLost;
            _lastDowning = hasLost ? (node.Side, _now) : _lastDowning;
        }
    }
}
