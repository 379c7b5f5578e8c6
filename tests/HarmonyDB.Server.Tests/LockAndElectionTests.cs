using System.Text;
using System.Text.Json;
using Akka.Configuration;
using HarmonyDB.Client;
using HarmonyDB.Server.Services;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>Locks and elections for callers that leave the keys to the node, over a real one.</summary>
public sealed class LockAndElectionTests : IAsyncLifetime
{
    private const int TestTimeoutMilliseconds = 60_000;

    private readonly string _folder = Directory.CreateTempSubdirectory("harmony-lock-").FullName;
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private HarmonyNode? _node;
    private long _first;
    private long _second;

    private IHarmonyDb Database => _node!.Database;

    public async Task InitializeAsync()
    {
        var ports = FreePorts.Take(2);
        _node = await HarmonyNode.StartAsync(ConfigurationFactory.ParseString($$"""
            harmony {
              name = n1
              data-dir = {{HoconPath.Quote(Path.Combine(_folder, "data"))}}
              cluster.members = [
                { name = n1, raft-address = "127.0.0.1:{{ports[0]}}", client-urls = ["http://127.0.0.1:{{ports[1]}}"] }
              ]
              log.segment-bytes = 4MiB, limits.request-timeout = 30s
            }
            akka { loglevel = WARNING, stdout-loglevel = OFF }
            """));
        _http.BaseAddress = _node.ClientEndpoint;
        var withoutSession = ((HarmonyDb)Database).WithoutSession;
        _first = (await withoutSession.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromHours(1)))).Id;
        _second = (await withoutSession.GrantLeaseAsync(new GrantLeaseRequest(TimeSpan.FromHours(1)))).Id;
    }

    public async Task DisposeAsync()
    {
        _http.Dispose();
        await _node!.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Join_LeaseAsksAgainWhileItsEarlierCallGivesUp_KeepsItsPlace()
    {
        var turns = new WaiterQueue(Database);
        byte[] name = [.. "job"u8];
        await turns.JoinAsync(name, _first, default, default);
        var earlier = await turns.JoinAsync(name, _second, default, default);
        await Database.DeleteRangeAsync(new DeleteRangeRequest(Encoding.UTF8.GetBytes($"job/{_first:x}")));
        var later = await turns.JoinAsync(name, _second, default, default);
        Assert.True(later.IsFirst);
        Assert.Equal(earlier.Own.ModRevision, later.Before);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => turns.WaitAsync(earlier, new CancellationToken(canceled: true)));
        Assert.NotNull(await Database.GetAsync(later.Own.Key));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Lock_HeldByAnother_IsTheNextOnesWhenItIsGivenBack()
    {
        Assert.Equal($"job/{_first:x}", await LockAsync(_first));
        Assert.Equal($"job/{_first:x}", await LockAsync(_first));
        var next = LockAsync(_second);
        await UntilAsync($"job/{_second:x}", isThere: true);
        Assert.False(next.IsCompleted);

        await PostAsync("lock/unlock", $$"""{"key":"{{Base64($"job/{_first:x}")}}"}""");
        Assert.Equal($"job/{_second:x}", await next);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Lock_WithoutALease_GetsOneThatEnds()
    {
        var key = await LockAsync(0);
        var held = await Database.GetAsync(Encoding.UTF8.GetBytes(key));
        Assert.Equal(
            TimeSpan.FromSeconds(60), (await Database.TimeToLiveAsync(new TimeToLiveRequest(held!.Lease))).Granted);
    }

    [Theory(Timeout = TestTimeoutMilliseconds)]
    [InlineData("lock/lock", "name", true)]
    [InlineData("election/campaign", "name", true)]
    [InlineData("lock/unlock", "key", false)]
    [InlineData("kv/put", "key", false)]
    [Trait("Speed", "Slow")]
    public async Task Write_OfACaller_IsOfTheNodesSessionWhereTheNodeRepeatsIt(
        string path, string field, bool isOfTheSession)
    {
        await PostAsync(path, $$"""{"{{field}}":"{{Base64("job")}}","lease":"{{_first}}"}""");
        await _node!.StopAsync();
        using var store = Store.Open(Path.Combine(_folder, "data", "store.hdb"), new StoreOptions());
        using var transaction = store.BeginRead();
        Assert.Equal(isOfTheSession, transaction.TryOpenTree("sessions"u8, out _));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Lock_CallerGivesUp_StandsInNobodysWay()
    {
        await LockAsync(_first);
        using var patience = new CancellationTokenSource();
        var next = LockAsync(_second, patience.Token);
        await UntilAsync($"job/{_second:x}", isThere: true);
        await patience.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => next);
        await UntilAsync($"job/{_second:x}", isThere: false);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Lock_LeaseEndsWhileItWaits_IsNotGiven()
    {
        await LockAsync(_first);
        var next = LockAsync(_second);
        await UntilAsync($"job/{_second:x}", isThere: true);
        await Database.RevokeLeaseAsync(_second);
        await Database.RevokeLeaseAsync(_first);
        Assert.Equal(
            "mutex: session is expired", (await Assert.ThrowsAsync<InvalidOperationException>(() => next)).Message);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Campaign_LeaseEndsWhileItWaits_IsNotElected()
    {
        await CampaignAsync(_first, "a");
        var next = CampaignAsync(_second, "b");
        await UntilAsync($"job/{_second:x}", isThere: true);
        await Database.RevokeLeaseAsync(_second);
        await Database.RevokeLeaseAsync(_first);
        Assert.Equal(
            "etcdserver: requested lease not found",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => next)).Message);
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Campaign_PlaceIsLostWhileItWaits_LeadsOnlyWithAnother()
    {
        await CampaignAsync(_first, "a");
        var next = CampaignAsync(_second, "b");
        await UntilAsync($"job/{_second:x}", isThere: true);
        await Database.DeleteRangeAsync(new DeleteRangeRequest(Encoding.UTF8.GetBytes($"job/{_second:x}")));
        await Database.RevokeLeaseAsync(_first);
        var leader = (await next).GetProperty("leader");
        var own = await Database.GetAsync(Encoding.UTF8.GetBytes($"job/{_second:x}"));
        Assert.NotNull(own);
        Assert.Equal(
            (leader.GetProperty("rev").GetString(), "b"),
            ($"{own.CreateRevision}", Encoding.UTF8.GetString(own.Value.Span)));
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Election_LeadersInTurn_AreObservedWithWhatTheyProclaim()
    {
        var name = $"\"name\":\"{Base64("job")}\"";
        Assert.Equal(
            "election: no leader",
            (await Assert.ThrowsAsync<InvalidOperationException>(() => PostAsync("election/leader", $"{{{name}}}")))
                .Message);
        using var request = new HttpRequestMessage(
            HttpMethod.Post, "/v3/election/observe")
        { Content = new StringContent($"{{{name}}}") };
        var observing = _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);

        var leader = (await CampaignAsync(_first, "a")).GetProperty("leader").GetRawText();
        using var response = await observing;
        using var observed = new StreamReader(await response.Content.ReadAsStreamAsync());
        Assert.Equal("a", await NextAsync());
        Assert.Equal("a", ValueOf(await PostAsync("election/leader", $"{{{name}}}")));
        await PostAsync("election/proclaim", $$"""{"leader":{{leader}},"value":"{{Base64("b")}}"}""");
        Assert.Equal("b", await NextAsync());

        var next = CampaignAsync(_second, "c");
        await UntilAsync($"job/{_second:x}", isThere: true);
        Assert.False(next.IsCompleted);
        await PostAsync("election/resign", $$"""{"leader":{{leader}}}""");
        Assert.Equal(_second, long.Parse(
            (await next).GetProperty("leader").GetProperty("lease").GetString()!,
            System.Globalization.CultureInfo.InvariantCulture));
        Assert.Equal("c", await NextAsync());
        Assert.Equal("election: not leader", (await Assert.ThrowsAsync<InvalidOperationException>(() =>
            PostAsync("election/proclaim", $$"""{"leader":{{leader}},"value":""}"""))).Message);

        async Task<string> NextAsync() =>
            ValueOf(JsonDocument.Parse((await observed.ReadLineAsync())!).RootElement.GetProperty("result"));
        static string ValueOf(JsonElement told) =>
            Encoding.UTF8.GetString(told.GetProperty("kv").GetProperty("value").GetBytesFromBase64());
    }

    [Fact(Timeout = TestTimeoutMilliseconds)]
    public async Task Proclaim_WithoutTheLease_LeavesTheKeyWithIt()
    {
        var leader = (await CampaignAsync(_first, "a")).GetProperty("leader");
        var (key, revision) = (leader.GetProperty("key").GetString(), leader.GetProperty("rev").GetString());
        await PostAsync(
            "election/proclaim", $$"""{"leader":{"key":"{{key}}","rev":"{{revision}}"},"value":"{{Base64("b")}}"}""");
        var own = await Database.GetAsync(Encoding.UTF8.GetBytes($"job/{_first:x}"));
        Assert.Equal(("b", _first), (Encoding.UTF8.GetString(own!.Value.Span), own.Lease));
    }

    private static string Base64(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));

    private async Task<string> LockAsync(long lease, CancellationToken cancellationToken = default)
    {
        var locked = await PostAsync(
            "lock/lock", $$"""{"name":"{{Base64("job")}}","lease":"{{lease}}"}""", cancellationToken);
        return Encoding.UTF8.GetString(locked.GetProperty("key").GetBytesFromBase64());
    }

    private Task<JsonElement> CampaignAsync(long lease, string value) =>
        PostAsync(
            "election/campaign", $$"""{"name":"{{Base64("job")}}","lease":"{{lease}}","value":"{{Base64(value)}}"}""");

    /// <exception cref="InvalidOperationException">The node refused it; the message is the node's.</exception>
    private async Task<JsonElement> PostAsync(string path, string body, CancellationToken cancellationToken = default)
    {
        using var response = await _http.PostAsync($"/v3/{path}", new StringContent(body), cancellationToken);
        var answer = JsonDocument.Parse(await response.Content.ReadAsStringAsync(cancellationToken)).RootElement;
        return response.IsSuccessStatusCode
            ? answer
            : throw new InvalidOperationException(answer.GetProperty("message").GetString());
    }

    private Task UntilAsync(string key, bool isThere) => Poll.UntilAsync(
        $"{key} is {(isThere ? "there" : "gone")}",
        async () => await Database.GetAsync(Encoding.UTF8.GetBytes(key)) is not null == isThere);
}
