using System.IO.Compression;
using System.Security.Cryptography;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Storage.Files;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>
/// What an operator does to a node that serves: a snapshot and a new cluster made of it, hashes to compare members by,
/// a shorter file.
/// </summary>
public sealed class MaintenanceTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 90_000;

    private readonly TemporaryFolder _folder = new();
    private readonly List<EmbeddedNode> _nodes = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_nodes.Select(n => n.StopAsync()));
        _folder.Dispose();
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Save_Compressed_IsVerifiedWithoutACopyAndRestoredUnderAnyName()
    {
        EmbeddedNode node = await StartAsync("n1");
        await Task.WhenAll(Enumerable.Range(0, 300).Select(i => node.PutAsync($"k{i}", new string('a', 20 * i))));
        string path = _folder.File("a.snapshot.gz");

        SnapshotContent saved = await SnapshotFile.SaveAsync(node.Database, path);

        byte[] compressed = await File.ReadAllBytesAsync(path);
        Assert.Equal((300L, (await node.Database.HashAsync()).Hash), (saved.Keys, saved.Hash));
        Assert.InRange(compressed.Length, 1, 300_000);
        Assert.Equal(saved, SnapshotFile.Inspect(path, _folder.File("no such directory")));
        await Assert.ThrowsAsync<IOException>(() => SnapshotFile.SaveAsync(node.Database, path));
        Assert.Equal([path], Directory.GetFileSystemEntries(_folder.FullPath, "*snapshot*"));

        // The compressed and the unpacked file restore the same.
        File.Move(path, _folder.File("packed"));
        await using (var gzip = new GZipStream(new MemoryStream(compressed), CompressionMode.Decompress))
        await using (FileStream unpacked = File.Create(_folder.File("unpacked")))
        {
            await gzip.CopyToAsync(unpacked);
        }

        (RestoredMember first, RestoredMember second) = (Restore("packed"), Restore("unpacked"));
        Assert.Equal(second.Content.Hash, first.Content.Hash);
        Assert.Equal(300, first.Content.Keys);

        AssertRefused(compressed[..(compressed.Length / 2)]);
        AssertRefused([.. compressed, .. compressed]);
        compressed[compressed.Length / 2] ^= 0x10;
        AssertRefused(compressed);

        RestoredMember Restore(string file) => SnapshotFile.Restore(
            _folder.File(file),
            _folder.File($"{file}-data"),
            new NewClusterOptions { Name = file, RaftAddress = "a:1", KeepRevision = true });
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Snapshot_Restored_IsANewClusterWithTheSameContent()
    {
        EmbeddedNode old = await StartAsync("n1");
        await Task.WhenAll(
            Enumerable.Range(0, 300).Select(i => old.PutAsync($"k{i:d3}", new string((char)('a' + (i % 26)), 400))));

        LeaseResult lease = await old.Database.GrantLeaseAsync(
            new GrantLeaseRequest(TimeSpan.FromHours(1)) { Id = 77 });
        await old.Database.PutAsync(new PutRequest(Bytes("leased"), Bytes("yes")) { Lease = lease.Id });
        string file = await SaveAsync(old, "good.snapshot");
        IReadOnlyList<string> content = await old.ContentAsync();
        StateHashResult hash = await old.Database.HashAsync();

        SnapshotContent inspected = SnapshotFile.Inspect(file, _folder.FullPath);
        Assert.Equal((302L, 301L, hash.Hash), (inspected.Revision, inspected.Keys, inspected.Hash));
        Assert.Equal(hash.AppliedIndex, inspected.AppliedIndex);

        RestoredMember restored = SnapshotFile.Restore(file, _folder.File("n2"), "n2", Address("n2"), []);
        EmbeddedNode anew = await StartAsync("n2");
        Assert.Equal("yes", await anew.GetAsync("leased"));
        Assert.Equal(content.Skip(1), (await anew.ContentAsync()).Skip(1));
        Assert.Equal([77L], (await anew.Database.LeasesAsync()).Ids);
        NodeStatus status = await anew.Database.StatusAsync();
        Assert.Equal((restored.ClusterId, restored.MemberId), (status.Header.ClusterId, status.Header.MemberId));
        Assert.NotEqual((await old.Database.StatusAsync()).Header.ClusterId, restored.ClusterId);
        Assert.Equal([("n2", Address("n2"), false)], status.Members.Select(m => (m.Name, m.RaftAddress, m.IsLearner)));
        long next = (await anew.PutAsync("next", "1")).Header.Revision;
        Assert.Equal(restored.Content.Revision + 1, next);
        Assert.InRange(next, 1_000_000_000_000_000, long.MaxValue);

        // A directory that was restored is as any other: it stops and starts again.
        _nodes.Remove(anew);
        await anew.StopAsync();
        Assert.Equal("1", await (await StartAsync("n2")).GetAsync("next"));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Restore_DamagedOrCutShortFileOrFolderInUse_IsRefused()
    {
        EmbeddedNode node = await StartAsync("n1");
        await node.PutAsync("a", "1");
        string good = await SaveAsync(node, "good.snapshot");
        byte[] bytes = await File.ReadAllBytesAsync(good);
        for (int at = 0; at < bytes.Length; at += 4099)
        {
            byte[] damaged = [.. bytes];
            damaged[at] ^= 1;
            AssertRefused(damaged);
        }

        AssertRefused(bytes[..^512]);
        AssertRefused(bytes[..^1]);
        AssertRefused([]);
        AssertRefused([.. bytes, .. new byte[512]]);

        Assert.Throws<DataFolderException>(
            () => SnapshotFile.Restore(good, _folder.File("n1"), "n1", Address("n1"), []));
        Assert.Throws<ArgumentException>(() => SnapshotFile.Restore(good, _folder.File("n9"), "n9", "nonsense", []));
        Assert.Throws<ArgumentException>(
            () => SnapshotFile.Restore(good, _folder.File("n9"), "n9", Address("n9"), ["n9:2379"]));
        Assert.False(Directory.Exists(_folder.File("n9")));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Restore_Fails_LeavesNothing_AndWhatACrashLeavesIsNotTakenForANewFolder()
    {
        EmbeddedNode node = await StartAsync("n1");
        await node.PutAsync("a", "1");
        string file = await SaveAsync(node, "bad.snapshot");

        // Its hash is right: what is wrong with it is found only when a store is made of it.
        byte[] content = (await File.ReadAllBytesAsync(file))[..^SHA256.HashSizeInBytes];
        content[content.Length / 2] ^= 1;
        await File.WriteAllBytesAsync(file, [.. content, .. SHA256.HashData(content)]);
        Assert.Throws<InvalidDataException>(
            () => SnapshotFile.Restore(file, _folder.File("n2"), "n2", Address("n2"), []));

        Assert.False(Directory.Exists(_folder.File("n2")));

        new SystemDisk().CreateDirectory(_folder.File("n2"));
        await File.WriteAllTextAsync(UnfinishedMarks.RestorePath(_folder.File("n2")), "");
        DataFolderException refusal = await Assert.ThrowsAsync<DataFolderException>(() => StartAsync("n2"));
        Assert.Contains("restore it again", refusal.Message, StringComparison.Ordinal);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Defragment_AfterDeletes_MakesTheFileShorterAndKeepsTheRest()
    {
        EmbeddedNode node = await StartAsync("n1");
        await Task.WhenAll(Enumerable.Range(0, 400).Select(i => node.PutAsync($"k{i:d3}", new string('x', 8000))));

        await node.Database.DeleteRangeAsync(new DeleteRangeRequest(Bytes("k010"), Bytes("k400")));

        // The delete itself can be watched with what it deleted, until a later revision is the oldest.
        PutResult last = await node.PutAsync("last", "1");
        await node.Database.CompactAsync(new CompactRequest(last.Header.Revision) { Physical = true });
        IReadOnlyList<string> content = await node.ContentAsync();
        long before = (await node.Database.StatusAsync()).StoreBytes;

        DefragmentResult result = await node.Database.DefragmentAsync();
        Assert.InRange(result.StoreBytes, 1, before / 2);
        Assert.Equal(result.StoreBytes, (await node.Database.StatusAsync()).StoreBytes);
        Assert.Equal(content, await node.ContentAsync());
        await node.PutAsync("after", "1");
        Assert.Equal("1", await node.GetAsync("after"));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Defragment_AfterOneThatAReaderKeptFromTheEnd_MovesWhatHasGrownSince()
    {
        EmbeddedNode node = await StartAsync("n1");
        await FillAndDeleteAsync("a", kept: 100);
        await using (IAsyncEnumerator<SnapshotPart> snapshot = node.Database.SnapshotAsync().GetAsyncEnumerator())
        {
            Assert.True(await snapshot.MoveNextAsync());
            Assert.Contains("a reader", (await node.Database.DefragmentAsync()).Warning, StringComparison.Ordinal);
        }

        await FillAndDeleteAsync("b", kept: 350);
        Assert.NotEqual(0, (await node.Database.DefragmentAsync()).MovedPages);

        async Task FillAndDeleteAsync(string prefix, int kept)
        {
            await Task.WhenAll(
                Enumerable.Range(0, 400).Select(i => node.PutAsync($"{prefix}{i:d3}", new string('x', 8000))));
            await node.Database.DeleteRangeAsync(
                new DeleteRangeRequest(Bytes(prefix), Bytes($"{prefix}{400 - kept:d3}")));
            PutResult last = await node.PutAsync("last", prefix);
            await node.Database.CompactAsync(new CompactRequest(last.Header.Revision) { Physical = true });
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Hash_OfARevision_StaysThatOfThenWhileTheNodeGoesOn()
    {
        EmbeddedNode node = await StartAsync("n1");
        await node.PutAsync("a", "1");
        KeyspaceHashResult first = await node.Database.HashKeyspaceAsync(0);
        await node.PutAsync("a", "2");
        Assert.Equal(first.Hash, (await node.Database.HashKeyspaceAsync(first.Revision)).Hash);
        Assert.NotEqual(first.Hash, (await node.Database.HashKeyspaceAsync(0)).Hash);
        await Assert.ThrowsAsync<FutureRevisionException>(() => node.Database.HashKeyspaceAsync(99));
        await Assert.ThrowsAsync<InvalidRequestException>(() => node.Database.HashKeyspaceAsync(-1));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Snapshot_MoreThanItMakesAtATimeOrNotReadOn_IsGivenUp()
    {
        EmbeddedNode node = await StartAsync("n1");
        await node.PutAsync("a", "1");
        var open = new List<IAsyncEnumerator<SnapshotPart>>();
        for (int i = 0; i < 8; i++)
        {
            open.Add(node.Database.SnapshotAsync().GetAsyncEnumerator());
            Assert.True(await open[i].MoveNextAsync());
        }

        await Assert.ThrowsAsync<TooManyRequestsException>(() => SaveAsync(node, "one-too-many"));
        await Assert.ThrowsAsync<TooManyRequestsException>(() => node.Database.HashKeyspaceAsync(0));
        foreach (IAsyncEnumerator<SnapshotPart> snapshot in open)
        {
            await snapshot.DisposeAsync();
        }

        await SaveAsync(node, "again");
    }

    private async Task<string> SaveAsync(EmbeddedNode node, string name)
    {
        string path = _folder.File(name);
        await node.SaveAsync(path);
        return path;
    }

    private void AssertRefused(byte[] bytes)
    {
        string path = _folder.File("bad.snapshot");
        File.WriteAllBytes(path, bytes);
        Assert.Throws<InvalidDataException>(() => SnapshotFile.Inspect(path, _folder.FullPath));
        Assert.Throws<InvalidDataException>(
            () => SnapshotFile.Restore(path, _folder.File("n9"), "n9", Address("n9"), []));
        Assert.False(Directory.Exists(_folder.File("n9")));
    }

    private readonly IReadOnlyList<int> _ports = FreePorts.Take(2);

    private string Address(string name) => $"127.0.0.1:{_ports[name == "n1" ? 0 : 1]}";

    private async Task<EmbeddedNode> StartAsync(string name)
    {
        EmbeddedNode node = await EmbeddedNode.StartAsync(ConfigurationFactory.ParseString($$"""
            harmony {
              name = {{name}}
              data-dir = {{HoconPath.Quote(_folder.File(name))}}
              cluster {
                birth-probe-interval = 50ms
                members = [{ name = {{name}}, raft-address = "{{Address(name)}}" }]
              }
              log.segment-bytes = 4MiB
              limits.request-timeout = 30s
            }
            """));
        _nodes.Add(node);
        return node;
    }
}
