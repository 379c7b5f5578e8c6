using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Storage.Tree;
using Xunit;

namespace HarmonyDB.Tests.Streams;

/// <summary>Random operations on two journals, compared with lists in memory.</summary>
public sealed partial class StreamModelTests
{
    private static readonly string[] Names = ["a", "ab", "b", "ü"];
    private static readonly string[] Tags = ["red", "green", "a"];

    [Theory]
    [InlineData(1, int.MaxValue, 20_000)]
    [InlineData(2, 0, 20_000)]
    [InlineData(3, 0, 100)]
    [InlineData(4, 0, 100)]
    [InlineData(5, 150, 100)]
    [InlineData(6, 150, 2_000)]
    [InlineData(7, 0, 100)]
    [InlineData(8, 0, 20_000)]
    [InlineData(9, 150, 2_000)]
    public async Task RandomOperations_MatchTheModel_AndLeaveNothingAfterAPurge(
        int seed, int upgradesAtStep, int largestEvent)
    {
        var random = new Random(seed);
        using var fixture = new StreamFixture();
        using var replica = new StreamFixture();
        Model[] journals =
            [new(fixture.Journal(), random, largestEvent), new(fixture.Journal("other"), random, largestEvent)];

        // A node ignores the failures of its prefetch, so only this would show one. It must change no result either.
        var prefetch = new EntryPrefetch();
        fixture.BeforeWrite = command =>
        {
            using ReadTransaction snapshot = fixture.Keyspace.Store.BeginRead();
            prefetch.Request(snapshot, fixture.Keyspace.StateMachine.DeferredIndex, [new() { Stream = command }]);
        };
        for (int step = 0; step < 500; step++)
        {
            if (step == upgradesAtStep)
            {
                CatchUp();

                // Version 4 applies the same commands as version 9, and splits no value.
                bool comparesVersions = seed is 2 or 4 or 6;
                fixture.Keyspace.RaiseClusterVersion(comparesVersions ? ClusterVersion.V9 : ClusterVersion.Newest);
                fixture.Keyspace.Repack();
                replica.Keyspace.RaiseClusterVersion(comparesVersions ? ClusterVersion.V4 : ClusterVersion.Newest);
                Array.ForEach(journals, journal => journal.Repairs = seed > 6);
            }

            await journals[random.Next(2)].ChangeAsync();
            await journals[random.Next(2)].CompareAsync();
            if (random.Next(20) == 0)
            {
                CatchUp();
            }
        }

        fixture.AssertHashIsOfContent();
        CatchUp();

        await Task.WhenAll(from journal in journals from name in Names select journal.Streams.PurgeAsync(name));
        fixture.Sweep();
        fixture.AssertHashIsOfContent();
        Assert.Equal(seed > 6 ? [StreamTree.Journals, StreamTree.Repairs] : [StreamTree.Journals], fixture.UsedTrees());
        Assert.Equal(
            new JournalStatistics(journals[0].Position, 0, 0, 0, 0, 0, 0), await journals[0].Streams.StatisticsAsync());
        Assert.Equal(KeyspaceLayout.FirstRevision, fixture.Keyspace.StateMachine.Revision);

        // Another member groups the entries differently, and restarts after each group.
        void CatchUp()
        {
            replica.Keyspace.Apply(fixture.Log);
            replica.Keyspace.Reopen();
            fixture.Log.Clear();
            Assert.Equal(fixture.Keyspace.StateMachine.StateHash.Value, replica.Keyspace.StateMachine.StateHash.Value);
        }
    }

    private sealed partial class Model(IEventStreams streams, Random random, int largestEvent)
    {
        private readonly List<StoredEvent> _events = [];
        private readonly List<StreamInfo> _streams = [];
        private readonly List<(string Stream, StreamSnapshot Snapshot)> _snapshots = [];

        public IEventStreams Streams => streams;

        public long Position { get; private set; }

        public async Task ChangeAsync()
        {
            string name = Names[random.Next(Names.Length)];
            StreamInfo stream = Find(name);
            if (Repairs && _events is not [] && random.Next(3) == 0)
            {
                await RepairAsync();
                return;
            }

            switch (random.Next(30))
            {
                case 0:
                    await streams.PurgeAsync(name);
                    _streams.Remove(stream);
                    _events.RemoveAll(e => e.Stream == name);
                    _snapshots.RemoveAll(s => s.Stream == name);
                    break;
                case < 3:
                    long through = random.Next(8) == 0
                        ? long.MaxValue
                        : random.NextInt64(stream.HighestSequenceNumber + 1);
                    await streams.DeleteAsync(name, through);
                    _events.RemoveAll(e => e.Stream == name && e.SequenceNumber <= through);
                    through = Math.Clamp(through, stream.DeletedThrough, stream.HighestSequenceNumber);
                    Set(stream with { DeletedThrough = through }, creates: false);
                    break;
                case < 8:
                    var snapshot = new StreamSnapshot(random.Next(8), random.Next(-4, 4), Data(30_000));
                    await streams.SaveSnapshotAsync(name, snapshot);
                    _snapshots.RemoveAll(s => s.Stream == name && s.Snapshot.SequenceNumber == snapshot.SequenceNumber);
                    _snapshots.Add((name, snapshot));
                    Set(stream, creates: true);
                    break;
                case < 10:
                    SnapshotCriteria criteria = Criteria();
                    await streams.DeleteSnapshotsAsync(name, criteria);
                    _snapshots.RemoveAll(s => s.Stream == name && Matches(s.Snapshot, criteria));
                    break;
                case < 14:
                    await ImportAsync();
                    break;
                default:
                    await AppendAsync(stream);
                    break;
            }
        }

        public async Task CompareAsync()
        {
            string name = Names[random.Next(Names.Length)];
            Assert.Equal(Find(name), await streams.GetAsync(name));
            Assert.Equal(_streams, await streams.ListAsync().ToListAsync());

            int kind = random.Next(3);
            long end = kind == 0 ? Find(name).HighestSequenceNumber : Position;
            var query = new EventQuery
            {
                Stream = kind == 0 ? name : null,
                Tag = kind == 1 ? Tags[random.Next(Tags.Length)] : null,
                After = random.Next(2) * random.NextInt64(-2, end + 2),
                Through = random.Next(2) == 0 ? long.MaxValue : random.NextInt64(-2, end + 2),
                Last = random.Next(3) == 0 ? random.Next(20) : null,
                Limit = random.Next(3) == 0 ? random.Next(50) : int.MaxValue,
                IncludeSkipped = Repairs && random.Next(2) == 0,
            };
            IEnumerable<StoredEvent> expected = _events
                .Where(e => !e.IsSkipped || query.IncludeSkipped)
                .Where(e => (query.Stream ?? e.Stream) == e.Stream && (query.Tag is null || e.Tags.Contains(query.Tag)))
                .Where(e =>
                    (kind == 0 ? e.SequenceNumber : e.Position) is var n && n > query.After && n <= query.Through)
                .TakeLast((int)(query.Last ?? int.MaxValue))
                .Take((int)query.Limit);
            Assert.Equal(
                expected.Select(Text),
                await streams.ReadAsync(query).SelectMany(page => page).Select(Text).ToListAsync());

            SnapshotCriteria criteria = Criteria();
            StreamSnapshot[] matching =
            [
                .. _snapshots.Where(s => s.Stream == name && Matches(s.Snapshot, criteria))
                    .Select(s => s.Snapshot).OrderByDescending(s => s.SequenceNumber),
            ];
            Assert.Equal(
                matching.Select(s => new SnapshotInfo(s.SequenceNumber, s.Timestamp, s.Data.Length)),
                await streams.ListSnapshotsAsync(name, criteria).ToListAsync());
            Assert.Equal(
                matching.FirstOrDefault()?.Data.ToArray(),
                (await streams.LoadSnapshotAsync(name, criteria))?.Data.ToArray());
        }

        private static bool Matches(StreamSnapshot snapshot, SnapshotCriteria criteria) =>
            snapshot.SequenceNumber >= criteria.MinSequenceNumber
                && snapshot.SequenceNumber <= criteria.MaxSequenceNumber
            && snapshot.Timestamp >= criteria.MinTimestamp && snapshot.Timestamp <= criteria.MaxTimestamp;

        private static string Text(StoredEvent e) =>
            $"{e.Stream}@{e.Position} #{e.SequenceNumber} {e.Timestamp} [{string.Join(',', e.Tags)}] "
            + $"{System.IO.Hashing.XxHash3.HashToUInt64(e.Data.Span)} {e.IsSkipped}";

        private async Task AppendAsync(StreamInfo stream)
        {
            long first = Math.Max(1, stream.HighestSequenceNumber + random.Next(10) switch { 0 => 0, 1 => 3, _ => 1 });
            long next = first;
            StreamEvent[] events =
            [
                .. Enumerable.Range(0, random.Next(12)).Select(_ => new StreamEvent(next += random.Next(1, 3), Event())
                {
                    Timestamp = random.NextInt64(long.MinValue, long.MaxValue),
                    Tags = random.GetItems(Tags, random.Next(3)),
                }),
            ];
            var request = new AppendRequest(stream.Name, events)
            {
                FirstSequenceNumber = first,
                LastSequenceNumber = next,
            };

            AppendResult result = await streams.AppendAsync(request);

            Assert.Equal(first > stream.HighestSequenceNumber, result.Succeeded);
            if (result.Succeeded)
            {
                _events.AddRange(events.Select(e =>
                    new StoredEvent(stream.Name, ++Position, e.SequenceNumber, e.Timestamp, [.. e.Tags], e.Data)));
                Set(stream with { HighestSequenceNumber = next }, creates: true);
            }

            Assert.Equal(
                (Find(stream.Name).HighestSequenceNumber, Position), (result.HighestSequenceNumber, result.Position));
        }

        private async Task ImportAsync()
        {
            long expected = Position + (random.Next(8) == 0 ? 1 : 0);
            (long position, bool isValid) = (expected, expected == Position);
            List<StoredEvent> events = [];
            foreach (string name in random.GetItems(Names, random.Next(8)))
            {
                long highest = events.FindLast(e => e.Stream == name)?.SequenceNumber
                    ?? Find(name).HighestSequenceNumber;
                long sequence = Math.Max(1, highest + (random.Next(20) == 0 ? 0 : random.Next(1, 3)));
                isValid &= sequence > highest;
                events.Add(new(
                    name, position += random.Next(1, 4), sequence, position, random.GetItems(Tags, 1), Event())
                {
                    IsSkipped = Repairs && random.Next(4) == 0,
                });
            }

            position += random.Next(2);
            EventImportResult result = await streams.ImportAsync(new(expected, events) { LastPosition = position });

            Assert.Equal(new EventImportResult(isValid, isValid ? position : Position), result);
            if (isValid)
            {
                Position = position;
                _events.AddRange(events);
                events.ForEach(
                    e => Set(Find(e.Stream) with { HighestSequenceNumber = e.SequenceNumber }, creates: true));
            }
        }

        private StreamInfo Find(string name) => _streams.Find(s => s.Name == name) ?? new StreamInfo(name, 0, 0);

        private void Set(StreamInfo stream, bool creates)
        {
            if (_streams.FindIndex(s => s.Name == stream.Name) is >= 0 and var index)
            {
                _streams[index] = stream;
            }
            else if (creates)
            {
                _streams.Add(stream);
            }
        }

        private byte[] Event() => Data(largestEvent);

        private byte[] Data(int largest)
        {
            byte[] data = new byte[random.Next(random.Next(4) == 0 ? largest : 50)];
            random.NextBytes(data);
            return data;
        }

        private SnapshotCriteria Criteria() => random.Next(3) == 0 ? new() : new()
        {
            MinSequenceNumber = random.Next(-1, 5),
            MaxSequenceNumber = random.Next(-1, 9),
            MinTimestamp = random.Next(-5, 1),
            MaxTimestamp = random.Next(-1, 5),
        };
    }
}
