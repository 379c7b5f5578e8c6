using System.Collections.Concurrent;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Keyspace;
using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;
using HarmonyDB.Testing;
using HarmonyDB.Tests.Keyspace;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>The files of n3, a member of three, are damaged while it runs.</summary>
[Trait("Speed", "Slow")]
public sealed class BadDiskEndToEndTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 240_000;
    private const int PageBytes = 4096;

    private static readonly string Value = new('v', 300);

    private readonly TemporaryFolder _folder = new();
    private readonly EmbeddedCluster _cluster =
        new("harmony.store { checkpoint-interval = 1s, reverify-after = 10ms }");

    private string StorePath => NodeFiles.StorePath(_cluster.DataFolder("n3"));

    private int QuarantinedStores =>
        Directory.GetFiles(_cluster.DataFolder("n3"), "*-store.hdb", SearchOption.AllDirectories).Length;

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public async Task DisposeAsync()
    {
        await _cluster.DisposeAsync();
        _folder.Dispose();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task RandomPagesAreDamagedAgainAndAgain_TheMemberHeals_AndNothingIsLostOrSpread()
    {
        var random = new Random(1);
        ConcurrentBag<string> acknowledged = [.. await FillAsync()];
        await _cluster.StopAsync("n3");
        EmbeddedNode victim = await _cluster.StartAsync("n3", settings: "harmony.hash-check.scan-interval = 1s");
        using var end = new CancellationTokenSource(TestTimeoutMilliseconds);
        Task load = Task.WhenAll(_cluster.Nodes.Select(node => WriteAsync(node, acknowledged, end.Token)));

        for (int round = 0; round < 4; round++)
        {
            await VotesAsync(victim);
            await _cluster.MoveLeaderAsync(await IdOfAsync(round % 2 == 0 ? victim : _cluster["n1"]));
            if (round == 2)
            {
                using FileStream log = Open(Directory.GetFiles(NodeFiles.LogPath(_cluster.DataFolder("n3")), "*.log")
                    .Min(StringComparer.Ordinal)!);
                Damage(log, page: 1);
            }

            using FileStream store = Open(StorePath);
            int before = QuarantinedStores;
            await Poll.UntilAsync("n3 has set its store aside", async () =>
            {
                Damage(store, random.NextInt64(2, store.Length / PageBytes));
                await BackupIsSoundOrFailsAsync(victim, isTried: round % 2 == 1);
                return QuarantinedStores > before;
            });
        }

        await VotesAsync(victim);
        await end.CancelAsync();
        await load;
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            IReadOnlyList<KeyValue> stored = (await node.PrefixAsync("k")).KeyValues;
            Assert.Empty(acknowledged.Except(stored.Select(entry => Text(entry.Key))));
            Assert.All(stored, entry => Assert.Equal(Value, Text(entry.Value)));
            Assert.Equal(node.Name == "n3", Directory.Exists(Quarantine.PathIn(_cluster.DataFolder(node.Name))));
        }
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(ReadConsistency.Linearizable)]
    [InlineData(ReadConsistency.Serializable)]
    public async Task ReadThatFindsTheDamage_ReturnsTheRightValue(ReadConsistency consistency)
    {
        await FillAsync();
        await _cluster.StopAsync("n3");
        EmbeddedNode victim = await _cluster.StartAsync("n3");
        await VotesAsync(victim);
        using (FileStream store = Open(StorePath))
        {
            for (long page = 2; page < store.Length / PageBytes; page++)
            {
                Damage(store, page, onlyValues: true);
            }
        }

        IHarmonyDb patient = victim.Database.WithTimeout(TimeSpan.FromMinutes(1));
        KeyValue? read = await patient.GetAsync(Bytes("k500"), consistency);

        Assert.Equal(Value, Text(read!.Value));
        await Poll.UntilAsync("n3 has replaced its store", () => QuarantinedStores == 1);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task NoSoundMemberRuns_TheDamagedOnesServeAndSaySo_UntilOneReturns()
    {
        await FillAsync();
        await CompactLogsAsync();
        await _cluster.StopAsync("n1");
        EmbeddedNode[] damaged = [_cluster["n2"], _cluster["n3"]];
        Array.ForEach(damaged, node => DamageKey(node, "k500"));

        foreach (EmbeddedNode node in damaged)
        {
            await VotesAsync(node);
            string path = _folder.File($"{node.Name}.blocked");
            var blocked = await Assert.ThrowsAsync<RequestTimeoutException>(() => node.SaveAsync(path));
            Assert.Contains("which is corrupt", blocked.Message, StringComparison.Ordinal);
            await Poll.UntilAsync("it names the next step", async () =>
                (await node.Database.StatusAsync()).Damage?.Contains("waits for a copy") == true);
            Assert.Equal(HealthLevel.Degraded, node.Database.Readiness.IfReadable.Level);
            await node.PutAsync("z", node.Name);
            Assert.Equal(Value, await node.GetAsync("k0"));
        }

        foreach (EmbeddedNode node in damaged)
        {
            await NamesDamageAsync<RequestTimeoutException>(node.Database.CompactAsync(new CompactRequest(1000)));
        }

        await _cluster.StartAsync("n1");
        foreach (EmbeddedNode node in damaged)
        {
            await Poll.UntilAsync("it is repaired", () => node.Database.View.Damage is null);
            await VotesAsync(node);
            await node.SaveAsync(_folder.File(node.Name));
        }

        ulong[] ids = await Task.WhenAll(damaged.Select(IdOfAsync));
        Assert.Equal([2ul, 3ul], ids);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task SoundMemberIsBehindTheLogsOfTheDamagedOnes_TheirAdviceKeepsEveryWrite()
    {
        await FillAsync(marked: "k500");
        await _cluster.MoveLeaderAsync(await IdOfAsync(_cluster["n2"]));
        await _cluster.StopAsync("n1");
        await _cluster["n2"].PutAsync("k500", "missed");
        await _cluster.EqualContentAsync();
        await CompactLogsAsync(isMemberDown: true);
        EmbeddedNode[] damaged = [_cluster["n2"], _cluster["n3"]];
        foreach (EmbeddedNode node in damaged)
        {
            // Only the history still has this value.
            DamageKey(node, Value + "k500");
            await Assert.ThrowsAsync<RequestTimeoutException>(() => node.SaveAsync(_folder.File(node.Name)));
        }

        EmbeddedNode sound = await _cluster.StartAsync("n1");
        await Poll.UntilAsync("n1 follows", () => !sound.Database.View.Leader.IsNone);
        await damaged[0].PutAsync("last", "acknowledged");
        foreach (EmbeddedNode node in damaged)
        {
            const string Advice = "stays behind, or none is left, no copy will come: stop all nodes, and run harmony "
                + "recover --salvage-to on the one with the newest log";
            ulong firstIndex = node.Database.LocalNode.Incarnation.Files.Log.FirstIndex;
            Assert.True(sound.Database.View.LastIndex.Value + 1 < firstIndex);
            await Poll.UntilAsync("it names the next step", async () =>
                (await node.Database.StatusAsync()).Damage?.Contains(Advice) == true);
            Assert.Contains(Advice, node.Database.Readiness.IfReadable.Text, StringComparison.Ordinal);
        }

        string[] names = ["n1", "n2", "n3"];
        foreach (string name in names)
        {
            await _cluster.StopAsync(name);
        }

        string newest = names.Select(name => DataDirectoryRecovery.InspectDamaged(_cluster.DataFolder(name), default))
            .MaxBy(member => (member.LastTerm, member.LastIndex))!.Name;
        DataDirectoryRecovery.Salvage(_cluster.DataFolder(newest), _folder.File("salvaged"));
        EmbeddedNode salvaged = await _cluster.StartAsync(newest, _folder.File("salvaged"));

        await VotesAsync(salvaged);
        Assert.Equal(("missed", "acknowledged"), (await salvaged.GetAsync("k500"), await salvaged.GetAsync("last")));
        Assert.Equal(999, (await salvaged.PrefixAsync("k")).KeyValues.Count(entry => Text(entry.Value) == Value));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task StalledMember_SendsNetworkClientsAway_WhileItsApplicationReadsOnTheLeader()
    {
        await FillAsync(marked: "k500");
        await CompactLogsAsync();
        EmbeddedNode leader = _cluster["n2"];
        await _cluster.MoveLeaderAsync(await IdOfAsync(leader));
        await _cluster.StopAsync("n1");
        EmbeddedNode victim = _cluster["n3"];
        IHarmonyDb network = victim.Database.WithoutSession;
        var request = new WatchRequest(Bytes("k500"));
        await using IAsyncEnumerator<WatchResponse> watch = network.WatchAsync(request).GetAsyncEnumerator();
        await using IAsyncEnumerator<WatchResponse> own = victim.Database.WatchAsync(request).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync() && await own.MoveNextAsync());

        // The leader can apply, but has no copy to send.
        DamageKey(leader, "k200");
        DamageKey(victim, "k500");
        await leader.PutAsync("k500", "new");

        // The leader finds its own damage when it is asked for a copy. If it has not heard of the stall by then, it
        // hands over to the stalled member, which hands back. A write completes only after that.
        await Poll.UntilAsync("the leader finds its damage", () => leader.Database.View.Damage is not null);
        await leader.PutAsync("z", "new");
        await Poll.UntilAsync("it stalls", () => victim.Database.Serving.Stall == Stall.LeftBehind);

        await NamesDamageAsync<RequestTimeoutException>(watch.MoveNextAsync().AsTask());
        await NamesDamageAsync<RequestTimeoutException>(network.WatchAsync(request).FirstAsync().AsTask());
        await NamesDamageAsync<RequestTimeoutException>(network.GetAsync(Bytes("k0"), ReadConsistency.Serializable));
        await NamesDamageAsync<RequestTimeoutException>(network.SnapshotAsync().FirstAsync().AsTask());
        Assert.True(await own.MoveNextAsync());
        Assert.Equal("new", await victim.GetAsync("k500"));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task StalledLoneNode_FailsWritesAtOnce_AndIsUnhealthy()
    {
        await FillAsync(marked: "k500");
        EmbeddedNode node = _cluster["n3"];
        await _cluster.MoveLeaderAsync(await IdOfAsync(node));
        await CompactLogsAsync();
        await node.Database.RemoveMemberAsync(1);
        await node.Database.RemoveMemberAsync(2);
        DamageKey(node, "k500");

        IHarmonyDb patient = node.Database.WithTimeout(TimeSpan.FromHours(1));
        await NamesDamageAsync<OutcomeUnknownException>(patient.PutAsync(new PutRequest(Bytes("k500"), default)));
        await NamesDamageAsync<RequestTimeoutException>(patient.PutAsync(new PutRequest(Bytes("z"), default)));
        Assert.Equal(HealthLevel.Unhealthy, node.Database.Readiness.IfNotReadable.Level);
        Assert.Equal(Value, Text((await patient.GetAsync(Bytes("k0"), ReadConsistency.Serializable))!.Value));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task SealedDamage_IsRestoredOnlyOnRequest_AndReachesNoNewMember()
    {
        await FillAsync();
        await _cluster["n3"].Database.DefragmentAsync();
        await _cluster.StopAsync("n3");
        SealedDamage.Add(StorePath);
        Assert.NotNull(ContentCheck.FindMismatch(new SystemDisk(), StorePath, default));
        EmbeddedNode victim = await _cluster.StartAsync("n3");
        await VotesAsync(victim);
        await _cluster.MoveLeaderAsync(await IdOfAsync(victim));

        string backup = _folder.File("backup");
        await victim.SaveAsync(backup);
        var refusal = Assert.Throws<InvalidDataException>(() => SnapshotFile.Restore(backup, _folder.File("data")));
        Assert.Contains("--skip-hash-check", refusal.Message, StringComparison.Ordinal);
        var anyway = new NewClusterOptions { Name = "n1", RaftAddress = "localhost:4053", SkipHashCheck = true };
        SnapshotFile.Restore(backup, _folder.File("data"), anyway);
        Assert.Null(ContentCheck.FindMismatch(new SystemDisk(), NodeFiles.StorePath(_folder.File("data")), default));

        await victim.Database.AddMemberAsync(new AddMemberRequest(_cluster.JoiningAddress));
        await _cluster.JoinAsync();
        await Poll.UntilAsync("the leader has set its store aside", () => QuarantinedStores > 0);
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            await VotesAsync(node);
            Assert.Equal(Value, await node.GetAsync("k0"));
        }
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task LastSurvivorWithSealedDamage_IsRecoveredOnlyOnRequest(bool hasNoticedIt)
    {
        string directory = _folder.File("data");
        await FillAsync();
        await _cluster["n1"].SaveAsync(_folder.File("backup"));
        SnapshotFile.Restore(_folder.File("backup"), directory);
        SealedDamage.Add(NodeFiles.StorePath(directory));
        if (hasNoticedIt)
        {
            Quarantine.MarkStore(new SystemDisk(), directory);
        }

        var refusal = Assert.Throws<DataFolderException>(() => DataDirectoryRecovery.Recover(directory));
        Assert.Contains("--skip-hash-check", refusal.Message, StringComparison.Ordinal);
        DataDirectoryRecovery.Recover(directory, new NewClusterOptions { SkipHashCheck = true });
        Assert.Equal(1000, DataDirectoryRecovery.Recover(directory).Content.Keys);
    }

    private static FileStream Open(string path) =>
        new(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete, bufferSize: 0);

    // Changes a value if the page has one, and otherwise its checksum.
    private static void Damage(FileStream file, long page, bool onlyValues = false)
    {
        byte[] bytes = new byte[PageBytes];
        RandomAccess.Read(file.SafeFileHandle, bytes, page * PageBytes);
        int at = bytes.AsSpan().IndexOf(Bytes(Value)) is >= 0 and int found ? found + 100 : 0;
        if (at > 0 || !onlyValues)
        {
            RandomAccess.Write(file.SafeFileHandle, [(byte)(bytes[at] + 1)], (page * PageBytes) + at);
        }
    }

    private static async Task NamesDamageAsync<TException>(Task call)
        where TException : HarmonyException
    {
        var failure = await Assert.ThrowsAsync<TException>(() => call.WaitAsync(TimeSpan.FromMinutes(1)));
        Assert.Contains("of store.hdb is corrupt", failure.Message, StringComparison.Ordinal);
    }

    private static async Task<ulong> IdOfAsync(EmbeddedNode node) =>
        (await node.Database.StatusAsync()).Header.MemberId;

    private static Task VotesAsync(EmbeddedNode node) => Poll.UntilAsync($"{node.Name} votes", async () =>
        await SucceedsAsync(node.CatchUpAsync) && await node.Database.StatusAsync() is var status
        && status.Members.Any(member => member.Id == status.Header.MemberId && !member.IsLearner));

    private static async Task<bool> SucceedsAsync(Func<Task> call)
    {
        try
        {
            await call();
            return true;
        }
        catch (HarmonyException e) when (e is RequestTimeoutException or OutcomeUnknownException)
        {
            return false;
        }
    }

    private static async Task WriteAsync(EmbeddedNode node, ConcurrentBag<string> acknowledged, CancellationToken end)
    {
        for (int i = 0; !end.IsCancellationRequested; i++)
        {
            string key = $"k{i * 37 % 1000}-{node.Name}-{i}";
            if (await SucceedsAsync(() => node.PutAsync(key, Value)))
            {
                acknowledged.Add(key);
            }

            await Task.Delay(20, CancellationToken.None);
        }
    }

    // A leaf stores keys without their common prefix. A marked key is in its value too, so DamageKey finds its leaf.
    private async Task<string[]> FillAsync(string? marked = null)
    {
        string[] keys = [.. Enumerable.Range(0, 1000).Select(i => $"k{i}")];
        await Task.WhenAll(keys.Select(key => _cluster["n1"].PutAsync(key, key == marked ? Value + key : Value)));
        await _cluster.EqualContentAsync();
        return keys;
    }

    private async Task CompactLogsAsync(bool isMemberDown = false)
    {
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            string first = Directory.GetFiles(NodeFiles.LogPath(_cluster.DataFolder(node.Name)), "*.log").Single();
            await node.Database.DefragmentAsync();
            await Poll.UntilAsync("the log is compacted", async () =>
            {
                if (isMemberDown)
                {
                    // The leader keeps the log for it for some seconds, and looks again at each checkpoint.
                    await node.PutAsync("z", "");
                }

                return !File.Exists(first);
            });
        }
    }

    private void DamageKey(EmbeddedNode node, string key)
    {
        using FileStream store = Open(NodeFiles.StorePath(_cluster.DataFolder(node.Name)));
        byte[] bytes = new byte[store.Length];
        store.ReadExactly(bytes);
        Enumerable.Range(0, bytes.Length / PageBytes)
            .Where(page => bytes.AsSpan(page * PageBytes, PageBytes).IndexOf(Bytes(key)) >= 0)
            .ToList().ForEach(page => Damage(store, page, onlyValues: true));
    }

    private async Task BackupIsSoundOrFailsAsync(EmbeddedNode node, bool isTried)
    {
        string path = _folder.File($"{Guid.NewGuid():n}");
        if (isTried && await SucceedsAsync(() => node.SaveAsync(path)))
        {
            // The restore compares the content with its state hash.
            Assert.InRange(SnapshotFile.Restore(path, path + ".data").Content.Keys, 1000, long.MaxValue);
        }
    }
}
