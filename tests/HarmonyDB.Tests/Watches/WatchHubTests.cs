using System.Text;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Keyspace;
using HarmonyDB.Messages;
using HarmonyDB.Watches;
using Xunit;

namespace HarmonyDB.Tests.Watches;

public sealed class WatchHubTests
{
    [Fact]
    public void Watch_FromNow_TellsWhatComesAndNothingBefore()
    {
        using var fixture = new WatchFixture();
        fixture.Keyspace.Put("a", "1");
        var reader = fixture.Watch(new WatchRequest(Bytes("a")));
        var created = Assert.Single(reader.ReadAll());
        Assert.True(created.IsCreated);
        Assert.Equal(2, created.Header.Revision);

        fixture.Keyspace.Put("a", "2");
        fixture.Keyspace.Put("b", "2");
        fixture.Keyspace.Delete(Bytes("a"));
        fixture.Publish();
        Assert.Equal(["3 PUT a=2", "5 DELETE a"], Events(reader.ReadAll()));
    }

    [Fact]
    public void Watch_FromAPastRevision_BeginsWithHistory()
    {
        using var fixture = new WatchFixture();
        fixture.Keyspace.Put("a", "1");
        fixture.Keyspace.Put("a", "2");
        fixture.Keyspace.Put("a", "3");
        var reader = fixture.Watch(new WatchRequest(Bytes("a")) { StartRevision = 3, PreviousKeyValues = true });
        Assert.Equal(["3 PUT a=2 was 1", "4 PUT a=3 was 2"], Events(reader.ReadAll()));
        fixture.Keyspace.Delete(Bytes("a"));
        fixture.Publish();
        Assert.Equal(["5 DELETE a was 3"], Events(reader.ReadAll()));
        Assert.Equal(5, Events(fixture.Watch(new WatchRequest(Bytes("a")) { StartRevision = 1 }).ReadAll()).Count + 1);
    }

    [Fact]
    public void Watch_FromAFutureRevision_WaitsForIt()
    {
        using var fixture = new WatchFixture();
        var reader = fixture.Watch(new WatchRequest(Bytes("a")) { StartRevision = 4 });
        Assert.True(Assert.Single(reader.ReadAll()).IsCreated);
        for (var i = 1; i <= 4; i++)
        {
            fixture.Keyspace.Put("a", $"{i}");
            fixture.Publish();
        }

        Assert.Equal(["4 PUT a=3", "5 PUT a=4"], Events(reader.ReadAll()));
    }

    [Fact]
    public void S3_Watch_FromACompactedRevision_EndsWithTheOldest()
    {
        using var fixture = new WatchFixture();
        for (var i = 0; i < 9; i++)
        {
            fixture.Keyspace.Put("a", $"{i}");
        }

        fixture.Keyspace.Compact(6);
        Assert.Equal(6, Assert.Throws<CompactedRevisionException>(() =>
            fixture.Watch(new WatchRequest(Bytes("a")) { StartRevision = 5 }).ReadAll()).OldestRevision);
        Assert.Equal(5, Events(fixture.Watch(new WatchRequest(Bytes("a")) { StartRevision = 6 }).ReadAll()).Count);
    }

    [Fact]
    public void Watch_FromRevision1_EndsOnlyAfterACompactionAt2()
    {
        using var fixture = new WatchFixture();
        var fromFirst = new WatchRequest(Bytes("a")) { StartRevision = 1 };
        fixture.Keyspace.Put("a", "1");
        fixture.Keyspace.Compact(1);
        Assert.Equal(["2 PUT a=1"], Events(fixture.Watch(fromFirst).ReadAll()));

        fixture.Keyspace.Compact(2);
        Assert.Equal(
            2, Assert.Throws<CompactedRevisionException>(() => fixture.Watch(fromFirst).ReadAll()).OldestRevision);
    }

    [Fact]
    public void S3_CompactionOfWhatWasJustWritten_TakesNothingFromAWatcherThatKeepsUp()
    {
        using var fixture = new WatchFixture();
        var reader = fixture.Watch(new WatchRequest(Bytes("a")) { PreviousKeyValues = true });
        reader.ReadAll();

        // In one go, before the hub has seen any of it; then once more.
        fixture.Apply(Put("a", "1"), Put("a", "2"), Put("a", "3"), Compact(4), Put("a", "4"));
        fixture.Apply(Put("a", "5"), Put("a", "6"), Compact(7));
        fixture.Publish();
        Assert.Equal(
            [
                "2 PUT a=1", "3 PUT a=2 was 1", "4 PUT a=3 was 2", "5 PUT a=4 was 3", "6 PUT a=5 was 4",
                "7 PUT a=6 was 5",
            ],
            Events(reader.ReadAll()));
        Assert.Equal(7, Assert.Throws<CompactedRevisionException>(() =>
            fixture.Watch(new WatchRequest(Bytes("a")) { StartRevision = 6 }).ReadAll()).OldestRevision);
    }

    [Fact]
    public void S3_MoreCompactionsThanTheHubHasTimeFor_EndAWatchInsteadOfLeavingEventsOut()
    {
        using var fixture = new WatchFixture();
        var reader = fixture.Watch(new WatchRequest(Bytes("a")));
        reader.ReadAll();
        var compacted = UnreadHistory.SnapshotsMaximum + 3;
        for (var revision = 2; revision <= compacted; revision++)
        {
            fixture.Apply(Put("a", ""), Compact(revision));
        }

        Assert.Equal(UnreadHistory.SnapshotsMaximum, fixture.Keyspace.Store.Statistics.Readers.Count);
        fixture.Publish();
        Assert.Equal(compacted, Assert.Throws<CompactedRevisionException>(() => reader.ReadAll()).OldestRevision);
    }

    [Fact]
    public void Watch_WithFilters_LeavesOutWhatItSays()
    {
        using var fixture = new WatchFixture();
        var puts = fixture.Watch(new WatchRequest(Bytes("a")) { WithoutDeletes = true });
        var deletes = fixture.Watch(new WatchRequest(Bytes("a")) { WithoutPuts = true });
        puts.ReadAll();
        deletes.ReadAll();
        fixture.Keyspace.Put("a", "1");
        fixture.Keyspace.Delete(Bytes("a"));
        fixture.Publish();
        Assert.Equal(["2 PUT a=1"], Events(puts.ReadAll()));
        Assert.Equal(["3 DELETE a"], Events(deletes.ReadAll()));
        Assert.Equal(
            ["2 PUT a=1"],
            Events(fixture.Watch(new WatchRequest(Bytes("a")) { StartRevision = 2, WithoutDeletes = true }).ReadAll()));
    }

    [Fact]
    public void S2_WatcherThatIsNotRead_TakesBoundedMemoryAndLosesNothing()
    {
        var limits = new WatchLimits { BufferNoticesMaximum = 3 };
        using var fixture = new WatchFixture(limits);
        var slow = fixture.Watch(new WatchRequest(Bytes("a")));
        var fast = fixture.Watch(new WatchRequest(Bytes("a")));
        slow.ReadAll();
        fast.ReadAll();
        var seen = new List<string>();
        for (var i = 0; i < 200; i++)
        {
            fixture.Keyspace.Put("a", $"{i}");
            fixture.Publish();
            seen.AddRange(Events(fast.ReadAll()));
        }

        Assert.Equal(200, seen.Count);
        Assert.InRange(fixture.Watches.Budget.UsedBytes, 1, 1000);
        Assert.Equal(seen, Events(slow.ReadAll()));
        Assert.Equal(0, fixture.Watches.Budget.UsedBytes);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void S2_AThousandWatchersThatAreNotRead_StayWithinTheBudget()
    {
        var limits = new WatchLimits { TotalBytesMaximum = 64 << 10 };
        using var fixture = new WatchFixture(limits);
        var readers = Enumerable.Range(0, 1000)
            .Select(_ => fixture.Watch(new WatchRequest(Bytes("a"), new byte[] { 0 })))
            .ToList();
        readers.ForEach(r => r.ReadAll());
        for (var i = 0; i < 20; i++)
        {
            fixture.Keyspace.Put($"key{i}", new string('x', 1000));
            fixture.Publish();
            Assert.InRange(fixture.Watches.Budget.UsedBytes, 0, limits.TotalBytesMaximum);
        }

        Assert.All(readers, r => Assert.Equal(20, Events(r.ReadAll()).Count));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void S2_ManyWatchersThatCatchUpAndAreNotRead_HaveAnEventEachBeyondTheBudget()
    {
        var limits = new WatchLimits { TotalBytesMaximum = 64 << 10 };
        using var fixture = new WatchFixture(limits);
        for (var i = 0; i < 100; i++)
        {
            fixture.Keyspace.Put("a", new string('x', 100));
        }

        var readers = Enumerable.Range(0, 200)
            .Select(_ => fixture.Watch(new WatchRequest(Bytes("a")) { StartRevision = 2 }))
            .ToList();
        Assert.All(readers, r => Assert.True(r.TryRead()!.IsCreated));
        var first = readers.ConvertAll(r => r.TryRead()!);
        var ofOneEvent = WatchEvents.BytesOf(first[0].Events[0]);
        Assert.InRange(
            first.Sum(r => r.Events.Sum(WatchEvents.BytesOf)),
            0,
            (limits.TotalBytesMaximum / 4) + (readers.Count * ofOneEvent));

        Assert.All(readers.Zip(first), r => Assert.Equal(100, r.Second.Events.Count + Events(r.First.ReadAll()).Count));
        Assert.Equal(0, fixture.Watches.PartsBudget.UsedBytes);
    }

    [Fact]
    public void S2_ManyWatchersThatCatchUpAndAreNotRead_HaveASmallRevisionEachAtMost()
    {
        var limits = new WatchLimits { TotalBytesMaximum = 64 << 10 };
        using var fixture = new WatchFixture(limits);
        for (var i = 0; i < 200; i++)
        {
            fixture.Keyspace.Put($"k{i:000}", "");
        }

        fixture.Keyspace.Delete(Bytes("k"), Bytes("l"));
        fixture.Publish();
        var readers = Enumerable.Range(0, 200)
            .Select(_ => fixture.Watch(new WatchRequest(Bytes("k"), Bytes("l")) { StartRevision = 202 }))
            .ToList();
        Assert.All(readers, r => Assert.True(r.TryRead()!.IsCreated));
        Assert.InRange(
            readers.Sum(r => r.TryRead()!.Events.Sum(WatchEvents.BytesOf)),
            1,
            (limits.TotalBytesMaximum / 4) + (readers.Count * (4 << 10)));
    }

    [Fact]
    public void S2_NoRoomForParts_OnlyALargeRevisionIsDivided()
    {
        using var fixture = new WatchFixture(new WatchLimits { TotalBytesMaximum = 1, CatchUpBytesMaximum = 1000 });
        for (var i = 0; i < 20; i++)
        {
            fixture.Keyspace.Put($"k{i:00}", "");
        }

        fixture.Keyspace.Delete(Bytes("k00"), Bytes("k02"));
        fixture.Keyspace.Delete(Bytes("k"), Bytes("l"));
        fixture.Publish();
        var deletes = fixture.Watch(new WatchRequest(Bytes("k"), Bytes("l")) { StartRevision = 22 })
            .ReadAll()
            .Where(r => !r.IsCreated);
        Assert.Equal(
            [(2, false), .. Enumerable.Repeat((1, true), 17), (1, false)],
            deletes.Select(r => (r.Events.Count, r.IsFragment)));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void S2_OneRevisionOfManyEventsForManyWatchers_IsNotGatheredForEach()
    {
        var limits = new WatchLimits { TotalBytesMaximum = 64 << 10 };
        using var fixture = new WatchFixture(limits);
        var put = new CommandBatch();
        put.Commands.AddRange(Enumerable.Range(0, 1000).SelectMany(i => Put($"key{i}", "").Commands));
        fixture.Apply(put);
        fixture.Publish();
        var readers =
            Enumerable.Range(0, 100).Select(_ => fixture.Watch(new WatchRequest(Bytes("key"), Bytes("kez")))).ToList();
        readers.ForEach(r => r.ReadAll());

        // A hub that is notified only here, so that nothing is allocated for readers.
        var hub = new WatchHub(limits);
        using (var before = fixture.Keyspace.Store.BeginRead())
        {
            hub.Publish(before);
        }

        for (var i = 0; i < 1000; i++)
        {
            hub.Join(new Watcher(
                new WatchTarget(new WatchRequest(Bytes("key"), Bytes("kez"))), progressNotify: false,
                new WatchBudget(limits.TotalBytesMaximum), limits));
        }

        fixture.Keyspace.Delete(Bytes("key"), Bytes("kez"));
        using (var after = fixture.Keyspace.Store.BeginRead())
        {
            var allocatedBytes = GC.GetAllocatedBytesForCurrentThread();
            hub.Publish(after);
            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - allocatedBytes, 0, 4 << 20);
        }

        fixture.Publish();
        Assert.All(readers, r =>
            Assert.Equal(
                Enumerable.Range(0, 1000).Select(i => $"1002 DELETE key{i}").Order(), Events(r.ReadAll()).Order()));
    }

    [Fact]
    public void S2_WatchersThatAreNotRead_LeaveRoomForOneThatIs()
    {
        using var fixture = new WatchFixture(new WatchLimits { TotalBytesMaximum = 10_000 });
        var progress = new WatchProgress();
        var unread = Enumerable.Range(0, 40)
            .Select(_ => fixture.Watch(new WatchRequest(Bytes("a"), Bytes("b")) { Progress = progress }))
            .ToList();
        unread.ForEach(r => r.ReadAll());
        for (var i = 0; i < 2; i++)
        {
            // The first is taken by a reader that waits for it already, and the second stays.
            fixture.Keyspace.Put("a", new string('x', 300));
            fixture.Publish();
        }

        progress.Request();
        Assert.InRange(fixture.Watches.Budget.UsedBytes, 9000, 10_000);

        var reader = fixture.Watch(new WatchRequest(Bytes("b")));
        reader.ReadAll();
        var before = fixture.HistoryReads;
        for (var i = 0; i < 50; i++)
        {
            fixture.Keyspace.Put("b", new string('x', 1000));
            fixture.Publish();
            Assert.Single(Events(reader.ReadAll()));
            Assert.InRange(fixture.Watches.Budget.UsedBytes, 0, 10_000);
        }

        Assert.Equal(before, fixture.HistoryReads);
        Assert.All(unread, r =>
        {
            var told = r.ReadAll();
            Assert.Equal(2, Events(told).Count);
            Assert.True(told[^1].IsProgress);
        });
    }

    [Fact]
    public async Task S2_NoReaderOfTheStoreIsFree_TheHistoryIsReadOnceThereIsOne()
    {
        using var fixture = new WatchFixture();
        fixture.Keyspace.Put("a", "1");
        fixture.BusyReads = 2;
        await using var watch = fixture.Watches.WatchAsync(new WatchRequest(Bytes("a")) { StartRevision = 2 }, default)
            .GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync() && watch.Current.IsCreated);
        Assert.True(await watch.MoveNextAsync());
        Assert.Equal(["2 PUT a=1"], Events([watch.Current]));
        Assert.Equal(0, fixture.BusyReads);
    }

    [Fact]
    public void RevisionOfManyChanges_ComesInFragmentsOrWhole()
    {
        var limits = new WatchLimits { RoundBytesMaximum = 2000, CatchUpBytesMaximum = 1000 };
        using var fixture = new WatchFixture(limits);
        for (var i = 0; i < 100; i++)
        {
            fixture.Keyspace.Put($"k{i:00}", "v");
        }

        var reader = fixture.Watch(new WatchRequest(Bytes("k"), Bytes("l")));
        reader.ReadAll();
        fixture.Keyspace.Delete(Bytes("k"), Bytes("l"));
        fixture.Keyspace.Put("k", "after");
        fixture.Publish();
        var responses = reader.ReadAll();
        Assert.Equal(101, Events(responses).Count);
        Assert.True(responses.Count > 5);
        Assert.All(responses, r => Assert.InRange(r.Events.Count, 1, 10));
        var ofDelete = responses.Where(r => r.Events.Any(e => e.Revision == 102)).ToList();
        Assert.All(ofDelete.SkipLast(1), r => Assert.True(r.IsFragment));
        Assert.False(ofDelete[^1].IsFragment);
        Assert.Equal(100, ofDelete.Sum(r => r.Events.Count(e => e.Revision == 102)));
    }

    [Fact]
    public void Progress_OnRequest_ComesAfterTheEventsBeforeIt()
    {
        using var fixture = new WatchFixture(new WatchLimits { BufferNoticesMaximum = 1 });
        var progress = new WatchProgress();
        var reader = fixture.Watch(new WatchRequest(Bytes("a")) { Progress = progress });
        reader.ReadAll();
        for (var i = 0; i < 5; i++)
        {
            fixture.Keyspace.Put("a", $"{i}");
            fixture.Publish();
        }

        fixture.Keyspace.Put("b", "");
        progress.Request();
        var responses = reader.ReadAll();
        Assert.Equal(5, Events(responses).Count);
        Assert.True(responses[^1].IsProgress);
        Assert.Equal(7, responses[^1].Header.Revision);
    }

    [Fact]
    public void Progress_OfAWatchFromAFutureRevision_IsNeverBeforeItsBeginning()
    {
        using var fixture = new WatchFixture();
        var progress = new WatchProgress();
        var reader = fixture.Watch(
            new WatchRequest(Bytes("a")) { StartRevision = 4, ProgressNotify = true, Progress = progress });
        Assert.True(Assert.Single(reader.ReadAll()).IsCreated);
        progress.Request();
        fixture.Keyspace.Put("a", "");
        fixture.Publish();
        fixture.Hub.NotifyProgress();
        Assert.Empty(reader.ReadAll());

        // A client that resumes after this revision is at the start of the watch.
        fixture.Keyspace.Put("a", "");
        fixture.Publish();
        Assert.Equal(
            (true, 3L),
            Assert.Single(reader.ReadAll()) is var answer ? (answer.IsProgress, answer.Header.Revision) : default);
        fixture.Keyspace.Put("a", "");
        fixture.Publish();
        Assert.Equal(["4 PUT a="], Events(reader.ReadAll()));
    }

    [Fact]
    public void Progress_ByTheClock_OnlyForThoseWhoAskAndHaveHeardNothing()
    {
        using var fixture = new WatchFixture();
        var asks = fixture.Watch(new WatchRequest(Bytes("a")) { ProgressNotify = true });
        var other = fixture.Watch(new WatchRequest(Bytes("a")));
        asks.ReadAll();
        other.ReadAll();
        fixture.Keyspace.Put("b", "");
        fixture.Publish();
        fixture.Hub.NotifyProgress();
        Assert.Equal(2, Assert.Single(asks.ReadAll()).Header.Revision);
        fixture.Keyspace.Put("a", "");
        fixture.Publish();
        fixture.Hub.NotifyProgress();
        Assert.False(Assert.Single(asks.ReadAll()).IsProgress);
        Assert.False(Assert.Single(other.ReadAll()).IsProgress);
        fixture.Hub.NotifyProgress();
        Assert.True(Assert.Single(asks.ReadAll()).IsProgress);
    }

    [Fact]
    public async Task Progress_AskedForWhileNobodyReads_IsOneNoticeBetweenOthers()
    {
        var watcher = new Watcher(
            new WatchTarget(new WatchRequest(Bytes("a"))), progressNotify: false, new WatchBudget(1000),
            new WatchLimits());
        watcher.Tell(WatchNoticeKind.Joined, 1);
        for (var revision = 1; revision <= 1000; revision++)
        {
            watcher.Tell(WatchNoticeKind.Progress, revision);
        }

        Assert.True(watcher.TryPush([], 10, 1001));
        watcher.Tell(WatchNoticeKind.Progress, 1001);
        watcher.Tell(WatchNoticeKind.Progress, 1002);
        var told = new List<(WatchNoticeKind, long)>();
        for (var next = watcher.ReadAsync(default); next.IsCompleted; next = watcher.ReadAsync(default))
        {
            var notice = await next;
            told.Add((notice.Kind, notice.Revision));
        }

        Assert.Equal(
            [
                (WatchNoticeKind.Joined, 1),
                (WatchNoticeKind.Progress, 1000),
                (WatchNoticeKind.Events, 1001),
                (WatchNoticeKind.Progress, 1002),
            ],
            told);
    }

    [Fact]
    public void Index_AnyKeys_FindsWhatARunThroughAllWatchersFinds()
    {
        const int Seed = 5;
        var random = new Random(Seed);
        var index = new WatcherIndex();
        var all = new List<Watcher>();
        var found = new List<Watcher>();
        for (var round = 0; round < 3000; round++)
        {
            if (all.Count < 50 || random.Next(2) == 0)
            {
                var watcher = new Watcher(
                    new WatchTarget(
                        new WatchRequest(Key(random), random.Next(4) switch { 0 => [], 1 => [0], _ => Key(random) })),
                    false, new WatchBudget(1), new WatchLimits());
                all.Add(watcher);
                index.Add(watcher);
            }
            else
            {
                var at = random.Next(all.Count);
                index.Remove(all[at]);
                all.RemoveAt(at);
            }

            var key = Key(random);
            index.Find(key, found);
            var wanted = all.Where(w => IsIn(w, key)).ToHashSet();
            Assert.True(
                wanted.SetEquals(found) && wanted.Count == found.Count,
                $"seed {Seed}, round {round}: {found.Count} instead of {wanted.Count}");
        }
    }

    internal static List<string> Events(IEnumerable<WatchResponse> responses) =>
        [.. responses.SelectMany(r => r.Events).Select(Describe)];

    internal static string Describe(WatchEvent e) =>
        $"{e.Revision} "
        + (e.Type == WatchEventType.Put
            ? $"PUT {Text(e.KeyValue.Key)}={Text(e.KeyValue.Value)}"
            : $"DELETE {Text(e.KeyValue.Key)}")
        + (e.Previous is null ? "" : $" was {Text(e.Previous.Value)}");

    private static bool IsIn(Watcher watcher, byte[] key)
    {
        var range = RangeBounds.Of(watcher.Target.Key, watcher.Target.RangeEnd);
        return key.AsSpan().SequenceCompareTo(range.Start) >= 0 && range.IsBeforeEnd(key);
    }

    private static byte[] Key(Random random)
    {
        var key = new byte[random.Next(1, 3)];
        for (var i = 0; i < key.Length; i++)
        {
            key[i] = (byte)random.Next(8);
        }

        return key;
    }

    private static CommandBatch Put(string key, string value) => new()
    {
        Commands =
        {
            new Command
            {
                Put = new PutCommand { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFromUtf8(value) },
            },
        },
    };

    private static CommandBatch Compact(long revision) =>
        new() { Commands = { new Command { Compact = new CompactCommand { Revision = revision } } } };

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
