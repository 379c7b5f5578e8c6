using System.Buffers;
using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using Akka.Configuration;
using Google.Protobuf;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Json;
using HarmonyDB.Server.Services;
using HarmonyDB.Testing;
using Xunit;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Tests;

/// <summary>Large responses, against a whole node: they wait for budget, or are sent in pieces.</summary>
public sealed class LargeAnswerTests : IClassFixture<LargeAnswerTests.FullNode>
{
    private const int TestTimeoutMilliseconds = 60_000;
    private const int Keys = 2_500;
    private const int ValueBytes = 200;

    // More than the 64 KiB that a caller takes without reading, less than what is sent in pieces.
    private const int UnreadBytes = 100 * 1024;

    // A caller must read the headers within it, also on a busy machine.
    private static readonly TimeSpan ShortSendTimeout = TimeSpan.FromSeconds(3);
    private static readonly ByteString First = ByteString.CopyFromUtf8("k");
    private static readonly ByteString End = ByteString.CopyFromUtf8("l");

    private readonly FullNode _full;

    public LargeAnswerTests(FullNode full)
    {
        _full = full;
    }

    private EtcdClient Client => _full.Client!;

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S1_MoreReadsThanThereIsRoomFor_AreAllAnswered_AndGiveTheirMemoryBack()
    {
        var answers = new AnswerBudget(1 << 20);
        await using var server = await ServeAsync(answers, TimeSpan.FromMinutes(1));
        using var client = Connect(server);

        // 200 keys take 105 KB and are read in memory; 300 are sent from a snapshot.
        await Task.WhenAll(Enumerable.Range(0, 80).Select(async i =>
        {
            var range = new Etcd.RangeRequest { Key = First, RangeEnd = End, Limit = i % 2 == 0 ? 200 : 300 };
            var response = i % 4 < 2
                ? await client.RangeAsync(range)
                : (await client.TxnAsync(new() { Success = { new RequestOp { RequestRange = range } } }))
                    .Responses[0].ResponseRange;
            Assert.Equal(range.Limit, response.Kvs.Count);
        }));
        await UntilFreeAsync(answers);
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(EtcdMethods.Range)]
    [InlineData(EtcdMethods.RangeStream)]
    [InlineData("/v3/kv/range")]
    public async Task S1_AReadWithoutRoom_WaitsForIt(string path)
    {
        var answers = new AnswerBudget(1 << 20);
        await using var server = await ServeAsync(answers, TimeSpan.FromMinutes(1));
        using var others = answers.Begin();
        others.Take(0, answers.BytesMaximum);

        var asking = AskAsync(server, path, new Etcd.RangeRequest { Key = First, RangeEnd = End, Limit = 100 });
        await Poll.UntilAsync("the read waits", () => answers.HasWaiters);

        others.Dispose();
        using var response = await asking;
        Assert.InRange((await response.Content.ReadAsByteArrayAsync()).Length, 100 * ValueBytes, int.MaxValue);
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(EtcdMethods.Range, """{"key":"aw==","rangeEnd":"bA=="}""")]
    [InlineData(
        EtcdMethods.Range, """{"key":"aw==","rangeEnd":"bA==","sortOrder":"DESCEND","limit":1200,"revision":2000}""")]
    [InlineData(
        EtcdMethods.Range, """{"key":"aw==","rangeEnd":"bA==","sortOrder":"DESCEND","sortTarget":"MOD","limit":300}""")]
    [InlineData(EtcdMethods.Txn, """
        {"success":[{"requestRange":{"key":"aw==","rangeEnd":"bA==","countOnly":true}},{"requestRange":{"key":"eA=="}},
        {"requestTxn":{"success":[{"requestRange":{"key":"aw==","rangeEnd":"bA==","limit":400}}]}},{"requestTxn":{}},
        {"requestRange":{"key":"azAwMDA3"}}]}
        """)]
    [Trait("Speed", "Slow")]
    public async Task S1_AResponseFromASnapshot_IsTheOneFromMemory(string path, string json)
    {
        var database = _full.Node!.Database;
        IMessage request = path == EtcdMethods.Txn
            ? Etcd.TxnRequest.Parser.ParseJson(json)
            : Etcd.RangeRequest.Parser.ParseJson(json);
        IMessage expected = request is Etcd.TxnRequest txn
            ? (await database.TxnAsync(txn.ToRequest())).ToWire()
            : (await database.RangeAsync(((Etcd.RangeRequest)request).ToRequest())).ToWire();
        var expectedJson = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(expectedJson, ProtoJson.WriterOptions))
        {
            ProtoJson.Write(writer, expected);
        }

        // The larger budget sends pieces from memory.
        foreach (var budget in new[] { 256 << 10, 64 << 20 })
        {
            await using var server = await ServeAsync(new AnswerBudget(budget), TimeSpan.FromMinutes(1));
            using var grpc = await AskAsync(server, path, request);
            Assert.True(GrpcFrame.TryRead(new(await grpc.Content.ReadAsByteArrayAsync()), int.MaxValue, out var bytes));
            Assert.Equal(expected, expected.Descriptor.Parser.ParseFrom(bytes));
            Assert.Equal(expected.CalculateSize(), bytes.Length);

            using var gateway = await AskAsync(
                server, path == EtcdMethods.Txn ? "/v3/kv/txn" : "/v3/kv/range", request);
            Assert.Equal(Encoding.UTF8.GetString(expectedJson.WrittenSpan), await gateway.Content.ReadAsStringAsync());
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S1_AnAnswerLargerThanTheBudget_ComesFromOneSnapshot()
    {
        var database = _full.Node!.Database;
        await Task.WhenAll(Enumerable.Range(0, 16).Select(i => database.PutAsync(
            Encoding.UTF8.GetBytes($"large{i:d2}"), new byte[200 * 1024])));
        var all = new Etcd.RangeRequest
        {
            Key = ByteString.CopyFromUtf8("large"),
            RangeEnd = ByteString.CopyFromUtf8("largf"),
        };
        var pieces = await StreamAsync(all);
        var answers = new AnswerBudget(1 << 20);
        await using var server = await ServeAsync(answers, TimeSpan.FromMinutes(1));
        using var unread = await AskAsync(
            server,
            EtcdMethods.Range,
            new Etcd.RangeRequest(all) { SortTarget = Etcd.RangeRequest.Types.SortTarget.Value });
        Assert.InRange(answers.Bytes, 1, 256 * 1024);
        await database.DeleteRangeAsync(new Db.DeleteRangeRequest(all.Key.Memory, all.RangeEnd.Memory));

        var whole = RangeResponse.Parser.ParseFrom(
            (await unread.Content.ReadAsByteArrayAsync()).AsSpan(GrpcFrame.PrefixBytes));
        Assert.Equal(pieces.SelectMany(piece => piece.Kvs), whole.Kvs);
        Assert.Equal(16, pieces.Sum(p => p.Kvs.Count));
        Assert.All(pieces, p => Assert.InRange(p.CalculateSize(), 0, 256 * 1024));
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(RangeSortTarget.Key, RangeSortOrder.Descend)]
    [InlineData(RangeSortTarget.Mod, RangeSortOrder.Ascend)]
    [InlineData(RangeSortTarget.Mod, RangeSortOrder.Descend)]
    [InlineData(RangeSortTarget.Version, RangeSortOrder.Descend)]
    [InlineData(RangeSortTarget.Value, RangeSortOrder.Ascend)]
    [InlineData(RangeSortTarget.Value, RangeSortOrder.None)]
    public async Task S1_ASortedReadWithALimit_TakesMemoryForTheLimitOnly(RangeSortTarget target, RangeSortOrder order)
    {
        // A sorted response of three keys takes 3.3 KB at most; all 2,500 sorted take 800 KB.
        var request = new Db.RangeRequest("k"u8.ToArray(), "l"u8.ToArray()) { SortTarget = target, SortOrder = order };
        var all = await _full.Node!.Database.RangeAsync(request);
        using var share = new AnswerBudget(4 * 1024).Begin();
        var best = await _full.Node.Database.RangeAsync(request with { Limit = 3, Share = share });
        Assert.Equal(all.KeyValues.Take(3).Select(k => k.Key.ToArray()), best.KeyValues.Select(k => k.Key.ToArray()));
        Assert.Equal((true, (long)Keys), (best.More, best.Count));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S1_TheKeysOfALease_CountAsOtherAnswers()
    {
        // There is room for three keys of one byte.
        await using var server = await ServeAsync(new AnswerBudget(1_000), TimeSpan.FromMinutes(1));
        using var client = Connect(server);
        var lease = (await client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 })).ID;
        var request = new LeaseTimeToLiveRequest { ID = lease, Keys = true };
        foreach (var key in new[] { "1", "2", "3" })
        {
            await client.PutAsync(new Etcd.PutRequest { Key = ByteString.CopyFromUtf8(key), Lease = lease });
            Assert.Equal(key, (await client.LeaseTimeToLiveAsync(request)).Keys[^1].ToStringUtf8());
        }

        await client.PutAsync(new Etcd.PutRequest { Key = ByteString.CopyFromUtf8("4"), Lease = lease });
        Assert.Equal(
            GrpcStatusCode.ResourceExhausted,
            (await Assert.ThrowsAsync<EtcdException>(() => client.LeaseTimeToLiveAsync(request))).StatusCode);
        Assert.Empty((await client.LeaseTimeToLiveAsync(new LeaseTimeToLiveRequest { ID = lease })).Keys);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S1_TheListOfLeases_CountsAsOtherAnswers()
    {
        // There is room for twelve leases, with those of other tests.
        await using var server = await ServeAsync(new AnswerBudget(1_000), TimeSpan.FromMinutes(1));
        using var client = Connect(server);
        var lease = (await client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 })).ID;
        Assert.Contains(lease, (await client.LeaseLeasesAsync(new LeaseLeasesRequest())).Leases.Select(l => l.ID));

        await Task.WhenAll(
            Enumerable.Range(0, 12).Select(_ => client.LeaseGrantAsync(new LeaseGrantRequest { TTL = 600 })));
        Assert.Equal(
            GrpcStatusCode.ResourceExhausted,
            (await Assert.ThrowsAsync<EtcdException>(() => client.LeaseLeasesAsync(new LeaseLeasesRequest())))
                .StatusCode);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S1_AnAnswerThatIsNotRead_CountsUntilItIs()
    {
        var answers = new AnswerBudget(3 << 20);
        await using var server = await ServeAsync(answers, TimeSpan.FromMinutes(1));

        using var response = await AskAsync(server, EtcdMethods.Range, await PutUnreadAsync());
        Assert.InRange(answers.Bytes, UnreadBytes, 128 * 1024);
        Assert.InRange((await response.Content.ReadAsByteArrayAsync()).Length, UnreadBytes, 128 * 1024);
        await UntilFreeAsync(answers);
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(EtcdMethods.Range, true)]
    [InlineData(EtcdMethods.Range, false)]
    [InlineData(EtcdMethods.RangeStream, true)]
    [InlineData("/v3/kv/range", false)]
    [Trait("Speed", "Slow")]
    public async Task S1_ACallerThatStopsReading_IsCutOff_AndItsMemoryIsFree(string path, bool isLarge)
    {
        var answers = new AnswerBudget(3 << 20);
        await using var server = await ServeAsync(answers, ShortSendTimeout);
        using var response = await AskAsync(
            server, path, isLarge ? new Etcd.RangeRequest { Key = First, RangeEnd = End } : await PutUnreadAsync());
        var body = await response.Content.ReadAsStreamAsync();
        await UntilBegunAsync(body);
        await UntilFreeAsync(answers);
        await Assert.ThrowsAnyAsync<IOException>(() => body.CopyToAsync(Stream.Null));
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(EtcdMethods.Put)]
    [InlineData(EtcdMethods.DeleteRange)]
    [InlineData(EtcdMethods.Txn)]
    [InlineData("/v3/kv/txn")]
    [Trait("Speed", "Slow")]
    public async Task S1_AWriterThatStopsReading_CountsAsACallUntilItIsCutOff(string path)
    {
        await using var server = await ServeAsync(new AnswerBudget(3 << 20), ShortSendTimeout, callsMax: 1);
        var read = await PutUnreadAsync();
        var put = new Etcd.PutRequest { Key = read.Key, IgnoreValue = true, PrevKv = true };
        using var response = await AskAsync(server, path, path switch
        {
            EtcdMethods.Put => put,
            EtcdMethods.DeleteRange => new Etcd.DeleteRangeRequest { Key = read.Key, PrevKv = true },
            _ => new Etcd.TxnRequest
            {
                Success = { new RequestOp { RequestPut = put }, new RequestOp { RequestRange = read } },
            },
        });

        // Refused, as too many requests, until then.
        await Poll.UntilAsync("the call has ended", IsFreeAsync);

        await Assert.ThrowsAnyAsync<IOException>(
            async () => await (await response.Content.ReadAsStreamAsync()).CopyToAsync(Stream.Null));

        async Task<bool> IsFreeAsync()
        {
            using var other = await AskAsync(server, EtcdMethods.Range, new Etcd.RangeRequest { Key = First });
            return (await other.Content.ReadAsByteArrayAsync()).Length > 0;
        }
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(EtcdMethods.Range)]
    [InlineData(EtcdMethods.RangeStream)]
    [Trait("Speed", "Slow")]
    public async Task S1_ACallerThatReadsALargeValueSlowly_GetsItWhole(string path)
    {
        const int valueBytes = 1 << 20;
        var answers = new AnswerBudget(3 << 20);
        await using var server = await ServeAsync(answers, ShortSendTimeout);
        await _full.Node!.Database.PutAsync("slow"u8.ToArray(), new byte[valueBytes]);
        var smaller = await PutUnreadAsync();
        using var slow = await AskAsync(server, path, new Etcd.RangeRequest { Key = ByteString.CopyFromUtf8("slow") });
        var body = await slow.Content.ReadAsStreamAsync();
        await body.ReadExactlyAsync(new byte[1]);
        var taken = answers.Bytes;

        // A later client that requests less is disconnected first.
        using var stopped = await AskAsync(server, EtcdMethods.Range, smaller);
        await UntilFreeAsync(answers, taken);
        await body.ReadExactlyAsync(new byte[valueBytes]);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task S1_CallersThatStopReadingTheirSnapshots_GiveTheirTurnsBack()
    {
        await using var server = await ServeAsync(new AnswerBudget(3 << 20), ShortSendTimeout);
        var stuck = await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => AskAsync(server, EtcdMethods.Snapshot, new SnapshotRequest())));
        foreach (var response in stuck)
        {
            await UntilBegunAsync(await response.Content.ReadAsStreamAsync());
        }

        while (true)
        {
            try
            {
                await Client.HashKVAsync(_full.Node!.ClientEndpoint, new HashKVRequest());
                break;
            }
            catch (EtcdException exception) when (exception.StatusCode == GrpcStatusCode.ResourceExhausted)
            {
                // The turns are still taken.
            }
        }

        Array.ForEach(stuck, response => response.Dispose());
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData(0, 0, false, false)]
    [InlineData(1_200, 0, false, false)]
    [InlineData(Keys, 0, true, false)]
    [InlineData(Keys - 1, 0, true, false)]
    [InlineData(1_000, 0, false, false)]
    [InlineData(0, 1_500, false, false)]
    [InlineData(0, 0, false, true)]
    [Trait("Speed", "Slow")]
    public async Task RangeStream_Merged_IsTheAnswerOfRange(long limit, long revision, bool keysOnly, bool countOnly)
    {
        var request = new Etcd.RangeRequest
        {
            Key = First,
            RangeEnd = End,
            Limit = limit,
            Revision = revision,
            KeysOnly = keysOnly,
            CountOnly = countOnly,
        };
        var pieces = await StreamAsync(request);
        Assert.All(pieces.SkipLast(1), p => Assert.Equal((null, false, 0L), (p.Header, p.More, p.Count)));
        var merged = new RangeResponse();
        pieces.ForEach(merged.MergeFrom);
        Assert.Equal(await Client.RangeAsync(request), merged);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task RangeStream_OfOneKeyAndOfNone_IsOnePiece()
    {
        var one = Assert.Single(await StreamAsync(new Etcd.RangeRequest { Key = ByteString.CopyFromUtf8("k00007") }));
        var none = Assert.Single(await StreamAsync(new Etcd.RangeRequest { Key = ByteString.CopyFromUtf8("x") }));
        Assert.Equal((1, 1L, 0, 0L), (one.Kvs.Count, one.Count, none.Kvs.Count, none.Count));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task RangeStream_OutOfKeyOrderOrFiltered_IsUnimplementedAsInEtcd()
    {
        foreach (var request in new[]
        {
            new Etcd.RangeRequest { Key = First, SortOrder = Etcd.RangeRequest.Types.SortOrder.Descend },
            new Etcd.RangeRequest { Key = First, SortTarget = Etcd.RangeRequest.Types.SortTarget.Mod },
            new Etcd.RangeRequest { Key = First, MinModRevision = 2 },
            new Etcd.RangeRequest { Key = First, MaxCreateRevision = 2 },
        })
        {
            Assert.Equal(
                GrpcStatusCode.Unimplemented,
                (await Assert.ThrowsAsync<EtcdException>(() => StreamAsync(request))).StatusCode);
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task S2_ManyWatchersOfALargeValueDoNotRead_WhoReadsIsToldAtOnce()
    {
        var callers = new List<EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse>>();
        try
        {
            for (var i = 0; i < 3 * WholeRevisions.Max; i++)
            {
                callers.Add(await WatchAsync("watched"));
            }

            var value = new byte[3 * UnreadBytes];
            await _full.Node!.Database.PutAsync(Encoding.UTF8.GetBytes("watched"), value);
            callers.Add(await WatchAsync("watched"));
            for (var i = 0; i < 3; i++)
            {
                value[0]++;
                await _full.Node.Database.PutAsync(Encoding.UTF8.GetBytes("watched"), value);

                // Less than it takes to cut the others off.
                var told = await callers[^1].ReadAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(20));
                Assert.Equal(value, Assert.Single(told!.Events).Kv.Value.ToByteArray());
            }
        }
        finally
        {
            callers.ForEach(caller => caller.Dispose());
        }
    }

    // Waits for the first byte of an answer whose rest will not be read.
    private static async Task UntilBegunAsync(Stream body)
    {
        try
        {
            await body.ReadExactlyAsync(new byte[1]);
        }
        catch (HttpProtocolException)
        {
            // On a busy machine the caller is cut off before this first read.
        }
    }

    private static EtcdClient Connect(HarmonyServer server) => new(new EtcdClientOptions
    {
        UseSession = false,
        Endpoints = [server.Endpoint.ToString()],
        RequestTimeout = TimeSpan.FromSeconds(30),
        ConnectTimeout = TimeSpan.FromSeconds(30),
    });

    private static Task UntilFreeAsync(AnswerBudget answers, long left = 0) =>
        Poll.UntilAsync("the memory is free", () => answers.Bytes <= left).WaitAsync(TimeSpan.FromSeconds(20));

    private async Task<Etcd.RangeRequest> PutUnreadAsync()
    {
        await _full.Node!.Database.PutAsync("unread"u8.ToArray(), new byte[UnreadBytes]);
        return new Etcd.RangeRequest { Key = ByteString.CopyFromUtf8("unread") };
    }

    /// <summary>One more server for the node's database.</summary>
    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task S2_SlowReadersOfQueries_BeyondTheBudget_AreDisconnected_AndResumeWithoutAGap()
    {
        const int Events = 500;
        IHarmonyDb database = _full.Node!.Database;
        await database.WithTimeout(TimeSpan.FromMinutes(1)).Streams()
            .AppendAsync(new("slow", [.. Enumerable.Range(1, Events).Select(i => new StreamEvent(i, new byte[8000]))]));
        var journal = new JournalService(database, TimeSpan.FromMinutes(1)) { Pages = new(300_000, TimeSpan.Zero) };
        await using var server = await HarmonyServer.StartAsync(
            database, new(Journal.JournalReflection.Descriptor.Services, journal.Methods), new() { Port = 0 }, default);
        using var client = new HarmonyDbClient(
            new EtcdClientOptions { Endpoints = [$"{server.Endpoint}"], RequestTimeout = TimeSpan.FromMinutes(1) });
        var query = new EventQuery { Stream = "slow", Follow = true };
        var resume = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        Task<List<long>[]> readers = Task.WhenAll(ReadAsync(), ReadAsync());
        await Poll.UntilAsync("a reader is disconnected", async () =>
            (await _full.Http.GetStringAsync(new Uri(server.Url, "/metrics"))).Split('\n').Any(line =>
                line.StartsWith("grpc_server_handled_total", StringComparison.Ordinal)
                && line.Contains("\"Read\"", StringComparison.Ordinal) && line[^2..] != " 0"));
        resume.SetResult();

        Assert.All(await readers, seen => Assert.Equal(Enumerable.Range(1, Events).Select(i => (long)i), seen));

        async Task<List<long>> ReadAsync()
        {
            List<long> seen = [];
            await foreach (StoredEvent next in client.Streams().ReadAsync(query).SelectMany(page => page).Take(Events))
            {
                await resume.Task;
                seen.Add(next.SequenceNumber);
            }

            return seen;
        }
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    [Trait("Speed", "Slow")]
    public async Task Transfers_BeyondTheirShare_WaitForRoom()
    {
        IHarmonyDb database = _full.Node!.Database.WithTimeout(TimeSpan.FromMinutes(1));
        byte[] large = new byte[JournalMethods.PartBytes + 1000];
        await database.Streams().SaveSnapshotAsync("large", new(1, 1, large));
        await database.Streams().SaveSnapshotAsync("small", new(1, 1, new byte[1]));
        await database.Streams().AppendAsync(new("large", [.. Enumerable.Range(1, 6).Select(
            i => new StreamEvent(i, i % 2 == 0 ? large : default))]));
        var journal = new JournalService(database, TimeSpan.FromMinutes(1)) { Transfers = new(1000) };
        await using var server = await HarmonyServer.StartAsync(
            database, new(Journal.JournalReflection.Descriptor.Services, journal.Methods), new() { Port = 0 }, default);
        using var client = new HarmonyDbClient(
            new EtcdClientOptions { Endpoints = [$"{server.Endpoint}"], RequestTimeout = TimeSpan.FromMinutes(1) });
        IEventStreams streams = client.Streams();
        IDisposable download = await journal.Transfers.BeginDownloadAsync(large.Length, default);
        IDisposable upload = await journal.Transfers.BeginUploadAsync(large.Length, default);

        Task<StreamSnapshot?> loaded = streams.LoadSnapshotAsync("large", new());
        Task<long[]>[] reads = [ReadAsync(limit: 2), ReadAsync(limit: 5)];
        Task<AppendResult>[] appends =
            [.. Enumerable.Range(0, 4).Select(i => streams.AppendAsync(new($"upload{i}", [new(1, large)])))];
        await Poll.UntilAsync("an upload was refused", () => HasFailedAsync("Upload"));
        Assert.NotNull(await streams.LoadSnapshotAsync("small", new()));
        Assert.DoesNotContain<Task>([loaded, .. reads, .. appends], call => call.IsCompleted);
        download.Dispose();
        upload.Dispose();

        Assert.Equal(large.Length, (await loaded)!.Data.Length);
        Assert.Equal([[1, 2], [1, 2, 3, 4, 5]], await Task.WhenAll(reads));
        Assert.All(await Task.WhenAll(appends), result => Assert.True(result.Succeeded));
        Assert.False(await HasFailedAsync("Read") || await HasFailedAsync("LoadSnapshot"));

        Task<long[]> ReadAsync(int limit) => streams.ReadAsync(new() { Stream = "large", Limit = limit, Follow = true })
            .SelectMany(page => page).Select(e => e.SequenceNumber).ToArrayAsync().AsTask();

        async Task<bool> HasFailedAsync(string method) =>
            (await _full.Http.GetStringAsync(new Uri(server.Url, "/metrics"))).Split('\n').Any(line =>
                line.Contains("\"ResourceExhausted\"", StringComparison.Ordinal)
                && line.Contains($"\"{method}\"", StringComparison.Ordinal) && line[^2..] != " 0");
    }

    private Task<HarmonyServer> ServeAsync(AnswerBudget answers, TimeSpan sendTimeout, int callsMax = 100)
    {
        var database = _full.Node!.Database;
        var options = new HarmonyServerOptions { Port = 0, MaxPendingRequests = callsMax, SendTimeout = sendTimeout };
        return HarmonyServer.StartAsync(
            database, EtcdApi.CreateMethods(database, answers, sendTimeout), options, default);
    }

    /// <summary>Asks over HTTP/2, and reads no further than the headers.</summary>
    private Task<HttpResponseMessage> AskAsync(HarmonyServer server, string path, IMessage question)
    {
        var body = new ArrayBufferWriter<byte>();
        var isGrpc = !path.StartsWith("/v3/", StringComparison.Ordinal);
        if (isGrpc)
        {
            GrpcFrame.Write(body, question);
        }
        else
        {
            body.Write(Encoding.UTF8.GetBytes(JsonFormatter.Default.Format(question)));
        }

        var request = new HttpRequestMessage(HttpMethod.Post, new Uri(server.Url, path))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(body.WrittenSpan.ToArray()),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue(
            isGrpc ? "application/grpc" : "application/json");
        return _full.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
    }

    private async Task<List<RangeResponse>> StreamAsync(Etcd.RangeRequest request)
    {
        using var stream = await new GrpcTransport(_full.Http, 1 << 20)
            .OpenAsync<Etcd.RangeRequest, RangeStreamResponse>(
            _full.Node!.ClientEndpoint, EtcdMethods.RangeStream, RangeStreamResponse.Parser, TimeSpan.FromSeconds(30),
            CancellationToken.None, request);
        var pieces = new List<RangeResponse>();
        while (await stream.ReadAsync() is { } piece)
        {
            pieces.Add(piece.RangeResponse);
        }

        return pieces;
    }

    private async Task<EtcdStream<Etcd.WatchRequest, Etcd.WatchResponse>> WatchAsync(string key)
    {
        var request =
            new Etcd.WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8(key) } };
        var stream = await new GrpcTransport(_full.Http, int.MaxValue).OpenAsync<Etcd.WatchRequest, Etcd.WatchResponse>(
            _full.Node!.ClientEndpoint, EtcdMethods.Watch, Etcd.WatchResponse.Parser, TimeSpan.FromSeconds(30),
            CancellationToken.None, request, goesOn: true);
        Assert.True((await stream.ReadAsync())!.Created);
        return stream;
    }

    /// <summary>One node for all of these tests, which change none of its keys.</summary>
    public sealed class FullNode : IAsyncLifetime
    {
        private readonly string _folder = Directory.CreateTempSubdirectory("harmony-answers-").FullName;

        internal HttpClient Http { get; } = new(new SocketsHttpHandler { UseProxy = false });

        internal HarmonyNode? Node { get; private set; }

        internal EtcdClient? Client { get; private set; }

        public async Task InitializeAsync()
        {
            var ports = FreePorts.Take(2);
            Node = await HarmonyNode.StartAsync(ConfigurationFactory.ParseString($$"""
                harmony {
                  name = n1
                  data-dir = {{HoconPath.Quote(Path.Combine(_folder, "data"))}}
                  cluster.members = [
                    {
                      name = n1
                      raft-address = "127.0.0.1:{{ports[0]}}"
                      client-urls = ["http://127.0.0.1:{{ports[1]}}"]
                    }
                  ]
                  log.segment-bytes = 4MiB, limits.request-timeout = 30s
                  server.max-answer-bytes = 3MiB, watch.max-total-bytes = 1MiB
                }
                akka { loglevel = WARNING, stdout-loglevel = OFF }
                """));
            Client = new EtcdClient(new EtcdClientOptions
            {
                UseSession = false,
                Endpoints = [Node.ClientEndpoint.ToString()],
                RequestTimeout = TimeSpan.FromSeconds(30),
                ConnectTimeout = TimeSpan.FromSeconds(30),
            });
            await Task.WhenAll(Enumerable.Range(0, Keys)
                .Select(i => Node.Database.PutAsync(Encoding.UTF8.GetBytes($"k{i:d5}"), new byte[ValueBytes])));
        }

        public async Task DisposeAsync()
        {
            Client?.Dispose();
            Http.Dispose();
            await Node!.DisposeAsync();
            Directory.Delete(_folder, recursive: true);
        }
    }
}
