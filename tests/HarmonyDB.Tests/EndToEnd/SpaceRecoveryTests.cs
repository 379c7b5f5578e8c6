using System.Diagnostics;
using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A cluster runs out of space, and recovers without a restart while its writers keep trying.</summary>
[Trait("Speed", "Slow")]
public sealed class SpaceRecoveryTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 180_000;
    private const int DiskMebibytes = 48;

    private static readonly string Value = new('v', 100_000);

    // Automatic compaction would free the space that these tests free by hand.
    private readonly EmbeddedCluster _cluster =
        new("harmony.store.checkpoint-interval = 1s\nharmony.compaction.mode = off");

    private readonly List<SmallDisk> _disks = [];
    private readonly List<Task> _writers = [];
    private volatile bool _isDone;
    private int _written;
    private long _writtenAt = Stopwatch.GetTimestamp();
    private int _rejectedInARow;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        _isDone = true;
        await Task.WhenAll(_writers);
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            await _cluster.StopAsync(node.Name);
        }

        _disks.ForEach(disk => disk.Dispose());
        await _cluster.DisposeAsync();
    }

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task HistoryFillsEveryDisk_DeleteRevokeCompactAndDefragmentBringWritesBack()
    {
        if (!await StartOnSmallDisksAsync())
        {
            throw new SkipException(SmallDisk.Requirement);
        }

        IHarmonyDb database = _cluster["n1"].Database;
        long lease = (await database.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromHours(1)))).Id;
        await database.PutAsync(new PutRequest(Bytes("leased"), Bytes("1")) { Lease = lease });
        await database.PutAsync(Bytes("deleted"), Bytes("1"));
        await database.PutAsync(Bytes("kept"), Bytes("1"));
        await FillAsync(() => "status");

        Assert.Equal(1, (await database.DeleteRangeAsync(new DeleteRangeRequest(Bytes("deleted")))).Deleted);
        await database.RevokeLeaseAsync(lease);
        await database.DisarmAsync(new Alarm((await database.StatusAsync()).Header.MemberId, AlarmKind.NoSpace));
        await ReclaimAsync();
        await WritesResumeAsync();

        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            Assert.Equal("1", await node.GetAsync("kept"));
            Assert.Null(await node.GetAsync("leased"));
            Assert.Null(await node.GetAsync("deleted"));
        }
    }

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task FullDisk_ADeleteThatCannotFitIsRejected_AndDoesNotBlockTheCompaction()
    {
        if (!await StartOnSmallDisksAsync())
        {
            throw new SkipException(SmallDisk.Requirement);
        }

        // Compacted keys are stored once, so deleting them copies each value into the history.
        IHarmonyDb database = _cluster["n1"].Database;
        for (int i = 0; i < 100; i++)
        {
            await _cluster["n1"].PutAsync($"k{i:d3}", Value);
        }

        await _cluster["n1"].PutAsync("small", "1");
        await CompactAsync();
        await FillAsync(() => "status");

        var all = new DeleteRangeRequest(Bytes("k"), Bytes("l"));
        using (ActorSystem dataless = DatalessTests.Fixture.Start(_cluster))
        {
            foreach (IHarmonyDb node in (IHarmonyDb[])[database, HarmonyDb.Connect(dataless)])
            {
                var rejection = await Assert.ThrowsAsync<DiskSpaceException>(() => node.DeleteRangeAsync(all));
                Assert.Contains("delete fewer keys", rejection.Message, StringComparison.Ordinal);
            }
        }

        // How much of the reserve is left depends on the writes in flight, so only a small value is sure to fit.
        Assert.Equal(1, (await database.DeleteRangeAsync(new DeleteRangeRequest(Bytes("small")))).Deleted);
        await ReclaimAsync();
        await WritesResumeAsync();
    }

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task FollowerWithoutRoomForTheSnapshot_GivesUpItsStoreAndRejoins()
    {
        if (SmallDisk.TryMount(_cluster.DataFolder("n3"), DiskMebibytes) is not { } disk)
        {
            throw new SkipException(SmallDisk.Requirement);
        }

        _disks.Add(disk);
        const string ShortLog =
            "harmony.log { segment-bytes = 2MiB, retain-bytes = 2MiB, retain-for-followers-bytes = 2MiB }";
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            await _cluster.StartAsync(name, settings: ShortLog);
        }

        // 30 MB of history fit on its disk, and 14 MB of keys do, but not both.
        EmbeddedNode writer = _cluster["n1"];
        for (int i = 0; i < 300; i++)
        {
            await writer.PutAsync("status", Value);
            await _cluster["n3"].CatchUpAsync();
        }

        ulong before = (await _cluster["n3"].Database.StatusAsync()).Header.MemberId;
        await _cluster.StopAsync("n3");

        // Once the segment of this entry is deleted, the log cannot bring n3 up to date.
        await writer.PutAsync("missed", "1");
        string[] segments = [.. _cluster.Nodes
            .SelectMany(node => Directory.GetFiles(Path.Combine(_cluster.DataFolder(node.Name), "log")))];
        await Poll.UntilAsync("the others have truncated their logs", async () =>
        {
            await Task.WhenAll(Enumerable.Range(0, 140).Select(i => writer.PutAsync($"k{i}", Value)));
            await CompactAsync();
            return !segments.Any(File.Exists);
        });

        EmbeddedNode follower = await _cluster.StartAsync("n3", settings: ShortLog);

        await Poll.UntilAsync("it votes under a new id", async () =>
            (await writer.Database.StatusAsync()).Members is { Count: 3 } members
            && members.All(member => member.Id != before && !member.IsLearner));
        Assert.Equal(Value, await follower.GetAsync("k69"));
    }

    [SkippableFact(Timeout = TestTimeoutMilliseconds)]
    public async Task FollowerWithoutRoomToApplyTheLog_GivesUpItsStoreAndRejoins()
    {
        if (SmallDisk.TryMount(_cluster.DataFolder("n3"), DiskMebibytes) is not { } disk)
        {
            throw new SkipException(SmallDisk.Requirement);
        }

        _disks.Add(disk);

        // A full leader rejects writes, so n1 leads. The long timeouts prevent an election on a busy machine.
        const string SlowElections = "harmony.raft { election-timeout-min = 3s, election-timeout-max = 4s }";
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            await _cluster.StartAsync(name, settings: SlowElections);
        }

        await _cluster.EqualContentAsync();
        EmbeddedNode writer = _cluster["n1"];
        if ((await _cluster.LeaderAsync()).Name != writer.Name)
        {
            await _cluster.MoveLeaderAsync((await writer.Database.StatusAsync()).Header.MemberId);
        }

        ulong before = (await _cluster["n3"].Database.StatusAsync()).Header.MemberId;

        // The history does not fit on its disk. The leader has room, and keeps all of its log: n3 needs no snapshot.
        for (int i = 0; i < 600; i++)
        {
            await writer.PutAsync("status", Value);
        }

        await writer.PutAsync("status", "last");
        await CompactAsync();

        await Poll.UntilAsync("it votes under a new id", async () =>
            (await writer.Database.StatusAsync()).Members is { Count: 3 } members
            && members.All(member => member.Id != before && !member.IsLearner));
        Assert.Equal("last", await _cluster["n3"].GetAsync("status"));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task QuotaIsExceeded_TheAlarmRejectsWritesUntilItIsDisarmed()
    {
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            await _cluster.StartAsync(name, settings: "harmony.store.quota-bytes = 8MiB");
        }

        IHarmonyDb database = (await _cluster.LeaderAsync()).Database;
        await FillAsync(() => "status");
        await Poll.UntilAsync(
            "every member raised its alarm", async () => (await database.AlarmsAsync()).Alarms.Count == 3);

        await ReclaimAsync();
        await Assert.ThrowsAsync<DiskSpaceException>(() => database.PutAsync(Bytes("a"), Bytes("1")));
        foreach (Alarm alarm in (await database.AlarmsAsync()).Alarms)
        {
            Assert.Equal(AlarmKind.NoSpace, alarm.Kind);
            await database.DisarmAsync(alarm);
        }

        await WritesResumeAsync();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task HistoryExceedsTheQuota_WithAutomaticCompaction_WritesResumeByThemselves()
    {
        const string Quota = "harmony.store.quota-bytes = 8MiB";
        string[] names = ["n1", "n2", "n3"];
        foreach (string name in names)
        {
            await _cluster.StartAsync(name, settings: Quota);
        }

        EmbeddedNode leader = await _cluster.LeaderAsync();
        await Poll.UntilAsync("the alarm rejects writes", async () =>
            !await TryPutAsync(leader, "status") && (await leader.Database.AlarmsAsync()).Alarms.Count > 0);
        foreach (string name in names)
        {
            await _cluster.StopAsync(name);
            await _cluster.StartAsync(name, settings: $"{Quota}\nharmony.compaction.mode = auto");
        }

        leader = await _cluster.LeaderAsync();
        await Poll.UntilAsync("writes are accepted again", () => TryPutAsync(leader, "later"));
        Assert.Equal(Value, await leader.GetAsync("status"));
        Assert.True(leader.Database.View.Configuration!.CompactsByDefault);
    }

    private async Task<bool> StartOnSmallDisksAsync()
    {
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            if (SmallDisk.TryMount(_cluster.DataFolder(name), DiskMebibytes) is not { } disk)
            {
                return false;
            }

            _disks.Add(disk);
        }

        await _cluster.InitializeAsync();
        return true;
    }

    // Starts two writers on each node, and waits until the rejections last: truncating the log frees space at first.
    private async Task FillAsync(Func<string> key)
    {
        if (_writers.Count == 0)
        {
            _writers.AddRange(_cluster.Nodes.Concat(_cluster.Nodes).Select(node => Task.Run(async () =>
            {
                while (!_isDone)
                {
                    await Task.Delay(await TryPutAsync(node, key()) ? 0 : 20);
                }
            })));
        }

        // The count alone would measure the machine's speed, and the time alone could pass in a pause.
        await Poll.UntilAsync("writes stay rejected", () => Volatile.Read(ref _rejectedInARow) >= 150
            && Stopwatch.GetElapsedTime(Volatile.Read(ref _writtenAt)) >= TimeSpan.FromSeconds(6));
    }

    private async Task<bool> TryPutAsync(EmbeddedNode node, string key)
    {
        try
        {
            await node.PutAsync(key, Value);
            Interlocked.Increment(ref _written);
            Volatile.Write(ref _writtenAt, Stopwatch.GetTimestamp());
            Volatile.Write(ref _rejectedInARow, 0);
            return true;
        }
        catch (HarmonyException e) when (e is DiskSpaceException or OutcomeUnknownException)
        {
            Interlocked.Increment(ref _rejectedInARow);
            return false;
        }
    }

    private async Task ReclaimAsync()
    {
        await CompactAsync();
        await DefragmentAsync();
    }

    private async Task CompactAsync()
    {
        IHarmonyDb database = _cluster["n2"].Database;
        long revision = (await database.RangeAsync(new RangeRequest(Bytes("none")))).Header.Revision;
        await database.CompactAsync(new CompactRequest(revision) { Physical = true });
    }

    private Task DefragmentAsync() => Task.WhenAll(_cluster.Nodes.Select(async node =>
    {
        await node.CatchUpAsync();
        await node.Database.DefragmentAsync();
    }));

    private Task WritesResumeAsync()
    {
        int before = Volatile.Read(ref _written);
        return Poll.UntilAsync("writes are accepted again", () => Volatile.Read(ref _written) >= before + 20);
    }
}
