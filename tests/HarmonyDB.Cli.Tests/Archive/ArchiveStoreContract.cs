using System.Security.Cryptography;
using System.Text.Json.Nodes;
using HarmonyDB.Archive;
using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Server;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>What every store must do.</summary>
public abstract class ArchiveStoreContract : IDisposable
{
    private protected ArchivedNode Node { get; } = new();

    protected string Bucket { get; } = $"b{Guid.NewGuid():n}";

    public void Dispose() => Node.Dispose();

    [SkippableFact]
    public async Task Objects_AreCreatedOnce_ReadListedAndDeleted()
    {
        await CreateBucketAsync();
        IArchiveStore store = Open("shop");
        Assert.True(await Open("shop2").CreateAsync("1/log/9", new byte[1], default));
        Assert.Empty(await NamesAsync(store, ""));
        Assert.Null(await store.ReadAsync("1/log/1", default));

        byte[] large = RandomNumberGenerator.GetBytes(4 << 20);
        Assert.True(await store.CreateAsync("1/log/1", large.AsMemory(3..^5), default));
        Assert.False(await store.CreateAsync("1/log/1", new byte[1], default));
        byte[]? read = await store.ReadAsync("1/log/1", default);
        Assert.True(large.AsSpan(3..^5).SequenceEqual(read));
        ArchiveObject listed = await store.ListAsync("1/", default).SingleAsync();
        Assert.Equal(("1/log/1", large.Length - 8L), (listed.Name, listed.Bytes));
        Assert.InRange((DateTimeOffset.UtcNow - listed.CreatedAt).TotalMinutes, -1, 5);

        string[] names = ["1/log/1", "1/log/2", "1/log/3", "1/part/1-a", "10/log/1"];
        await Task.WhenAll(names.Skip(1).Select(name => store.CreateAsync(name, new byte[1], default)));
        Assert.Equal(names, await NamesAsync(OpenWithSmallPages("shop"), ""));
        Assert.Equal(names[..4], await NamesAsync(store, "1/"));

        await store.DeleteAsync("1/log/1", default);
        await store.DeleteAsync("1/log/1", default);
        Assert.Equal(names[1..], await NamesAsync(store, ""));
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => store.ReadAsync("1/log/2", new(canceled: true)));
    }

    [SkippableFact]
    public async Task ConcurrentCreates_HaveOneWinner()
    {
        await CreateBucketAsync();
        IArchiveStore store = Open("shop");
        await Task.WhenAll(Enumerable.Range(0, 10).Select(async name =>
        {
            bool[] created = await Task.WhenAll(
                Enumerable.Range(0, 4).Select(i => store.CreateAsync($"1/log/{name}", new[] { (byte)i }, default)));
            int winner = Assert.Single(created.Index(), result => result.Item).Index;
            Assert.Equal(new[] { (byte)winner }, await store.ReadAsync($"1/log/{name}", default));
        }));
    }

    [SkippableFact]
    public async Task MissingBucket_IsNeverAnEmptyResult()
    {
        Node.Url = UrlOf("shop");
        await Node.RunAsync(ExitCode.Unavailable, "status");
        await AssertAllFailAsync(Open("shop"), "reate it");
    }

    [SkippableFact]
    [Trait("Speed", "Slow")]
    public async Task Mistake_IsFoundInTheLog_AndUndone()
    {
        await CreateBucketAsync();
        Node.Url = UrlOf("shop");
        byte[] key = [.. "orders/1"u8];
        await using (HarmonyNode old = await Node.StartAsync("old"))
        {
            IHarmonyDb database = old.Database.WithTimeout(RealCluster.Timeout);
            await database.PutAsync(new PutRequest(key, key));
            await database.MarkArchiveAsync("good");
            await database.DeleteRangeAsync(new DeleteRangeRequest("a"u8.ToArray(), "z"u8.ToArray()));
            await database.MarkArchiveAsync("bad");
        }

        string log = await Node.OutputAsync("log", "--prefix", "orders/2", "-w", "json");
        Assert.StartsWith("0 keys", await Node.OutputAsync("verify"));
        await Node.OutputAsync(
            "restore", "--data-dir", Node.PathOf("new"), "--time", (string)JsonNode.Parse(log)!["time"]!, "--take-over",
            "--name", "n0", "--raft-address", Node.Address(0));

        await using HarmonyNode restored = await Node.StartAsync("new");
        await restored.Database.MarkArchiveAsync("restored");
        Assert.Equal(1, (await restored.Database.RangeAsync(new RangeRequest(key))).Count);
        Assert.Matches("^1 keys.*timeline 2", await Node.OutputAsync("verify"));
    }

    protected static string Server(string variable) => Environment.GetEnvironmentVariable(variable)
        ?? throw new SkipException("Needs the servers that tests/scripts/delivery/archive-stores.sh starts.");

    protected static Task AssertAllFailAsync(IArchiveStore store, string text, bool isTransient = false)
    {
        Func<Task>[] requests =
        [
            () => NamesAsync(store, ""),
            () => store.ReadAsync("a", default),
            () => store.DeleteAsync("a", default),
            () => store.CreateAsync("a", new byte[1], default),
        ];
        return Task.WhenAll(requests.Select(request => AssertFailsAsync(Task.Run(request), text, isTransient)));
    }

    protected static async Task AssertFailsAsync(Task request, string text, bool isTransient)
    {
        IOException error = await Assert.ThrowsAnyAsync<IOException>(() => request);
        Assert.True(isTransient == error is ArchiveStoreException { IsTransient: true }, error.Message);
        Assert.Contains(text, error.Message);
        Assert.DoesNotContain("hush", error.ToString());
    }

    protected static async Task<string[]> NamesAsync(IArchiveStore store, string prefix) =>
        await store.ListAsync(prefix, default).Select(found => found.Name).Order(StringComparer.Ordinal).ToArrayAsync();

    protected abstract Task CreateBucketAsync();

    protected abstract string UrlOf(string prefix);

    /// <summary>A store on the test's own client, whose listings have two objects on a page.</summary>
    protected virtual IArchiveStore OpenWithSmallPages(string prefix) => Open(prefix);

    private IArchiveStore Open(string prefix) => ArchiveStores.Open(new ArchiveOptions { Url = UrlOf(prefix) });
}

public sealed class DirectoryStoreTests : ArchiveStoreContract
{
    protected override Task CreateBucketAsync()
    {
        Directory.CreateDirectory(UrlOf("shop"));
        Directory.CreateDirectory(UrlOf("shop2"));
        return Task.CompletedTask;
    }

    protected override string UrlOf(string prefix) => Node.PathOf(prefix);
}
