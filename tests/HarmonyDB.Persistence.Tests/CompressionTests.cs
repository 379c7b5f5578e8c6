using System.Buffers.Binary;
using Akka.Actor;
using Akka.Hosting;
using HarmonyDB.Client;
using HarmonyDB.Hosting;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>Events and snapshots with <c>compress = on</c>.</summary>
[Trait("Speed", "Slow")]
public sealed class CompressionTests
{
    private const int LengthAt = 11;

    private static readonly string Text = string.Join(' ', Enumerable.Range(0, 500).Select(i => $"item-{i}"));

    [Theory]
    [InlineData(511, 0, "w", 1)]
    [InlineData(512, 0, "w", 3)]
    [InlineData(8000, 6500, Plugins.Writer, 4)]
    [InlineData(8000, 7100, Plugins.Writer, 2)]
    public void Payload_IsCompressed_IfThatSavesAnEighth(int length, int random, string writer, byte format)
    {
        byte[] bytes = new byte[length];
        new Random(1).NextBytes(bytes.AsSpan(0, random));
        var payload = new StoredPayload(7, "type", bytes, "v2", writer);

        byte[] data = payload.Compress();

        Assert.Equal(format, data[0]);
        Assert.Equal(format > 2 ? (uint)length : null, StoredPayload.InflatedLength(data));
        Assert.Equal(payload.Encode(), StoredPayload.Decode(data).Encode());
    }

    [Fact]
    public void Payload_WithAFlippedBitOrCutShort_IsNeverOtherBytes()
    {
        byte[] bytes = System.Text.Encoding.UTF8.GetBytes(Text);
        byte[] data = new StoredPayload(1, "", bytes).Compress();
        IEnumerable<byte[]> damaged = Enumerable.Range(LengthAt, data.Length - LengthAt).SelectMany<int, byte[]>(at =>
            [data[..at], [.. data[..at], (byte)(data[at] ^ (1 << (at % 8))), .. data[(at + 1)..]]]);

        Assert.All(damaged, each => Assert.True(
            Record.Exception(() => Assert.Equal(bytes, StoredPayload.Decode(each).Bytes.ToArray()))
                is null or InvalidDataException));
    }

    [Theory]
    [InlineData(600)]
    [InlineData(100 << 20)]
    [InlineData(-1)]
    public void Payload_WithAWrongLength_FailsInLittleMemory(int stated)
    {
        byte[] data = new StoredPayload(1, "", new byte[8 << 20]).Compress();
        BinaryPrimitives.WriteInt32LittleEndian(data.AsSpan(LengthAt), stated);
        long before = GC.GetAllocatedBytesForCurrentThread();

        Assert.Contains("stated length", Assert.Throws<InvalidDataException>(() => StoredPayload.Decode(data)).Message);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 1 << 20);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task Stream_IsCompressedInADirectoryOfAnOldRelease_AlsoAfterARestore(bool isConnected)
    {
        await using var nodes = new TestNodes();
        ReleasedArchive.Extract("0.2.0", nodes.Root);
        string url = $"http://127.0.0.1:{FreePorts.Take(1)[0]}";
        Plugins plugins = await StartAsync(akka => (isConnected ? akka.WithEtcdApi(url) : akka)
            .WithHarmonyDb(nodes.In("data", "")));
        var database = HarmonyDb.Get(plugins.System);
        IActorRef actor = plugins.Start("mixed");
        await actor.PersistAsync(Text);
        if (isConnected)
        {
            // The login is that of the released files.
            plugins = await StartAsync(
                akka => akka.WithHarmonyDb(db => db.ConnectionString = $"{url};Username=root;Password=root-password"));
            actor = plugins.Start("mixed");
        }

        await actor.PersistAsync(Text);
        await plugins.SaveAsync("mixed", 2, Text);
        Assert.Equal([Text, Text], await plugins.PayloadsAsync("mixed"));
        Assert.Equal(Text, (await plugins.LoadAsync("mixed"))?.Snapshot);
        string file = Path.Combine(nodes.Root, "backup");
        await DataFolder.SnapshotFile.SaveAsync(database, file);
        DataFolder.SnapshotFile.Restore(file, Path.Combine(nodes.Root, "local"));

        plugins = new Plugins(await nodes.StartLocalAsync());

        IReadOnlyList<StoredEvent> stored = await plugins.Streams.ReadAsync(new() { Stream = "mixed" }).SingleAsync();
        Assert.Equal([4, 4], stored.Select(e => (int)e.Data.Span[0]));
        Assert.Equal(3, (await plugins.Streams.LoadSnapshotAsync("mixed", new()))!.Data.Span[0]);
        Assert.Equal([Text, Text], await plugins.PayloadsAsync("mixed"));
        Assert.Equal(Text, (await plugins.LoadAsync("mixed"))?.Snapshot);
        var all = await plugins.AllAsync(plugins.Queries.CurrentAllEvents());
        Assert.Equal([Text, Text], all.TakeLast(2).Select(e => e.Event));

        async Task<Plugins> StartAsync(Func<AkkaConfigurationBuilder, AkkaConfigurationBuilder> add) =>
            new(await nodes.StartAsync(akka => add(akka)
                .WithHarmonyPersistence(new HarmonyJournalOptions { Compress = true }, new() { Compress = true })));
    }
}
