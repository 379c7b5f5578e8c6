using HarmonyDB.Client;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Tests.EndToEnd;

/// <summary>A node of three whose files are damaged while it is down.</summary>
[Trait("Speed", "Slow")]
public sealed class DamageEndToEndTests(EmbeddedCluster cluster) : IClassFixture<EmbeddedCluster>
{
    private const int TestTimeoutMilliseconds = 90_000;

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task W4_LogIsDamaged_NodeComesBackAsANewMemberWithAllThatWasWritten()
    {
        for (int i = 0; i < 50; i++)
        {
            await cluster["n1"].PutAsync($"k{i}", $"v{i}");
        }

        await cluster["n3"].CatchUpAsync();
        ulong before = (await cluster["n3"].Database.StatusAsync()).Header.MemberId;
        await cluster.StopAsync("n3");
        byte[] bytes = await DamageLogAsync("n3");

        EmbeddedNode back = await cluster.StartAsync("n3");
        await Poll.UntilAsync(
            "n3 is a member again", async () => (await back.Database.StatusAsync()).Header.MemberId > before);
        await cluster.LeaderAsync();
        await cluster.EqualContentAsync();
        Assert.Equal("v49", await back.GetAsync("k49"));

        string[] kept = Directory.GetFiles(Path.Combine(cluster.DataFolder("n3"), "quarantine"));
        Assert.Contains(
            kept,
            f => f.EndsWith(".log", StringComparison.Ordinal) && File.ReadAllBytes(f).AsSpan().SequenceEqual(bytes));
        NodeStatus status = await back.Database.StatusAsync();
        Assert.Equal([1ul, 2ul, status.Header.MemberId], status.Members.Select(m => m.Id).Order());
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task W4_LogIsDamagedAndTheOthersAreAway_NodeDoesNotSayThatNothingIsThere()
    {
        await cluster["n1"].PutAsync("a", "1");
        await cluster.EqualContentAsync();
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            await cluster.StopAsync(name);
        }

        await DamageLogAsync("n3");
        EmbeddedNode alone = await cluster.StartAsync("n3");
        await Assert.ThrowsAsync<RequestTimeoutException>(() => alone.PrefixAsync("a", serializable: true));

        await cluster.StartAsync("n1");
        await cluster.StartAsync("n2");
        long? found = null;
        await Poll.UntilAsync("n3 answers", async () => (found = await CountAsync(alone, "a")) is not null);
        Assert.Equal(1, found);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task W4_StoreIsDamaged_NodeAnswersOnceAllIsApplied()
    {
        const int Keys = 2_000;
        await Task.WhenAll(
            Enumerable.Range(0, Keys).Select(i => cluster["n1"].PutAsync($"s{i}", new string('v', 1_000))));
        await cluster.EqualContentAsync();
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            await cluster.StopAsync(name);
        }

        await File.WriteAllBytesAsync(Path.Combine(cluster.DataFolder("n3"), "store.damaged"), []);
        EmbeddedNode alone = await cluster.StartAsync("n3");
        Assert.Null(await CountAsync(alone, "s"));

        // Some of it is in the store when it starts the next time, and that is no more the current state than nothing
        // is.
        await Poll.UntilAsync(
            "n3 has applied something", async () => (await alone.Database.StatusAsync()).AppliedIndex > 0);
        await cluster.StopAsync("n3");
        alone = await cluster.StartAsync("n3");
        Assert.True((await alone.Database.StatusAsync()).AppliedIndex > 0);
        Assert.Null(await CountAsync(alone, "s"));

        // Not all that is in its log is known there to be committed.
        await cluster.StartAsync("n1");
        await cluster.StartAsync("n2");
        long? found = null;
        await Poll.UntilAsync("n3 answers", async () => (found = await CountAsync(alone, "s")) is not null);
        Assert.Equal(Keys, found);

        // What it has caught up with is durable once it has stopped: it needs no peer to serve reads.
        foreach (string name in (string[])["n1", "n2", "n3"])
        {
            await cluster.StopAsync(name);
        }

        Assert.Equal(Keys, await CountAsync(await cluster.StartAsync("n3"), "s"));
        await cluster.StartAsync("n1");
        await cluster.StartAsync("n2");
    }

    // Null while the node refuses.
    private static async Task<long?> CountAsync(EmbeddedNode node, string prefix)
    {
        try
        {
            return (await node.PrefixAsync(prefix, serializable: true)).Count;
        }
        catch (RequestTimeoutException)
        {
            return null;
        }
    }

    private Task<byte[]> DamageLogAsync(string node) => DamageEndOfLogAsync(cluster.DataFolder(node));

    /// <summary>Damages a stopped node's log beyond repair, and returns the segment's new content.</summary>
    internal static async Task<byte[]> DamageEndOfLogAsync(string directory)
    {
        string segment = Directory.GetFiles(Path.Combine(directory, "log"), "*.log")
            .Order(StringComparer.Ordinal)
            .Last();
        byte[] bytes = await File.ReadAllBytesAsync(segment);

        // The last batch, in front of the marks that vouch for it. No later record says what it held.
        bytes.AsSpan(Array.FindLastIndex(bytes, b => b != 0) - 160, 100).Clear();
        await File.WriteAllBytesAsync(segment, bytes);
        return bytes;
    }
}
