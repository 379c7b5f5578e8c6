using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Tests.EndToEnd.EmbeddedNode;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>Follows "Erasing data" in docs/operate/backups.md, and searches the files.</summary>
[Trait("Speed", "Slow")]
public sealed class ErasureTests : IAsyncLifetime
{
    private const string Person = "ada-lovelace";

    private readonly EmbeddedCluster _cluster = new("harmony.log.retain-bytes = 1GiB");

    public Task InitializeAsync() => _cluster.InitializeAsync();

    public Task DisposeAsync() => _cluster.DisposeAsync();

    [Fact(Timeout = 120_000)]
    public async Task Recipe_LeavesThePersonInNoFile_AndTheClusterRestarts()
    {
        string[] names = [.. _cluster.Nodes.Select(node => node.Name)];
        IEventStreams streams = _cluster["n1"].Database.Streams();
        await Task.WhenAll(WriteAsync("abe"), WriteAsync(Person), WriteAsync("bob"));
        await DefragmentAsync();
        Assert.All(names, name => Assert.True(HasPerson(name)));

        await streams.PurgeAsync(Person);
        await _cluster["n2"].Database.DeleteRangeAsync(
            new DeleteRangeRequest(Bytes($"{Person}/"), Bytes($"{Person}0")) { PreviousKeyValues = true });
        await Poll.UntilAsync("all is swept", async () => (await streams.StatisticsAsync()).Pending == 0);
        PutResult[] puts = await Task.WhenAll(_cluster.Nodes.Select(node => node.PutAsync("erased", "")));
        await _cluster["n1"].Database.CompactAsync(
            new CompactRequest(puts.Max(put => put.Header.Revision)) { Physical = true });
        Directory.CreateDirectory(_cluster.DataFolder("backups"));
        foreach (EmbeddedNode node in _cluster.Nodes)
        {
            await node.CatchUpAsync();
            await node.SaveAsync(Path.Combine(_cluster.DataFolder("backups"), node.Name));
        }

        Assert.False(HasPerson("backups"));
        await DefragmentAsync();
        await Poll.UntilAsync("no member has the person", () => !names.Any(HasPerson));

        await Task.WhenAll(names.Select(_cluster.StopAsync));
        await Task.WhenAll(names.Select(name => _cluster.StartAsync(name)));
        EmbeddedNode leader = await _cluster.LeaderAsync();
        Assert.Equal(100, (await leader.PrefixAsync("bob/")).Count);
        Assert.Equal(200, (await leader.Database.Streams().StatisticsAsync()).Events);
        await _cluster.EqualContentAsync();
    }

    private Task DefragmentAsync() => Task.WhenAll(_cluster.Nodes.Select(async node =>
    {
        await node.CatchUpAsync();
        await node.Database.DefragmentAsync();
    }));

    private async Task WriteAsync(string name)
    {
        IEventStreams streams = _cluster["n1"].Database.Streams();
        await streams.AppendAsync(new(
            name,
            [.. Enumerable.Range(1, 100).Select(i => new StreamEvent(i, Bytes(Repeat(4 * i))) { Tags = [name] })]));
        await streams.SaveSnapshotAsync(name, new StreamSnapshot(100, 0, Bytes(Repeat(150_000))));
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => _cluster["n3"].PutAsync($"{name}/{i}", Repeat(20))));
        await _cluster["n3"].PutAsync($"{name}/0", Repeat(150));
        await streams.SaveSnapshotAsync(name, new StreamSnapshot(99, 0, Bytes(Repeat(150))));

        string Repeat(int count) => string.Concat(Enumerable.Repeat(name, count));
    }

    private bool HasPerson(string directory)
    {
        try
        {
            return new DirectoryInfo(_cluster.DataFolder(directory)).GetFiles("*", SearchOption.AllDirectories)
                .Any(file => file.Length > 0 && Read(file).AsSpan().IndexOf(Bytes(Person)) >= 0);
        }
        catch (FileNotFoundException)
        {
            // The log is still being truncated.
            return true;
        }

        static byte[] Read(FileInfo file)
        {
            using FileStream stream = file.Open(FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            using var bytes = new MemoryStream();
            stream.CopyTo(bytes);
            return bytes.ToArray();
        }
    }
}
