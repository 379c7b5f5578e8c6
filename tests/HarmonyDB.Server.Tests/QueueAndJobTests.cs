using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using HarmonyDB.Client;
using HarmonyDB.Collections;
using Xunit;
using Kind = HarmonyDB.Server.Etcd.Permission.Types.Type;

namespace HarmonyDB.Server.Tests;

/// <summary>The methods through which the console changes queues and jobs.</summary>
[Trait("Speed", "Slow")]
public sealed class QueueAndJobTests(AuthNode node) : IClassFixture<AuthNode>, IDisposable
{
    private const string Root = "/harmony/collections/";

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly CancellationTokenSource _deadline = new(AuthNode.WaitLimit);
    private readonly string _name = $"n{Guid.NewGuid():N}";
    private Uri _url = node.Url;

    public void Dispose()
    {
        _http.Dispose();
        _deadline.Dispose();
    }

    [Theory]
    [InlineData("queue/requeue", 10)]
    [InlineData("queue/discard", 0)]
    public async Task ConcurrentCallers_EachHaveTheirOwnPermissions(string route, int items)
    {
        string[] ids = [.. Enumerable.Range(10, 30).Select(i => $"{i}")];
        HarmonyQueue<string> queue = await BuryAsync(node.Database, new(_name) { MaxAttempts = 1 }, ids);
        string[] tokens =
        [
            await LogInAsync((Kind.Readwrite, _name)),
            await LogInAsync((Kind.Read, _name)),
            await LogInAsync((Kind.Readwrite, "other")),
        ];

        var results = await Task.WhenAll(ids.Select((id, i) => PostAsync(route, Letters(id), tokens[i % 3])));

        Assert.Equal(ids.Select((_, i) => i % 3 == 0 ? 200 : 403), results.Select(result => result.Status));
        Assert.Equal(ids.Where((_, i) => i % 3 > 0), await DeadIdsAsync(queue));
        Assert.Equal(items, await queue.CountAsync());
    }

    [Fact]
    public async Task ChangedOrDamagedLetter_StaysWhileTheOthersGo()
    {
        HarmonyQueue<string> queue = await BuryAsync(node.Database, new(_name) { MaxAttempts = 1 }, "a", "b");
        long revision = (await node.Database.RangeAsync(new RangeRequest(KeyOf($"{_name}/x/sa\0\u0001"))))
            .KeyValues[0].ModRevision;
        await node.Database.PutAsync(new PutRequest(KeyOf($"{_name}/x/sc\0\u0001"), "?"u8.ToArray()));
        object[] letters =
        [
            new { id = "" }, new { id = "c" },
            new { id = "a", mod_revision = revision }, new { id = "b", mod_revision = revision },
        ];
        string token = await node.LogInAsync("root");

        Assert.Equal(Removed(1), await PostAsync("queue/requeue", new { name = _name, letters }, token));
        Assert.Equal(Removed(1), await PostAsync("queue/discard", Letters("c"), token));
        Assert.Equal(["b"], await DeadIdsAsync(queue));
    }

    [Theory]
    [InlineData("queue/requeue", "first")]
    [InlineData("queue/discard", "second")]
    public async Task HeldKey_IsShownToItsReaders_AndGoesOnAfterItsDeadLetter(string route, string next)
    {
        HarmonyQueue<string> queue =
            await BuryAsync(node.Database, new(_name) { MaxAttempts = 1, OrderedBy = _ => "ada" }, "first");
        await queue.EnqueueAsync("second");

        Assert.Equal(403, (await PostAsync("queue/held", new { name = _name }, await LogInAsync())).Status);
        Assert.Equal(
            (200, """{"keys":[{"key":"ada","reason":"dead_letter","item_id":"first","error":"no","waiting":"1"}]}"""),
            await PostAsync("queue/held", new { name = _name }, await LogInAsync((Kind.Read, _name))));
        Assert.Equal(Removed(1), await PostAsync(route, Letters("first"), await LogInAsync((Kind.Readwrite, _name))));
        Assert.Equal(next, (await ReceiveAsync(queue)).Item);
    }

    [Fact]
    public async Task HeldKeys_AreBounded()
    {
        HarmonyQueue<int> queue =
            new HarmonyCollections(node.Database).Open(new QueueDefinition<int>(_name) { OrderedBy = i => $"{i}" });
        for (int i = 0; i <= 100; i++)
        {
            await queue.EnqueueAsync(i, DateTimeOffset.UtcNow.AddDays(1));
        }

        (_, string body) = await PostAsync("queue/held", new { name = _name }, await node.LogInAsync("root"));

        var held = JsonElement.Parse(body);
        Assert.Equal((100, true), (held.GetProperty("keys").GetArrayLength(), held.GetProperty("more").GetBoolean()));
    }

    [Fact]
    public async Task SteeringAJob_NeedsWritePermissionForItsQueue()
    {
        HarmonyJobs jobs = await RegisterJobAsync(node.Database);
        string queue = $"harmony.jobs.{_name}";
        string reader = await LogInAsync((Kind.Read, "harmony.jobs"), (Kind.Read, queue));
        string switcher = await LogInAsync((Kind.Read, "harmony.jobs"), (Kind.Write, $"{queue}/s"));
        string owner = await LogInAsync((Kind.Read, "harmony.jobs"), (Kind.Readwrite, queue));

        Assert.Equal((403, false), await SteerAsync("job/run", reader));
        Assert.Equal((403, false), await SteerAsync("job/pause", reader));
        Assert.Equal((200, false), await SteerAsync("job/run", switcher));
        Assert.Equal((200, true), await SteerAsync("job/pause", switcher));
        Assert.Equal((403, true), await SteerAsync("job/resume", reader));
        Assert.Equal((200, false), await SteerAsync("job/resume", owner));
        Assert.Single((await node.Database.RangeAsync(new RangeRequest(KeyOf($"{queue}/s/requested")))).KeyValues);

        async Task<(int Status, bool IsPaused)> SteerAsync(string route, string token) =>
            ((await PostAsync(route, new { name = _name }, token)).Status, (await jobs.GetAsync(_name))!.IsPaused);
    }

    [Theory]
    [InlineData("queue/requeue")]
    [InlineData("queue/discard")]
    [InlineData("queue/held")]
    [InlineData("job/run")]
    [InlineData("job/pause")]
    [InlineData("job/resume")]
    public async Task S14_AnotherOrigin_IsRejectedEvenWithRootsToken(string route)
    {
        await BuryAsync(node.Database, new(_name) { MaxAttempts = 1, OrderedBy = id => id }, "a");
        await RegisterJobAsync(node.Database);
        string token = await node.LogInAsync("root");
        long revision = (await node.Database.StatusAsync()).Header.Revision;

        Assert.Equal(403, (await PostAsync(route, Letters("a"), token, "http://other.example")).Status);
        Assert.Equal(revision, (await node.Database.StatusAsync()).Header.Revision);
        Assert.Equal(200, (await PostAsync(route, Letters("a"), token, $"http://{_url.Authority}")).Status);
    }

    [Theory]
    [InlineData("queue/discard", 0, 0, 400)]
    [InlineData("queue/discard", 1, 65, 400)]
    [InlineData("queue/discard", 1, 64, 404)]
    [InlineData("queue/held", 129, 0, 400)]
    [InlineData("queue/held", 1, 0, 404)]
    [InlineData("job/pause", 101, 0, 400)]
    [InlineData("job/resume", 1, 0, 404)]
    public async Task BadRequest_IsTheCallersError(string route, int nameChars, int letters, int status)
    {
        var request = new { name = new string('x', nameChars), letters = Enumerable.Repeat(new { id = "a" }, letters) };
        Assert.Equal(status, (await PostAsync(route, request, await node.LogInAsync("root"))).Status);
    }

    [Fact]
    public async Task NodeWithoutData_ServesThem()
    {
        var member = new AuthNode();
        try
        {
            await member.StartAsync();
            await BuryAsync(member.Database, new(_name) { MaxAttempts = 1 }, "a");
            HarmonyJobs jobs = await RegisterJobAsync(member.Database);
            using Akka.Actor.ActorSystem system = DatalessClientTests.Start(member.RaftAddress);
            await using HarmonyServer server =
                await HarmonyServer.StartAsync(HarmonyDb.Connect(system), new HarmonyServerOptions { Port = 0 });
            _url = server.Url;

            Assert.Equal(Removed(1), await PostAsync("queue/requeue", Letters("a"), token: ""));
            Assert.Equal((200, "{}"), await PostAsync("job/pause", new { name = _name }, token: ""));
            Assert.True((await jobs.GetAsync(_name))!.IsPaused);
        }
        finally
        {
            await member.DisposeAsync();
        }
    }

    [Fact]
    public async Task FullStore_StillDiscards()
    {
        await BuryAsync(node.Database, new(_name) { MaxAttempts = 1 }, "a");
        string token = await node.LogInAsync("root");
        Assert.Equal(200, await AlarmAsync("ACTIVATE"));
        try
        {
            Assert.Equal(429, (await PostAsync("kv/put", new { key = "YQ==" }, token)).Status);
            Assert.Equal(Removed(1), await PostAsync("queue/discard", Letters("a"), token));
        }
        finally
        {
            await AlarmAsync("DEACTIVATE");
        }

        async Task<int> AlarmAsync(string action) =>
            (await PostAsync("maintenance/alarm", new { action, memberID = 1, alarm = "NOSPACE" }, token)).Status;
    }

    private static byte[] KeyOf(string rest) => Encoding.UTF8.GetBytes(Root + rest);

    private static (int Status, string Body) Removed(int count) => (200, $$"""{"removed":{{count}}}""");

    private static ValueTask<List<string>> DeadIdsAsync(HarmonyQueue<string> queue) =>
        queue.DeadLettersAsync().Select(dead => dead.Id).ToListAsync();

    private object Letters(string id) => new { name = _name, letters = new[] { new { id } } };

    private ValueTask<Delivery<string>> ReceiveAsync(HarmonyQueue<string> queue) =>
        queue.ReceiveAsync(AuthNode.WaitLimit, prefetch: 1, _deadline.Token).FirstAsync();

    private async Task<HarmonyQueue<string>> BuryAsync(
        IHarmonyDb database, QueueDefinition<string> definition, params string[] ids)
    {
        HarmonyQueue<string> queue = new HarmonyCollections(database).Open(definition);
        foreach (string id in ids)
        {
            await queue.EnqueueAsync(id, id: id);
            await queue.RetryAsync(await ReceiveAsync(queue), "no");
        }

        return queue;
    }

    private async Task<HarmonyJobs> RegisterJobAsync(IHarmonyDb database)
    {
        var collections = new HarmonyCollections(database);
        var schedule = new { Expression = "0 0 * * *", TimeZone = "UTC" };
        DateTimeOffset now = DateTimeOffset.UtcNow;
        JsonElement job = JsonSerializer.SerializeToElement(new
        {
            Declarations = new[] { new { Schedule = schedule, Seen = now } },
            Next = new { Schedule = schedule, After = now, Due = now.AddDays(1) },
            Last = (object?)null,
        });
        await collections.Open(new DictionaryDefinition<string, JsonElement>("harmony.jobs")).SetAsync(_name, job);
        await collections.Open(new QueueDefinition<DateTimeOffset>($"harmony.jobs.{_name}"))
            .EnqueueAsync(now.AddDays(1), now.AddDays(1), _name);
        return new HarmonyJobs(collections);
    }

    private async Task<string> LogInAsync(params (Kind Kind, string Folder)[] grants) =>
        await node.LogInAsync(await node.AddUserAsync(
            [.. grants.Select(each => AuthNode.Allow(each.Kind, $"{Root}{each.Folder}/", $"{Root}{each.Folder}0"))]));

    private async Task<(int Status, string Body)> PostAsync(
        string route, object body, string token, string? origin = null)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(_url, $"/v3/{route}"))
        {
            Content = JsonContent.Create(body),
        };
        request.Headers.TryAddWithoutValidation("Authorization", token);
        if (origin is not null)
        {
            request.Headers.Add("Origin", origin);
        }

        using HttpResponseMessage response = await _http.SendAsync(request);
        return ((int)response.StatusCode, (await response.Content.ReadAsStringAsync()).TrimEnd());
    }
}
