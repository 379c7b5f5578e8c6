using System.Net;
using System.Net.Http.Headers;
using System.Text;
using System.Text.Json;
using HarmonyDB.Client;
using HarmonyDB.Server.Grpc;
using HarmonyDB.Server.Json;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>
/// The etcd API as JSON over plain HTTP. Responses match etcd's exactly, since scripts search their text.
/// </summary>
public sealed class JsonGatewayTests : ServerFixture
{
    private const string Header = """{"cluster_id":"193","member_id":"7","revision":"2","raft_term":"3"}""";

    private protected override HarmonyServerOptions Options { get; } = new() { Port = 0, MaxRequestBytes = 1024 };

    public static TheoryData<Exception, int, int, string> Failures() => new()
    {
        { new InvalidRequestException(InvalidRequestReason.EmptyKey, ""), 400, 3, "etcdserver: key is not provided" },
        { new FutureRevisionException(9, 2), 400, 11, "etcdserver: mvcc: required revision is a future revision" },
        { new CompactedRevisionException(1, 2), 400, 11, "etcdserver: mvcc: required revision has been compacted" },
        { new TooManyRequestsException(""), 429, 8, "etcdserver: too many requests" },
        { new RequestTimeoutException(""), 503, 14, "etcdserver: no leader" },
        {
            new OutcomeUnknownException(""),
            503,
            14,
            "etcdserver: request timed out, possibly due to previous leader failure"
        },
        { new LeaseException(LeaseRefusal.NotFound, ""), 404, 5, "etcdserver: requested lease not found" },
    };

    [Theory]
    [InlineData("/v3")]
    [InlineData("/v3beta")]
    [InlineData("/v3alpha")]
    public async Task PutAndRange_AreWrittenAsEtcdWritesThem(string prefix)
    {
        Assert.Equal(
            $$"""{"header":{{Header}}}""",
            await OkAsync(prefix + "/kv/put", """{"key":"Zm9v","value":"YmFy","lease":"5"}"""));
        Assert.Equal(
            $$"""{"header":{{Header}},"kvs":["""
            + """{"key":"Zm9v","create_revision":"2","mod_revision":"2","version":"1","value":"YmFy","lease":"5"}"""
            + """],"count":"1"}""",
            await OkAsync(prefix + "/kv/range", """{"key":"Zm9v"}"""));
        Assert.Equal($$"""{"header":{{Header}}}""", await OkAsync(prefix + "/kv/range", """{"key":"bm90"}"""));
    }

    [Fact]
    public async Task Request_NumbersNamesAndWhatIsUnknown_AreReadAsEtcdReadsThem()
    {
        await OkAsync(
            "/v3/kv/range",
            """ {"key":"YQ==","rangeEnd":"Yg==","limit":3"""
            + ""","revision":"2","sort_order":"DESCEND","sort_target":3,"keys_only":true,"nonsense":{"a":[1]}} """);
        var asked = Database.LastRange!;
        Assert.Equal(("a", "b", 3L, 2L), (
            Encoding.UTF8.GetString(asked.Key.Span), Encoding.UTF8.GetString(asked.RangeEnd.Span), asked.Limit,
            asked.Revision));
        Assert.Equal(
            (RangeSortOrder.Descend, RangeSortTarget.Mod, true), (asked.SortOrder, asked.SortTarget, asked.KeysOnly));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(10_000)]
    public async Task Number_WithMoreDigitsThanADouble_IsReadExactly(int bytesBefore)
    {
        Database.Granted[7587862094297424906] = TimeSpan.FromMinutes(1);
        var before = new string('a', bytesBefore);
        Assert.Contains(
            "\"grantedTTL\":\"60\"",
            await OkAsync("/v3/lease/timetolive", $$"""{"nonsense":"{{before}}","ID":7587862094297424906}"""),
            StringComparison.Ordinal);
        await OkAsync(
            "/v3/cluster/member/remove",
            $$"""{"nonsense":[-1234567890123456,"{{before}}"],"ID":18446744073709551615}""");
        Assert.Equal("remove 18446744073709551615", Assert.Single(Database.Changes));
    }

    [Fact]
    public async Task Txn_BranchesAndAnswers_HaveEtcdsNames()
    {
        Database.TxnAnswer = header =>
            new TxnResult(header, true, [new PutResult(header, null), new DeleteRangeResult(header, 2, [])]);
        var answer = await OkAsync("/v3/kv/txn", """
            {"compare":[{"target":"VALUE","result":"NOT_EQUAL","key":"YQ==","value":"MQ=="}],
             "success":[{"requestPut":{"key":"YQ==","value":"Mg=="}}],"failure":[{"request_range":{"key":"YQ=="}}]}
            """);
        Assert.Equal(
            """{"header":{"cluster_id":"193","member_id":"7","revision":"1","raft_term":"3"},"succeeded":true,"""
            + "\"responses\":[{\"response_put\":{\"header\":{\"revision\":\"1\"}}},"
            + "{\"response_delete_range\":{\"header\":{\"revision\":\"1\"},\"deleted\":\"2\"}}]}",
            answer);
        Assert.Equal(TxnCompareResult.NotEqual, Assert.Single(Database.LastTxn!.Compares).Result);
        Assert.IsType<PutRequest>(Assert.Single(Database.LastTxn.Success));
        Assert.IsType<RangeRequest>(Assert.Single(Database.LastTxn.Failure));
    }

    [Fact]
    public async Task Txn_AsDeepAsTheDatabaseTakes_ReachesIt()
    {
        var body = "{}";
        for (var i = 1; i < 32; i++)
        {
            body = $$"""{"success":[{"request_txn":{{body}}}]}""";
        }

        using var response = await SendAsync("/v3/kv/txn", body);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        var levels = 1;
        for (var txn = Database.LastTxn!; txn.Success.Count > 0; levels++)
        {
            txn = (TxnRequest)txn.Success[0];
        }

        Assert.Equal(32, levels);
    }

    [Theory]
    [MemberData(nameof(Failures))]
    public async Task Failure_HasEtcdsBodyAndStatus(Exception failure, int httpStatus, int code, string message)
    {
        Database.Failure = failure;
        using var response = await SendAsync("/v3/kv/range", """{"key":"YQ=="}""");
        Assert.Equal(httpStatus, (int)response.StatusCode);
        Assert.Equal("application/json", response.Content.Headers.ContentType!.MediaType);
        Assert.Equal(
            $$"""{"error":"{{message}}","code":{{code}},"message":"{{message}}"}""",
            await response.Content.ReadAsStringAsync());
    }

    [Theory]
    [InlineData("{\"key\":", 3)]
    [InlineData("nonsense", 3)]
    [InlineData("{\"key\":\"%%%\"}", 3)]
    [InlineData("{\"key\":1234567890123456}", 3)]
    [InlineData("{\"limit\":\"many\"}", 3)]
    [InlineData("[1]", 3)]
    public async Task S13_MalformedBody_IsRefusedAndTheConnectionGoesOn(string body, int code)
    {
        using var response = await SendAsync("/v3/kv/range", body);
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        using var json = JsonDocument.Parse(await response.Content.ReadAsStringAsync());
        Assert.Equal(code, json.RootElement.GetProperty("code").GetInt32());
        await OkAsync("/v3/kv/range", """{"key":"YQ=="}""");
    }

    [Theory]
    [InlineData("kv/txn", """{"compare":[{"result":"greater"}]}""",
        "result must be one of EQUAL, GREATER, LESS, NOT_EQUAL, not 'greater'")]
    [InlineData("kv/txn", """{"compare":[{"target":"1"}]}""", "Compare.target must be one of")]
    [InlineData("kv/txn", """{"compare":[{"key":"YQ==","value":"MQ=="}]}""", "Compare.target must be VALUE")]
    [InlineData("kv/txn", """{"compare":[{"target":"MOD","version":3}]}""", "Compare.target must be VERSION")]
    [InlineData("kv/txn", """{"compare":[{"version":0,"lease":0}]}""", "cannot be given together with version")]
    [InlineData("kv/txn", """{"Compare":[{"key":"YQ=="}]}""", "TxnRequest.compare is misspelled as 'Compare'")]
    [InlineData("kv/txn", """{"compare":[{"key":"YQ=="}],"compare":null}""", "TxnRequest.compare is given twice")]
    [InlineData("kv/txn", """{"compare":{"key":"YQ=="}}""", "must be an array")]
    [InlineData("kv/txn", """{"success":[null]}""", "must be an object")]
    [InlineData("kv/range", """{"key":"YQ==","sort_order":"descend"}""", "sort_order must be one of")]
    [InlineData("kv/range", """{"key":"YQ==","limit":1.0000000000000000001}""", "must be a whole number")]
    [InlineData("kv/range", """{"key":"YQ==","limit":9223372036854775808}""", "must be a whole number")]
    [InlineData("kv/range", """{"key":"YQ==","limit":"010"}""", "must be a whole number")]
    [InlineData("kv/deleterange", """{"key":"YQ==","range_end":"Yg==","rangeEnd":"AA=="}""", "is given twice")]
    [InlineData("kv/deleterange", """{"key":"YQ==","prev-kv":true}""", "is misspelled")]
    [InlineData("lease/grant", """{"ttl":60}""", "TTL is misspelled as 'ttl'")]
    [InlineData("watch", """{"create_request":{"key":"YQ==","filters":["noput"]}}""", "filters must be one of")]
    [InlineData("watch", """{"create_request":{"key":"YQ==","filters":[7]}}""", "filters must be one of")]
    [InlineData("maintenance/alarm", """{"action":"disarm"}""", "action must be one of")]
    [InlineData("cluster/member/add", """{"peerURLs":["\ud800"]}""", "not valid Unicode")]
    public async Task Request_WhoseMeaningIsInDoubt_IsRejectedAndNothingIsExecuted(
        string path, string body, string error)
    {
        using var response = await SendAsync($"/v3/{path}", body);
        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Contains(error, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Equal(0, Database.Requests);
    }

    [Theory]
    [InlineData("9007199254740993.0", 9007199254740993)]
    [InlineData("9.007199254740993e15", 9007199254740993)]
    [InlineData("\"1e3\"", 1000)]
    [InlineData("null", 0)]
    public async Task Number_InAnyNotation_IsReadExactly(string text, long limit)
    {
        await OkAsync("/v3/kv/range", $$"""{"key":"YQ==","limit":{{text}}}""");
        Assert.Equal(limit, Database.LastRange!.Limit);
    }

    [Theory]
    [InlineData("/v3/kv/nonsense", 404)]
    [InlineData("/v3/auth/enable", 501)]
    [InlineData("/v3/auth/authenticate", 400)]
    [InlineData("/v3/auth/status", 200)]
    [InlineData("/v3/maintenance/downgrade", 501)]
    public async Task Path_ThatIsNotServed_IsToldApartFromOneThatIsNone(string path, int httpStatus)
    {
        using var response = await SendAsync(path, "{}");
        Assert.Equal(httpStatus, (int)response.StatusCode);
    }

    [Fact]
    public async Task S14_RequestOfAWebPage_IsRefused()
    {
        using var request = new HttpRequestMessage(
            HttpMethod.Post, "/v3/kv/put")
        { Content = new StringContent("""{"key":"YQ==","value":"MQ=="}""") };
        request.Headers.Add("Origin", "http://example.com");
        using var response = await Http.SendAsync(request);
        Assert.Equal(HttpStatusCode.Forbidden, response.StatusCode);
        Assert.Equal(0, Database.Requests);
    }

    [Fact]
    public async Task Get_OfAMethod_IsRefused()
    {
        using var response = await Http.GetAsync("/v3/kv/range");
        Assert.Equal(HttpStatusCode.MethodNotAllowed, response.StatusCode);
        Assert.Equal("POST", response.Content.Headers.Allow.Single());
    }

    [Fact]
    public async Task EmptyBodyAndHttp2_AreServed()
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/maintenance/status")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        using var response = await Http.SendAsync(request);
        Assert.Equal(HttpStatusCode.OK, response.StatusCode);
        var text = await response.Content.ReadAsStringAsync();
        Assert.Contains("""
            "version":"3.5.30","dbSize":"8192","leader":"7","raftIndex":"12","raftTerm":"3",
            "raftAppliedIndex":"10","dbSizeInUse":"4096"
            """.ReplaceLineEndings(""), text, StringComparison.Ordinal);
        Assert.Contains("\"isLearner\":true", await OkAsync("/v3/cluster/member/list", ""), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Body_OverTheLimit_IsRefusedBeforeItIsKept()
    {
        var limit = 2 * (1024 + (512 * 1024));
        using var response = await SendAsync("/v3/kv/put", $$"""{"key":"YQ==","value":"{{new string('A', limit)}}"}""");
        Assert.Equal(HttpStatusCode.TooManyRequests, response.StatusCode);
        Assert.Equal(0, Database.Requests);
    }

    [Fact]
    public async Task Lease_GrantedRenewedAndRevoked_AsInEtcd()
    {
        Assert.Equal(
            """{"header":{"cluster_id":"193","member_id":"7","revision":"1","raft_term":"3"},"ID":"9","TTL":"60"}""",
            await OkAsync("/v3/lease/grant", """{"TTL":"60","ID":"9"}"""));
        Assert.Equal(
            """{"result":{"header":{"cluster_id":"193","member_id":"7","revision":"1","raft_term":"3"}"""
            + ""","ID":"9","TTL":"60"}}""" + "\n",
            await OkAsync("/v3/lease/keepalive", """{"ID":"9"}"""));
        Assert.Contains(
            "\"leases\":[{\"ID\":\"9\"}]", await OkAsync("/v3/lease/leases", "{}"), StringComparison.Ordinal);
        Assert.Contains(
            "\"grantedTTL\":\"60\"",
            await OkAsync("/v3/kv/lease/timetolive", """{"ID":9}"""),
            StringComparison.Ordinal);
        await OkAsync("/v3/kv/lease/revoke", """{"ID":"9"}""");
        using var again = await SendAsync("/v3/lease/revoke", """{"ID":"9"}""");
        Assert.Equal(HttpStatusCode.NotFound, again.StatusCode);
    }

    [Fact]
    public async Task Stream_FailsBeforeItsFirstMessage_HasTheStatusOfTheFailure()
    {
        Database.Snapshot.Add(new SnapshotPart(default, new byte[1], 0));
        Database.Wait = _ => throw new TooManyRequestsException("");
        Database.Failure = new RequestTimeoutException("");
        foreach (var (path, httpStatus) in new[] { ("/v3/maintenance/snapshot", 429), ("/v3/lease/keepalive", 503) })
        {
            using var response = await SendAsync(path, "{}");
            Assert.Equal(httpStatus, (int)response.StatusCode);
            Assert.StartsWith(
                "{\"error\":\"etcdserver: ", await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task Watch_GoesOnAfterItsBodyAndTellsLineByLine()
    {
        var header = new ResponseHeader(0xC1, 7, 5, 3);
        var gate = new TaskCompletionSource();
        Database.Watch = WatchAsync;
        using var request = new HttpRequestMessage(
            HttpMethod.Post, "/v3/watch")
        { Content = new StringContent("""{"create_request":{"key":"YQ=="}}""") };
        using var response = await Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Equal(
            """{"result":{"header":{"cluster_id":"193","member_id":"7","revision":"5","raft_term":"3"}"""
            + ""","created":true}}""",
            await lines.ReadLineAsync());
        gate.SetResult();
        Assert.Equal(
            """{"result":{"header":{"cluster_id":"193","member_id":"7","revision":"5","raft_term":"3"}"""
            + ""","events":[{"type":"DELETE","kv":{"key":"YQ==","mod_revision":"5"}}]}}""",
            await lines.ReadLineAsync());
        Assert.Equal(
            """{"error":{"grpc_code":14,"http_code":503"""
            + ""","message":"etcdserver: server stopped","http_status":"Service Unavailable"}}""",
            await lines.ReadLineAsync());
        Assert.Null(await lines.ReadLineAsync());

        async IAsyncEnumerable<WatchResponse> WatchAsync(
            WatchRequest asked,
            [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken)
        {
            yield return new WatchResponse(header, []) { IsCreated = true };
            await gate.Task.WaitAsync(cancellationToken);
            yield return new WatchResponse(
                header, [new WatchEvent(WatchEventType.Delete, new KeyValue(asked.Key, default, 0, 5, 0, 0), null)]);
            throw new NodeStoppedException("gone");
        }
    }

    [Theory]
    [InlineData(GrpcStatusCode.Cancelled, 408)]
    [InlineData(GrpcStatusCode.Unknown, 500)]
    [InlineData(GrpcStatusCode.DeadlineExceeded, 504)]
    [InlineData(GrpcStatusCode.AlreadyExists, 409)]
    [InlineData(GrpcStatusCode.PermissionDenied, 403)]
    [InlineData(GrpcStatusCode.FailedPrecondition, 400)]
    [InlineData(GrpcStatusCode.Unimplemented, 501)]
    [InlineData(GrpcStatusCode.Unauthenticated, 401)]
    [InlineData(GrpcStatusCode.DataLoss, 500)]
    public void HttpStatus_IsThatOfEtcdsGateway(GrpcStatusCode code, int httpStatus) =>
        Assert.Equal(httpStatus, JsonGateway.HttpStatusOf(code));

    private async Task<string> OkAsync(string path, string body)
    {
        using var response = await SendAsync(path, body);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == HttpStatusCode.OK, $"{(int)response.StatusCode}: {text}");
        return text;
    }

    private Task<HttpResponseMessage> SendAsync(string path, string body)
    {
        // The request as curl -d sends it; the content type is ignored.
        var content = new StringContent(body);
        content.Headers.ContentType = new MediaTypeHeaderValue("application/x-www-form-urlencoded");
        return Http.PostAsync(path, content);
    }
}
