using Google.Protobuf;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using Xunit;
using static HarmonyDB.Server.Tests.AuthNode;

namespace HarmonyDB.Server.Tests;

/// <summary>Users and roles across members, snapshots and restarts.</summary>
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

            // Through the learner, which forwards it.
            await UntilAsync(async () =>
                await Record.ExceptionAsync(() => second.Root.MemberPromoteAsync(new() { ID = id })) is null);
            EtcdClient client = second.Connect(user);
            await AssertSameAsync(second, client);

            using var deadline = new CancellationTokenSource(Patience);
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

    private static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(Patience);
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
