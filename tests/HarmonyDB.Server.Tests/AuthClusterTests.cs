using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using Xunit;
using static HarmonyDB.Server.Tests.AuthNode;
using Db = HarmonyDB.Client;

namespace HarmonyDB.Server.Tests;

/// <summary>Users and roles across members, snapshots and restarts.</summary>
[Trait("Speed", "Slow")]
public sealed class AuthClusterTests(AuthNode first) : IClassFixture<AuthNode>
{
    [Fact(Timeout = 180_000)]
    public async Task MemberThatGotASnapshotOrRestarted_HasTheSameUsersAndVerdicts()
    {
        string user = await first.AddUserAsync(Allow(Permission.Types.Type.Readwrite, "k"));
        string segment =
            Directory.GetFiles(Path.Combine(first.DataDirectory, "log")).Order(StringComparer.Ordinal).First();
        var filler = new PutRequest { Key = Bytes("filler"), Value = ByteString.CopyFrom(new byte[200_000]) };
        await UntilAsync(async () => await first.Root.PutAsync(filler) is not null && !File.Exists(segment));

        var second = new AuthNode { Joins = first };
        try
        {
            var add = new MemberAddRequest { PeerURLs = { $"http://{second.RaftAddress}" }, IsLearner = true };
            ulong id = (await first.Root.MemberAddAsync(add)).Member.ID;
            await second.StartAsync();

            // From the moment that it has a leader, while the snapshot is on its way and afterwards.
            EtcdClient anonymous = second.Connect(null);
            await Record.ExceptionAsync(() => anonymous.StatusAsync(second.Url));
            await UntilAsync(async () => (await second.Database.StatusAsync()).Leader != 0);
            await Assert.ThrowsAsync<EtcdException>(() => anonymous.StatusAsync(second.Url));

            // Through the learner, which forwards it.
            await UntilAsync(async () =>
                await Record.ExceptionAsync(() => second.Root.MemberPromoteAsync(new() { ID = id })) is null);
            EtcdClient client = second.Connect(user);
            await AssertSameAsync(second, client);

            using var deadline = new CancellationTokenSource(WaitLimit);
            await using var watch = client.WatchAsync(new() { Key = Bytes("k") }).GetAsyncEnumerator(deadline.Token);
            Assert.True(await watch.MoveNextAsync());

            // The denied put is replayed, and the watch resumes with a token that the node may no longer know.
            await second.StopAsync();
            await second.StartAsync();
            await UntilAsync(async () => await Record.ExceptionAsync(() => second.Root.AuthStatusAsync(new())) is null);
            await first.Root.UserChangePasswordAsync(new() { Name = user, Password = PasswordOf(user) });
            await AssertSameAsync(second, client);
            Assert.True(await watch.MoveNextAsync());
            Assert.NotEmpty(watch.Current.Events);

            await UntilAsync(async () => await Record.ExceptionAsync(
                () => first.Root.MoveLeaderAsync(first.Url, new() { TargetID = id })) is null
                || (await second.Root.StatusAsync()).Leader == id);
            long lease = (await client.LeaseGrantAsync(new() { TTL = 2 })).ID;
            await UntilAsync(async () => (await client.LeaseTimeToLiveAsync(new() { ID = lease })).TTL == -1);
        }
        finally
        {
            await second.DisposeAsync();
        }
    }

    [Fact(Timeout = 180_000)]
    public async Task ServersOwnReads_NeedNoPermissionOfTheCaller()
    {
        var node = new AuthNode();
        await node.InitializeAsync();
        try
        {
            EtcdClient user = node.Connect(await node.AddUserAsync());

            Assert.Single((await user.MemberListAsync(new() { Linearizable = true })).Members);
            HealthCheckResponse health = await node.Connect(null).CallAsync(
                "/grpc.health.v1.Health/Check", new HealthCheckRequest(), HealthCheckResponse.Parser,
                isWrite: false, needsLeader: false, default);
            Assert.Equal(HealthCheckResponse.Types.ServingStatus.Serving, health.Status);

            // What the server of a node without data uses, without the gate in front of it.
            using Akka.Actor.ActorSystem system = DatalessClientTests.Start(node.RaftAddress);
            Db.IHarmonyDb own = HarmonyDb.Connect(system);
            Db.IHarmonyDb served = Services.AccessControl.For(own, new(), null).Database;
            var put = new Db.PutRequest("k"u8.ToArray(), default);
            await own.PutAsync(put);
            await Assert.ThrowsAsync<Db.AuthException>(() => served.PutAsync(put));
            await Assert.ThrowsAsync<Db.AuthException>(() => served.RangeAsync(new(put.Key)));
            await Assert.ThrowsAsync<Db.AuthException>(() => served.SnapshotAsync().FirstAsync().AsTask());
            await Assert.ThrowsAsync<Db.AuthException>(() => served.AddMemberAsync(new("127.0.0.1:1")));
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    [Fact(Timeout = 180_000)]
    public async Task MemberWithoutAQuorum_ShowsItselfAndItsSnapshotToRootAlone()
    {
        var node = new AuthNode();
        var second = new AuthNode { Joins = node };
        await node.InitializeAsync();
        try
        {
            string user = await node.AddUserAsync();
            await node.Root.MemberAddAsync(new() { PeerURLs = { $"http://{second.RaftAddress}" } });
            await second.StartAsync();
            await UntilAsync(async () => (await node.Database.StatusAsync()).Members.All(member => !member.IsLearner));
            await second.StopAsync();
            await UntilAsync(async () => (await node.Database.StatusAsync()).Leader == 0);

            EtcdClient root = node.Connect("root");
            Assert.Equal(0ul, (await root.StatusAsync(node.Url)).Leader);
            Assert.Equal(2, (await root.MemberListAsync(new())).Members.Count);
            Assert.NotEmpty(await root.SnapshotAsync(node.Url, new() { AllowStale = true }, default).ToListAsync());
            await Assert.ThrowsAsync<EtcdException>(
                () => node.Connect("root", password: "wrong").StatusAsync(node.Url));
            var denied = await Assert.ThrowsAsync<EtcdException>(
                () => node.Connect(user).SnapshotAsync(node.Url, new() { AllowStale = true }, default)
                    .ToListAsync().AsTask());
            Assert.Equal("etcdserver: permission denied", denied.Detail);
        }
        finally
        {
            await second.DisposeAsync();
            await node.DisposeAsync();
        }
    }

    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(WaitLimit);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(25));
        while (!await condition())
        {
            await timer.WaitForNextTickAsync(deadline.Token);
        }
    }

    private async Task AssertSameAsync(AuthNode second, EtcdClient client)
    {
        await client.PutAsync(new() { Key = Bytes("k"), Value = Bytes("v") });
        var denied = await Assert.ThrowsAsync<EtcdException>(
            () => client.PutAsync(new() { Key = Bytes("x"), Value = Bytes("v") }));
        Assert.Equal("etcdserver: permission denied", denied.Detail);
        Assert.Equal(0, (await second.Root.RangeAsync(new() { Key = Bytes("x") })).Count);
        Assert.Equal(
            (true, (await first.Root.AuthStatusAsync(new())).AuthRevision),
            await second.Root.AuthStatusAsync(new()) is var status ? (status.Enabled, status.AuthRevision) : default);

        // A token from one member is good on the other at once.
        using var http =
            new HttpClient { DefaultRequestHeaders = { { "Authorization", await first.LogInAsync("root") } } };
        using HttpResponseMessage users = await http.PostAsync(new Uri(second.Url, "/v3/auth/user/list"), null);
        Assert.Contains("""["root","user1"]""", await users.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        await UntilAsync(
            async () => (await first.Database.HashAsync()).Hash == (await second.Database.HashAsync()).Hash);
    }
}
