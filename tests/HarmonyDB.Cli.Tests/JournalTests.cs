using System.Net;
using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using Xunit;

namespace HarmonyDB.Cli.Tests;

/// <summary>The journal service, through the network client and JSON.</summary>
[Trait("Speed", "Slow")]
public sealed partial class JournalTests(RealCluster cluster) : IClassFixture<RealCluster>, IDisposable
{
    private readonly HarmonyDbClient _client = new(new EtcdClientOptions
    {
        Endpoints = [cluster.Endpoint(1), cluster.Endpoint(2), cluster.Endpoint(0)],
        RequestTimeout = RealCluster.Timeout,
        ConnectTimeout = RealCluster.Timeout,
    });

    public void Dispose() => _client.Dispose();

    [Fact]
    public async Task Client_WritesAndReads_LikeANode()
    {
        (IEventStreams remote, IEventStreams local) = (_client.Streams("same"), cluster.Database.Streams("same"));
        await FillAsync(remote);

        Assert.Equal(await DescribeAsync(local), await DescribeAsync(remote));
        Assert.Equal(new AppendResult(false, 9, 63), await remote.AppendAsync(new("gap", [new(9, default)])));
        Assert.Equal(new StreamInfo("s0", 20, 5), await remote.GetAsync("s0"));
        Assert.Equal(Hash(Bytes(3 << 20)), Hash((await remote.LoadSnapshotAsync("s0", new()))!.Data));
        Assert.Null(await remote.LoadSnapshotAsync("s0", new() { MinTimestamp = 1000 }));
        EventQuery[] queries =
        [
            new() { Tag = "even", Last = 3 }, new() { Stream = "s1", After = 4, Through = 9 }, new() { Last = 0 },
            new() { After = 7, Limit = 2 }, new() { Stream = "none", Last = 2 },
            new() { Last = 5, Through = 30, Limit = 2 },
        ];
        foreach (EventQuery query in queries)
        {
            Assert.Equal(await EventsAsync(local, query), await EventsAsync(remote, query));
        }

        StreamListPage first = await remote.ListPagesAsync(new() { Limit = 2 }).SingleAsync();
        StreamListPage rest = await remote.ListPagesAsync(new() { After = first.Cursor }).SingleAsync();
        Assert.Equal(await local.ListAsync().ToListAsync(), first.Streams.Concat(rest.Streams));

        await remote.DeleteSnapshotsAsync("s0", new() { MinSequenceNumber = 5 });
        Assert.Equal([new SnapshotInfo(0, -1, 0)], await remote.ListSnapshotsAsync("s0", new()).ToListAsync());
    }

    [Fact]
    public async Task Client_InvalidWrites_AreRejected()
    {
        IEventStreams remote = _client.Streams("invalid");
        StreamEvent[] descending = [new(2, Bytes(1 << 20)), new(1, default)];
        await Assert.ThrowsAsync<InvalidRequestException>(() => remote.AppendAsync(new("a", descending)));
        await Assert.ThrowsAsync<InvalidRequestException>(() => remote.AppendAsync(new("\ud800", [new(1, default)])));
        await Assert.ThrowsAsync<InvalidRequestException>(() => remote.SaveSnapshotAsync("a", new(-1, 0, default)));
        await Assert.ThrowsAsync<InvalidRequestException>(
            () => remote.ImportAsync(new(0, []) { LastPosition = long.MaxValue }));
        await Assert.ThrowsAsync<InvalidRequestException>(() => EventsAsync(remote, new() { Tag = "" }));
        await Assert.ThrowsAsync<InvalidRequestException>(() => _client.Streams(new string('j', 65)).StatisticsAsync());
        Assert.Equal(0, (await remote.StatisticsAsync()).Streams);
    }

    [Fact]
    public async Task LiveQuery_WhoseNodeStops_MissesAndRepeatsNothing()
    {
        using var deadline = new CancellationTokenSource(RealCluster.Timeout);
        IEventStreams local = cluster.Database.Streams("live");
        await local.AppendAsync(new("a", [new(1, default), new(2, default)]));
        await using IAsyncEnumerator<StoredEvent> events = _client.Streams("live")
            .ReadAsync(new() { Last = 1, Limit = 4, Follow = true }, deadline.Token).SelectMany(page => page)
            .GetAsyncEnumerator();
        Assert.True(await events.MoveNextAsync());
        List<long> seen = [events.Current.SequenceNumber];

        await cluster.Nodes[1].StopAsync();
        await local.AppendAsync(new("a", [new(3, default), new(4, default), new(5, default), new(6, default)]));
        while (await events.MoveNextAsync())
        {
            seen.Add(events.Current.SequenceNumber);
        }

        await cluster.StartNodeAsync(1);
        await cluster.Nodes[1].Database.WithTimeout(RealCluster.Timeout).Streams().StatisticsAsync();
        Assert.Equal([2, 3, 4, 5], seen);
    }

    [Theory]
    [InlineData("ids", "", HttpStatusCode.OK, "{'streams':[{'name':'a','highest_sequence_number':'1'}],'cursor':'1',")]
    [InlineData("events", ",'tag':'t'", HttpStatusCode.OK,
        "'position':'1','sequence_number':'1','tags':['t'],'data':'aGk='")]
    [InlineData("stats", "", HttpStatusCode.OK, "{'position':'1','streams':'1','events':'1',")]
    [InlineData("events", ",'tag':'t','stream':'a'", HttpStatusCode.BadRequest, "a stream or a tag")]
    [InlineData("write", ",'stream':'a','purge':false", HttpStatusCode.BadRequest, "no action")]
    public async Task JsonRoutes_ServeTheJournal(string route, string fields, HttpStatusCode status, string expected)
    {
        await cluster.Database.Streams("json").AppendAsync(new("a", [new(1, "hi"u8.ToArray()) { Tags = ["t"] }]));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        using var body = new StringContent(("{'journal':'json'" + fields + "}").Replace('\'', '"'));
        using HttpResponseMessage response = await http.PostAsync(
            $"http://{cluster.Endpoint(0)}/v3/journal/{route}", body);

        Assert.Equal(status, response.StatusCode);
        Assert.Contains(
            expected.Replace('\'', '"'), await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private static byte[] Bytes(int count)
    {
        byte[] bytes = new byte[count];
        new Random(count).NextBytes(bytes);
        return bytes;
    }

    // Interleaved streams, a large event, deletes, a gap, snapshots, and a purge of the last position.
    private static async Task FillAsync(IEventStreams streams)
    {
        for (int sequence = 1; sequence <= 20; sequence += 2)
        {
            for (int stream = 0; stream < 3; stream++)
            {
                StreamEvent odd = new(sequence, Bytes(sequence - 1)) { Timestamp = long.MaxValue - sequence };
                StreamEvent even = new(
                    sequence + 1, Encoding.UTF8.GetBytes($"e{sequence + 1}"))
                { Tags = ["even", "ü\n"] };
                await streams.AppendAsync(new($"s{stream}", [odd, even]));
            }
        }

        await streams.AppendAsync(new("gap", [new(3, Bytes(3 << 20))]) { LastSequenceNumber = 9 });
        await streams.AppendAsync(new("deleted", [new(1, default)]));
        await streams.AppendAsync(new("purged", [new(1, default)]));
        await streams.DeleteAsync("s0", 5);
        await streams.DeleteAsync("deleted", 1);
        await streams.PurgeAsync("purged");
        await streams.SaveSnapshotAsync("s0", new(0, -1, default));
        await streams.SaveSnapshotAsync("s0", new(5, 77, Bytes(3 << 20)));
        await streams.SaveSnapshotAsync("only-snapshot", new(2, 78, Bytes(10)));
    }

    private static string Hash(ReadOnlyMemory<byte> data) => $"{System.IO.Hashing.XxHash3.HashToUInt64(data.Span)}";

    private static async Task<List<string>> EventsAsync(IEventStreams streams, EventQuery query) =>
        await streams.ReadAsync(query).SelectMany(page => page)
            .Select(e =>
                $"{e.Stream}@{e.Position} {e.SequenceNumber} {e.Timestamp} {string.Join(',', e.Tags)} {Hash(e.Data)}")
            .ToListAsync();

    private static async Task<List<string>> DescribeAsync(IEventStreams streams)
    {
        List<string> lines =
            [.. await EventsAsync(streams, new()), .. await EventsAsync(streams, new() { Tag = "even" })];
        lines.Add($"position {(await streams.StatisticsAsync()).Position}");
        await foreach (StreamInfo stream in streams.ListAsync().OrderBy(s => s.Name, StringComparer.Ordinal))
        {
            lines.Add(stream.ToString());
            await foreach (SnapshotInfo info in streams.ListSnapshotsAsync(stream.Name, new()))
            {
                var criteria = new SnapshotCriteria { MaxSequenceNumber = info.SequenceNumber };
                StreamSnapshot? snapshot = await streams.LoadSnapshotAsync(stream.Name, criteria);
                lines.Add($"{info} {snapshot!.Timestamp} {Hash(snapshot.Data)}");
            }
        }

        return lines;
    }
}
