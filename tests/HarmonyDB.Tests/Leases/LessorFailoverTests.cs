using HarmonyDB.Keyspace;
using HarmonyDB.Leases;
using HarmonyDB.Messages;
using Xunit;

namespace HarmonyDB.Tests.Leases;

/// <summary>
/// Lessors of one leader after the other over a log that keeps what was committed and may lose the rest, seeded, in
/// simulated time. No lease ends before the time that its holder was promised, and none lives longer than checkpoints
/// and failovers explain.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class LessorFailoverTests
{
    private static readonly TimeSpan CheckpointInterval = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Extension = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Failover = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CommitTime = TimeSpan.FromMilliseconds(400);

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void R39_LeadersComeAndGo_NoLeaseEndsEarlyAndNoneLivesOn(int seed)
    {
        var run = new Run(seed);
        for (int step = 0; step < 20_000; step++)
        {
            run.Step();
        }

        Assert.True(
            run.Ended > 200 && run.Failovers > 25 && run.Resets > 20,
            $"seed {seed}: {run.Ended} ended, {run.Failovers} failovers, {run.Resets} resets");
    }

    private sealed class Run(int seed)
    {
        private readonly Random _random = new(seed);
        private readonly SortedDictionary<long, LeaseRecord> _state = [];
        private readonly Queue<(TimeSpan CommittedAt, CommandBatch Batch)> _log = new();
        private readonly Dictionary<long, TimeSpan> _promised = [];
        private readonly Dictionary<long, TimeSpan> _latest = [];
        private readonly List<(long Id, TimeSpan At)> _waiting = [];
        private Lessor _lessor = NewLessor();
        private TimeSpan _now;
        private long _lastId;

        public int Ended { get; private set; }

        public int Failovers { get; private set; }

        public int Resets { get; private set; }

        public void Step()
        {
            _now += TimeSpan.FromMilliseconds(_random.Next(1, 200));
            Commit();
            switch (_random.Next(400))
            {
                case < 12:
                    _log.Enqueue((_now + CommitTime, Granting(++_lastId, _random.Next(1, 120))));
                    break;
                case < 150 when _state.Count > 0:
                    Renew(_state.Keys.ElementAt(_random.Next(_state.Count)));
                    break;
                case 399:
                    FailOver();
                    break;
            }

            if (_lessor.TakeProposal(_now) is { } proposal)
            {
                if (_random.Next(8) == 0)
                {
                    _lessor.Settled(false, _now);
                }
                else
                {
                    _log.Enqueue((_now + CommitTime, proposal));
                }
            }

            foreach ((long id, TimeSpan latest) in _latest)
            {
                Assert.True(_now <= latest, $"seed {seed}: lease {id} should have ended by {latest}, it is {_now}");
            }
        }

        // The old leader still believes that it leads for a while, counts and proposes, but reaches no peer; of what it
        // proposed, the log keeps a part.
        private void FailOver()
        {
            Failovers++;
            int kept = _random.Next(_log.Count + 1);
            while (_log.Count > 0 && kept-- > 0)
            {
                Apply(_log.Dequeue().Batch, _lessor);
            }

            _log.Clear();
            _waiting.Clear();
            _now += _random.Next(2) * Failover;
            _lessor = NewLessor();
            _lessor.Promote([.. _state.Select(l => (l.Key, l.Value))], _now);
            foreach ((long id, LeaseRecord record) in _state)
            {
                // Late by what it had lost since the last checkpoint at most, and the failover.
                TimeSpan begun = TimeSpan.FromSeconds(record.Remaining) + Extension;
                TimeSpan explained = _latest[id] + CheckpointInterval + Failover + Extension + (2 * CommitTime);
                Assert.True(
                    _now + begun <= explained,
                    $"seed {seed}: lease {id} has {begun} again, and was to end by {_latest[id]}");
                _latest[id] = Max(_latest[id], _now + begun + Slack);
            }
        }

        private static TimeSpan Slack => Extension + (4 * CommitTime) + TimeSpan.FromSeconds(1);

        private void Renew(long id)
        {
            RenewalStatus status = _lessor.Renew(id, _now);
            if (status == RenewalStatus.Renewed)
            {
                Promise(id, _now);
            }
            else if (status == RenewalStatus.Waits)
            {
                _waiting.Add((id, _now));
            }

            if (status != RenewalStatus.NotFound)
            {
                _latest[id] = Max(_latest[id], _now + TimeSpan.FromSeconds(_state[id].TimeToLive) + Slack);
            }
        }

        private void Promise(long id, TimeSpan renewed) =>
            _promised[id] = Max(_promised.GetValueOrDefault(id), renewed + TimeSpan.FromSeconds(_state[id].TimeToLive));

        private void Commit()
        {
            while (_log.TryPeek(out (TimeSpan CommittedAt, CommandBatch Batch) entry) && entry.CommittedAt <= _now)
            {
                _log.Dequeue();
                Apply(entry.Batch, _lessor);
                if (entry.Batch.Commands[0].LeaseGrant is null)
                {
                    _lessor.Settled(true, _now);
                }
            }
        }

        private void Apply(CommandBatch batch, Lessor lessor)
        {
            foreach (Command command in batch.Commands)
            {
                if (command.LeaseGrant is { } grant)
                {
                    _state[grant.Id] = new LeaseRecord(grant.TimeToLive, 0);
                    _promised[grant.Id] = _now + TimeSpan.FromSeconds(grant.TimeToLive);
                    _latest[grant.Id] = _promised[grant.Id] + Slack;
                    lessor.Apply(new LeaseChange(LeaseChangeKind.Granted, grant.Id, _state[grant.Id]), _now);
                }
                else if (command.LeaseRevoke is { } revoke)
                {
                    Ended++;
                    Assert.True(
                        _now >= _promised[revoke.Id],
                        $"seed {seed}: lease {revoke.Id} ends at {_now}, "
                            + $"its holder has it until {_promised[revoke.Id]}");
                    _state.Remove(revoke.Id);
                    _latest.Remove(revoke.Id);
                    lessor.Apply(new LeaseChange(LeaseChangeKind.Revoked, revoke.Id, default), _now);
                }
                else
                {
                    Apply(command.LeaseCheckpoint, lessor);
                }
            }
        }

        private void Apply(LeaseCheckpointCommand checkpoints, Lessor lessor)
        {
            foreach (LeaseCheckpoint checkpoint in checkpoints.Leases.Where(c => _state.ContainsKey(c.Id)))
            {
                Resets += checkpoint.Remaining == 0 ? 1 : 0;
                LeaseRecord record = _state[checkpoint.Id];
                _state[checkpoint.Id] =
                    record with { Checkpointed = checkpoint.Remaining < record.TimeToLive ? checkpoint.Remaining : 0 };
                lessor.Apply(new LeaseChange(LeaseChangeKind.Checkpointed, checkpoint.Id, _state[checkpoint.Id]), _now);
                if (lessor.IsRenewed(checkpoint.Id))
                {
                    foreach ((long id, TimeSpan at) in _waiting.Where(w => w.Id == checkpoint.Id).ToArray())
                    {
                        Promise(id, at);
                    }

                    _waiting.RemoveAll(w => w.Id == checkpoint.Id);
                }
            }
        }

        private static CommandBatch Granting(long id, long timeToLive) => new()
        {
            Commands = { new Command { LeaseGrant = new LeaseGrantCommand { Id = id, TimeToLive = timeToLive } } },
        };

        private static Lessor NewLessor()
        {
            var lessor = new Lessor(new LessorOptions(CheckpointInterval, Extension));
            lessor.Promote([], TimeSpan.Zero);
            return lessor;
        }

        private static TimeSpan Max(TimeSpan a, TimeSpan b) => a > b ? a : b;
    }
}
