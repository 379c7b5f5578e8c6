using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Tests.Keyspace;
using HarmonyDB.Watches;
using Xunit;

namespace HarmonyDB.Tests.Watches;

/// <summary>
/// The guarantees of a watch on seeded histories, with readers of every speed, small buffers, compactions and restarts:
/// events are ordered, unique, none is missing, those of a revision come together, a watch can be resumed at any
/// revision, and a progress notice is never ahead of the events.
/// </summary>
[Trait("Speed", "Slow")]
public sealed class WatchGuaranteesTests
{
    [Theory]
    [InlineData(71, false)]
    [InlineData(72, false)]
    [InlineData(73, false)]
    [InlineData(74, false)]
    [InlineData(75, true)]
    [InlineData(76, true)]
    public void S3_AnyHistory_KeepsAllGuarantees(int seed, bool everybodyKeepsUp)
    {
        var random = new Random(seed);
        var generator = new CommandGenerator(seed);
        var limits = new WatchLimits
        {
            BufferNoticesMaximum = random.Next(1, 6),
            BufferBytesMaximum = random.Next(200, 5000),
            TotalBytesMaximum = random.Next(500, 20_000),
            RoundBytesMaximum = random.Next(200, 3000),
            CatchUpBytesMaximum = random.Next(200, 3000),
            CatchUpEventsMaximum = random.Next(1, 50),
        };
        if (everybodyKeepsUp)
        {
            // A watcher that has joined receives everything: no compaction may then drop any of its events.
            limits = limits with
            {
                BufferNoticesMaximum = int.MaxValue,
                BufferBytesMaximum = long.MaxValue,
                TotalBytesMaximum = long.MaxValue,
                RoundBytesMaximum = long.MaxValue,
            };
        }

        using var fixture = new WatchFixture(limits, seed);
        var history = new List<string>();
        var observers =
            Enumerable.Range(0, 12).Select(i => new Observer(fixture, random, i, everybodyKeepsUp)).ToList();
        long compacted = 0;
        for (var step = 0; step < 2000; step++)
        {
            var before = fixture.Keyspace.StateMachine.Revision;
            fixture.Apply(generator.Batch());
            history.AddRange(EventsSince(fixture, before + 1));
            if (random.Next(3) > 0)
            {
                fixture.Publish();
            }

            if (random.Next(100) == 0 && compacted < fixture.Keyspace.StateMachine.Revision)
            {
                // As in a real cluster: compact up to an earlier revision; a slower watcher must be notified.
                compacted = random.NextInt64(compacted, fixture.Keyspace.StateMachine.Revision) + 1;
                fixture.Apply(new CommandBatch
                {
                    Commands = { new Command { Compact = new CompactCommand { Revision = compacted } } },
                });
            }

            if (random.Next(300) == 0)
            {
                fixture.Restart();
                observers.ForEach(o => o.Resume());
            }

            observers.ForEach(o => o.Step(compacted));
        }

        fixture.Publish();
        observers.ForEach(o => o.Finish(compacted, history, $"seed {seed}"));
        Assert.True(observers.Sum(o => o.Count) > 2000, $"seed {seed}: too few events to say anything");
        Assert.Contains(observers, o => o.Resumed > 0);
        Assert.True(observers.Sum(o => o.Losses) < observers.Count * 40);
    }

    private static List<string> EventsSince(WatchFixture fixture, long revision)
    {
        using var snapshot = fixture.Keyspace.Store.BeginRead();
        var cursor = KeyspaceReader.ReadEvents(snapshot, revision);
        var events = new List<string>();
        try
        {
            while (cursor.Next())
            {
                events.Add(WatchHubTests.Describe(WatchEvents.Copy(ref cursor, withPrevious: true)));
            }
        }
        finally
        {
            cursor.Dispose();
        }

        return events;
    }

    /// <summary>Watches everything, reads now and then, and checks what it receives as it arrives.</summary>
    private sealed class Observer
    {
        private readonly WatchFixture _fixture;
        private readonly Random _random;
        private readonly int _laziness;
        private readonly bool _keepsUp;
        private readonly WatchProgress _progress = new();
        private readonly List<(long Revision, string Text)> _events = [];
        private readonly List<(long From, long To)> _gaps = [];
        private WatchReader _reader;
        private long _joinedAt;
        private long _next = 2;
        private long _told;
        private bool _isInside;

        public Observer(WatchFixture fixture, Random random, int laziness, bool keepsUp)
        {
            _fixture = fixture;
            _random = random;
            _laziness = (laziness * laziness) + 1;
            _keepsUp = keepsUp;
            _reader = Start();
        }

        public int Count => _events.Count;

        public int Resumed { get; private set; }

        public int Losses => _gaps.Count;

        /// <summary>Resumes after the last whole revision, as a client does whose connection broke.</summary>
        public void Resume()
        {
            Resumed++;
            _events.RemoveAll(e => e.Revision >= _next);
            _told = _next - 1;
            _isInside = false;
            _reader = Start();
        }

        public void Step(long compacted)
        {
            if (_random.Next(_laziness) > 0)
            {
                return;
            }

            if (_random.Next(20) == 0)
            {
                _progress.Request();
            }

            for (var i = _random.Next(1, 8); i > 0 && TryTake(compacted); i--)
            {
            }
        }

        public void Finish(long compacted, List<string> history, string context)
        {
            while (TryTake(compacted))
            {
            }

            var wanted = history.Where(e => !_gaps.Exists(g => Revision(e) >= g.From && Revision(e) < g.To)).ToList();
            Assert.True(
                wanted.SequenceEqual(_events.Select(e => e.Text)),
                $"{context}: {_events.Count} events instead of {wanted.Count}");
        }

        private static long Revision(string text) =>
            long.Parse(text.AsSpan(0, text.IndexOf(' ')), System.Globalization.CultureInfo.InvariantCulture);

        private WatchReader Start()
        {
            var reader = _fixture.Watch(new WatchRequest(new byte[] { 0 }, new byte[] { 0 })
            {
                StartRevision = _next,
                PreviousKeyValues = true,
                Progress = _progress,
            });

            // It joins with the first move.
            reader.TryRead();
            _joinedAt = _fixture.Hub.Revision;
            return reader;
        }

        private bool TryTake(long compacted)
        {
            WatchResponse? response;
            try
            {
                response = _reader.TryRead();
            }
            catch (CompactedRevisionException lost)
            {
                // Reported at once and correctly; never a silent gap.
                Assert.Equal(compacted, lost.OldestRevision);
                Assert.True(_next < compacted);
                Assert.True(
                    !_keepsUp || _next <= _joinedAt, $"lost {_next}, though told of everything after {_joinedAt}");
                _events.RemoveAll(e => e.Revision >= _next);
                _gaps.Add((_next, compacted));
                _next = compacted;
                _told = _next - 1;
                _isInside = false;
                _reader = Start();
                return true;
            }

            if (response is null)
            {
                return false;
            }

            foreach (var e in response.Events)
            {
                Assert.True(_isInside ? e.Revision >= _told : e.Revision > _told, $"{e.Revision} after {_told}");
                _told = e.Revision;
                _isInside = true;
                _events.Add((e.Revision, WatchHubTests.Describe(e)));
            }

            // Those of one revision come together, so the next response has another, unless this was a fragment.
            _isInside = response.IsFragment;
            if (response.Events.Count > 0 && !response.IsFragment)
            {
                _next = response.Events[^1].Revision + 1;
            }
            else if (response.IsProgress)
            {
                Assert.True(response.Header.Revision >= _told);
                _told = response.Header.Revision;
                _next = Math.Max(_next, _told + 1);
            }

            return true;
        }
    }
}
