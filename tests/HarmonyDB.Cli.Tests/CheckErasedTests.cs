using System.Text;
using System.Text.Json;
using HarmonyDB.Client;
using HarmonyDB.Persistence;
using Xunit;

namespace HarmonyDB.Cli.Tests;

[Trait("Speed", "Slow")]
public sealed class CheckErasedTests(RealCluster cluster) : IClassFixture<RealCluster>
{
    // Compressed, they lie in a leaf, in fragments, in an overflow run, and in the chunks of an upload.
    private static readonly int[] Sizes = [600, 3_000, 9_000, 17_000, 200_000, 1_500_000];

    private readonly Random _random = new(1);

    [Fact]
    public async Task CompressedEventsAndSnapshots_AreFoundInEachFile_UntilTheyAreErased()
    {
        string data = PathOf("n1"), store = PathOf("n1/store.hdb");
        IEventStreams streams = cluster.Database.Streams();
        foreach (int size in Sizes)
        {
            await streams.AppendAsync(new("person", [new(size, Compressed(size, $"event-{size}@example.org"))]));
            await streams.SaveSnapshotAsync("person", new(size, 0, Compressed(size, $"state-{size}@example.org")));
        }

        string[] texts =
            [.. Sizes.SelectMany(size => new[] { $"event-{size}@example.org", $"state-{size}@example.org" }).Order()];
        await cluster.RunAsync("snapshot", "save", PathOf("backup"));
        Assert.True(File.ReadAllBytes(PathOf("backup")).AsSpan().IndexOf("@example.org"u8) < 0);
        Assert.Equal(texts, await FindAsync(PathOf("backup"), texts));
        Assert.Equal(texts, await FindAsync(PathOf("n1/log"), texts));
        await cluster.Database.DefragmentAsync();
        Assert.Equal(texts, await FindAsync(store, texts));

        await streams.PurgeAsync("person");
        await RealCluster.UntilAsync(async () => (await streams.StatisticsAsync()).Pending == 0);
        await cluster.Nodes[0].StopAsync();
        Assert.Equal(texts, await FindAsync(store, texts));

        await cluster.StartNodeAsync(0);
        await cluster.Database.PutAsync(new PutRequest("erased"u8.ToArray(), default));
        await cluster.Database.DefragmentAsync();
        await RealCluster.UntilAsync(
            async () => (await cluster.RunAsync(["store", "check-erased", data, .. texts])).ExitCode == 0);
    }

    [Fact]
    public async Task KeysAndEscapedJson_AreFound()
    {
        await cluster.RunAsync("put", "grace-hopper", JsonSerializer.Serialize("zoë+1"));
        await cluster.RunAsync("snapshot", "save", PathOf("keys"));

        Assert.Equal(["grace-hopper", "zoë+1"], await FindAsync(PathOf("keys"), "grace-hopper", "zoë+1", "nobody"));
    }

    [Theory]
    [InlineData("""\"𠮷\" ü""")]
    [InlineData("""\"\uD842\uDFB7\" ü""")]
    public async Task EscapesOfAkkaAndOfCollections_AreFound(string stored)
    {
        await File.WriteAllTextAsync(PathOf("json"), stored);

        Assert.Single(await FindAsync(PathOf("json"), "\"𠮷\" ü"));
    }

    [Fact]
    public async Task TextAcrossTwoBlocks_AndInAPayloadWhoseEndIsOverwritten_IsFound()
    {
        byte[] payload = Compressed(3_000, $"ada-lovelace{_random.GetHexString(3_000)}");
        payload.AsSpan(^500..).Fill(0xFF);
        await File.WriteAllBytesAsync(PathOf("raw"), [.. new byte[65_533], .. "babbage"u8, .. payload]);

        Assert.Equal(["ada-lovelace", "babbage"], await FindAsync(PathOf("raw"), "ada-lovelace", "babbage"));
    }

    [Theory]
    [InlineData("1F8B0800", "ada", 1, "unpack")]
    [InlineData("504B0304", "ada", 1, "unpack")]
    [InlineData("4844424101", "ada", 1, "restore the archive")]
    [InlineData("", "ada", 2, "there is no data")]
    [InlineData("00", "", 2, "is empty")]
    public async Task WhatCannotBeSearched_DoesNotPassForClean(string hex, string text, int exitCode, string error)
    {
        await File.WriteAllBytesAsync(PathOf("other"), Convert.FromHexString(hex));

        CommandRun run = await cluster.RunAsync("store", "check-erased", PathOf("other"), text);

        Assert.Equal(exitCode, run.ExitCode);
        Assert.Contains(error, run.Error, StringComparison.Ordinal);
    }

    private string PathOf(string name) => Path.Combine(cluster.Root.FullName, name);

    private byte[] Compressed(int size, string end) =>
        new StoredPayload(1, "", Encoding.UTF8.GetBytes(_random.GetHexString(size) + end)).Compress();

    private async Task<IEnumerable<string>> FindAsync(string path, params string[] texts)
    {
        CommandRun run = await cluster.RunAsync(["store", "check-erased", "-w", "json", path, .. texts]);
        Assert.True(run.ExitCode == 1 && run.Output != "", run.Error);
        return JsonElement.Parse(run.Output).GetProperty("found").EnumerateArray()
            .Select(found => found.GetProperty("text").GetString()!).Distinct().Order();
    }
}
