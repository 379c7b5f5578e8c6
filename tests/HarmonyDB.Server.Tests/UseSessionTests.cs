using HarmonyDB.Client;
using HarmonyDB.DataFolder;
using HarmonyDB.Server.Client;
using Xunit;
using static HarmonyDB.Server.Tests.AuthNode;

namespace HarmonyDB.Server.Tests;

/// <summary>A client with <see cref="EtcdClientOptions.UseSession"/> whose responses get lost.</summary>
[Trait("Speed", "Slow")]
public sealed class UseSessionTests(AuthNode node) : IClassFixture<AuthNode>, IDisposable
{
    private readonly LossyNetwork _network = new();
    private readonly byte[] _key = Guid.NewGuid().ToByteArray();

    public void Dispose() => _network.Dispose();

    [Fact]
    public async Task LostResponse_EachKindOfWriteGetsItsFirstResult()
    {
        using HarmonyDbClient client = Connect(node.Url);

        await LoseAsync(() => client.PutAsync(_key, _key));
        await LoseAsync(() => client.TxnAsync(new TxnRequest { Success = [new PutRequest(_key, _key)] }));
        Assert.Equal(2, await VersionAsync());
        Assert.Equal(1, (await LoseAsync(() => client.DeleteRangeAsync(new(_key)))).Deleted);

        LeaseResult lease = await LoseAsync(() => client.GrantLeaseAsync(new GrantLeaseRequest(AuthNode.WaitLimit)));
        Assert.Equal([lease.Id], (await client.LeasesAsync()).Ids);
        await LoseAsync(() => client.RevokeLeaseAsync(lease.Id));
        await Assert.ThrowsAsync<LeaseException>(() => LoseAsync(() => client.RevokeLeaseAsync(lease.Id)));

        // This node uploads the larger one in parts.
        foreach (int bytes in (int[])[10, 200_000])
        {
            var append = new AppendRequest($"s{bytes}", [new StreamEvent(1, new byte[bytes])]);
            Assert.True((await LoseAsync(() => client.Streams().AppendAsync(append))).Succeeded);
        }

        Assert.Equal((8, 1), (_network.Lost, _network.Opened));
    }

    [Fact]
    public async Task LostResponse_LaterWritesDoNotReleaseItsResult()
    {
        using HarmonyDbClient client = Connect(node.Url);
        _network.LoseNext(() => client.PutAsync(_key, _key));

        await Task.WhenAll(Enumerable.Range(0, 5).Select(_ => client.PutAsync(_key, _key)));
        await client.PutAsync(_key, _key);

        Assert.Equal((7, 1), (await VersionAsync(), _network.Opened));
        Assert.EndsWith(",7,6", _network.LastHeader, StringComparison.Ordinal);
    }

    [Fact]
    public async Task LostResponse_AndARestart_IsAppliedOnce()
    {
        using HarmonyDbClient client = Connect(node.Url);
        _network.LoseNext(node.StopAsync);

        Task put = client.PutAsync(_key, _key);
        await _network.Refused.Task.WaitAsync(AuthNode.WaitLimit);
        await node.StartAsync();
        await put;

        Assert.Equal(1, await VersionAsync());
    }

    [Fact]
    public async Task LostResponse_AnotherMemberReturnsTheResult()
    {
        var other = new AuthNode { Joins = node };
        var added = await node.Root.MemberAddAsync(
            new() { PeerURLs = { $"http://{other.RaftAddress}" }, IsLearner = true });
        try
        {
            await other.StartAsync();
            await other.Database.GetAsync(_key);
            using HarmonyDbClient client = Connect(node.Url, other.Url);

            PutResult put = await LoseAsync(() => client.PutAsync(_key, _key));

            Assert.Equal((1, added.Member.ID), (await VersionAsync(), put.Header.MemberId));
        }
        finally
        {
            await other.DisposeAsync();
            await node.Root.MemberRemoveAsync(new() { ID = added.Member.ID });
        }
    }

    [Fact]
    public async Task LostResponse_AndANewCluster_IsUnknown_AndLaterWritesGetANewSession()
    {
        using HarmonyDbClient client = Connect(node.Url);
        _network.LoseNext(async () =>
        {
            await node.StopAsync();
            DataDirectoryRecovery.Recover(node.DataDirectory);
            await node.StartAsync();
        });

        await Assert.ThrowsAsync<OutcomeUnknownException>(() => client.PutAsync(_key, _key));
        await client.PutAsync(_key, _key);

        Assert.Equal((2, 2), (await VersionAsync(), _network.Opened));
    }

    [Fact]
    public async Task ExpiredSession_OnlyAWriteThatCannotHaveHappenedMovesToANewOne()
    {
        using HarmonyDbClient client = Connect(node.Url);
        _network.NextSession = ulong.MaxValue;
        await client.PutAsync(_key, _key);
        Assert.Equal((1, 2), (await VersionAsync(), _network.Opened));

        _network.LoseNext(() => Task.FromResult(_network.NextSession = ulong.MaxValue));
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => client.PutAsync(_key, _key));
        Assert.Equal(2, await VersionAsync());
    }

    [Fact]
    public async Task SessionOfANode_CannotBeNamed()
    {
        using HarmonyDbClient client = Connect(node.Url);
        _network.NextSession = 1 << 16;

        await Assert.ThrowsAsync<InvalidRequestException>(() => client.PutAsync(_key, _key));
    }

    [Fact]
    public async Task OrdinaryUser_HasASession_AndOnlyItsOwnPermissions()
    {
        string user = await node.AddUserAsync(Allow(Etcd.Permission.Types.Type.Write, "own"));
        using HarmonyDbClient client = ConnectAs(user, node.Url);

        await LoseAsync(() => client.PutAsync("own"u8.ToArray(), _key));
        await Assert.ThrowsAsync<AuthException>(() => client.PutAsync(_key, _key));
        await Assert.ThrowsAsync<AuthException>(() => client.Streams().PurgeAsync("s"));
    }

    [Fact]
    public async Task WriteThatMayHaveHappened_PassesOverAServerWithoutSessions()
    {
        await using HarmonyServer old =
            await HarmonyServer.StartAsync(new FakeDatabase(), new HarmonyServerOptions { Port = 0 });
        using HarmonyDbClient client = Connect(node.Url, old.Url);

        await LoseAsync(() => client.PutAsync(_key, _key));

        Assert.Equal(1, await VersionAsync());
    }

    [Fact]
    public async Task ServerWithoutSessions_TakesPlainWrites_WhichAreNotRepeated()
    {
        var database = new FakeDatabase();
        await using HarmonyServer old = await HarmonyServer.StartAsync(database, new HarmonyServerOptions { Port = 0 });
        using var client = new HarmonyDbClient(new EtcdClient(
            new EtcdClientOptions { Endpoints = [$"{old.Url}"], RequestTimeout = AuthNode.WaitLimit }, _network));

        await client.PutAsync(_key, _key);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => LoseAsync(() => client.PutAsync(_key, _key)));

        Assert.Equal(2, Assert.Single((await database.RangeAsync(new(_key))).KeyValues).Version);
    }

    private Task<T> LoseAsync<T>(Func<Task<T>> write)
    {
        _network.LoseNext(() => Task.CompletedTask);
        return write();
    }

    private async Task<long> VersionAsync() => (await node.Database.GetAsync(_key))!.Version;

    private HarmonyDbClient Connect(params Uri[] urls) => ConnectAs("root", urls);

    private HarmonyDbClient ConnectAs(string user, params Uri[] urls) => new(new EtcdClient(
        new EtcdClientOptions
        {
            Endpoints = [.. urls.Select(url => url.ToString())],
            Credentials = new UserCredentials(user, PasswordOf(user)),
            RequestTimeout = AuthNode.WaitLimit,
        },
        _network));

    private sealed class LossyNetwork() : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        private Func<Task>? _beforeLoss;

        public int Lost { get; private set; }

        public int Opened { get; private set; }

        public string LastHeader { get; private set; } = "";

        /// <summary>Replaces the session's id in the next write.</summary>
        public ulong? NextSession { get; set; }

        /// <summary>Completes when a server could not be reached.</summary>
        public TaskCompletionSource Refused { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Loses the next write's response, after the action has run.</summary>
        public void LoseNext(Func<Task> meanwhile) => _beforeLoss = meanwhile;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (request.Headers.TryGetValues(SessionMethods.Header, out IEnumerable<string>? header))
            {
                string[] parts = (LastHeader = header.Single()).Split(',');
                (parts[1], NextSession) = (NextSession is { } id ? $"{id}" : parts[1], null);
                request.Headers.Remove(SessionMethods.Header);
                request.Headers.Add(SessionMethods.Header, string.Join(',', parts));
            }

            HttpResponseMessage response;
            try
            {
                response = await base.SendAsync(request, cancellationToken);
            }
            catch (HttpRequestException)
            {
                Refused.TrySetResult();
                throw;
            }

            if (request.RequestUri!.AbsolutePath == SessionMethods.Open && !response.Headers.Contains("grpc-status"))
            {
                Opened++;
            }

            bool isWrite = header is not null || request.RequestUri.AbsolutePath == EtcdMethods.Put;
            if (!isWrite || Interlocked.Exchange(ref _beforeLoss, null) is not { } meanwhile)
            {
                return response;
            }

            Lost++;
            response.Dispose();
            await meanwhile();
            throw new IOException("The connection was cut.");
        }
    }
}
