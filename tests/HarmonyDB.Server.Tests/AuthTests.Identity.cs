using System.Security.Cryptography;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using Xunit;
using static HarmonyDB.Server.Tests.AuthNode;
using Db = HarmonyDB.Client;
using Kind = HarmonyDB.Server.Etcd.Permission.Types.Type;

namespace HarmonyDB.Server.Tests;

// Tokens, certificates, and how the client logs in.
public sealed partial class AuthTests
{
    [Theory]
    [InlineData("RS256")]
    [InlineData("PS384")]
    [InlineData("ES256")]
    [InlineData("HS512")]
    [Trait("Speed", "Slow")]
    public async Task Jwt_OutlivesOtherChanges_ButNotAChangeOfItsPassword(string method)
    {
        using var files = new TestAuthority();
        using AsymmetricAlgorithm key =
            method[0] == 'E' ? ECDsa.Create(ECCurve.NamedCurves.nistP256) : RSA.Create(2048);
        await File.WriteAllTextAsync(files.PathOf("key"), key.ExportPkcs8PrivateKeyPem());
        await File.WriteAllTextAsync(files.PathOf("pub"), key.ExportSubjectPublicKeyInfoPem());
        var jwt = new JwtSettings { SignMethod = method, PrivateKeyFile = files.PathOf("key") };
        await using HarmonyServer issuer = await node.ServeAsync(new() { Jwt = jwt });
        await using HarmonyServer verifier = await node.ServeAsync(new()
        {
            Jwt = method[0] == 'H' ? jwt : jwt with { PrivateKeyFile = null, PublicKeyFile = files.PathOf("pub") },
        });
        string user = await node.AddUserAsync(Allow(Kind.Write, "jwt"));
        string token = await node.LogInAsync(user, issuer.Url);
        EtcdClient client = node.Connect(user, issuer.Url);
        await client.PutAsync(Put("jwt"));

        await node.AddUserAsync();
        Assert.Equal(GrpcStatus.Ok, await GrpcAsync(EtcdMethods.Put, token, Put("jwt"), verifier.Url));

        await node.Root.UserChangePasswordAsync(new() { Name = user, Password = PasswordOf(user) });
        Assert.Equal("etcdserver: revision of auth store is old",
            (await GrpcAsync(EtcdMethods.Put, token, Put("jwt"), verifier.Url)).Message);
        await client.PutAsync(Put("jwt"));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Jwt_WithoutAClaim_Expired_OrOfAnotherAlgorithm_IsRejected()
    {
        using var files = new TestAuthority();
        using var key = RSA.Create(2048);
        await File.WriteAllTextAsync(files.PathOf("pub"), key.ExportSubjectPublicKeyInfoPem());
        var jwt = new JwtSettings { PublicKeyFile = files.PathOf("pub") };
        await using HarmonyServer server = await node.ServeAsync(new() { Jwt = jwt });
        const string Good = """{"username":"root","revision":1000000,"exp":99999999999}""";
        string Sign(string claims) => Jose.JWT.Encode(claims, key, Jose.JwsAlgorithm.RS256);
        string[] bad =
        [
            Sign("""{"revision":1000000,"exp":99999999999}"""),
            Sign("""{"username":"root","exp":99999999999}"""),
            Sign("""{"username":"root","revision":0,"exp":99999999999}"""),
            Sign("""{"username":null,"revision":"1000000","exp":99999999999}"""),
            Sign("""{"username":"root","revision":1000000}"""),
            Sign("""{"username":"root","revision":1000000,"exp":1}"""),
            Sign("[]"),
            Sign(Good)[..^8],
            Jose.JWT.Encode(Good, key, Jose.JwsAlgorithm.RS512),
            Jose.JWT.Encode(Good, await File.ReadAllBytesAsync(files.PathOf("pub")), Jose.JwsAlgorithm.HS256),
            Jose.JWT.Encode(Good, null, Jose.JwsAlgorithm.none),
            "..",
            "a.b.c.d.e",
        ];

        Assert.Equal(GrpcStatus.Ok, await GrpcAsync(EtcdMethods.UserList, Sign(Good), url: server.Url));
        foreach (string token in bad)
        {
            Assert.Equal(
                (token, BadToken), (token, (await GrpcAsync(EtcdMethods.UserList, token, url: server.Url)).Message));
        }

        var verifiesOnly = await Assert.ThrowsAsync<EtcdException>(() => node.LogInAsync("root", server.Url));
        Assert.Contains("only verifies", verifiesOnly.Detail, StringComparison.Ordinal);
        await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => node.ServeAsync(new() { Jwt = jwt with { SignMethod = "EdDSA" } }));
        await Assert.ThrowsAsync<ConfigurationProblemException>(
            () => node.ServeAsync(new() { Jwt = jwt with { PrivateKeyFile = files.PathOf("pub") } }));
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Cve201816886_CommonNameIdentifiesOnlyOverGrpc_AndOnlyWithoutAToken()
    {
        using var authority = new TestAuthority();
        string user = await node.AddUserAsync(Allow(Kind.Write, "cn"));
        authority.Issue("server", TestAuthority.ForServers, subject: "root").Dispose();
        foreach (string name in (string[])["root", user, "stranger"])
        {
            authority.Issue(name, TestAuthority.ForClients).Dispose();
        }

        await using HarmonyServer server =
            await node.ServeAsync(tls: authority.Server() with { ClientCertAuth = true });
        await using HarmonyServer withoutNames = await node.ServeAsync(tls: authority.Server());
        EtcdClient Showing(string name, string? login = null) =>
            node.Connect(login, server.Url, authority.Client(name));

        await Showing("root").UserListAsync(new());
        await Showing(user).PutAsync(Put("cn"));
        await AssertFailsAsync(Showing(user).PutAsync(Put("other")));
        await AssertFailsAsync(Showing("stranger").PutAsync(Put("cn")));
        await AssertFailsAsync(Showing("stranger").UserListAsync(new()), "etcdserver: user name not found");
        await AssertFailsAsync(
            node.Connect(null, withoutNames.Url, authority.Client("root")).UserListAsync(new()), NoIdentity);
        await AssertFailsAsync(Showing("root", login: user).UserListAsync(new()));

        using var http = new HttpClient(new SocketsHttpHandler
        {
            UseProxy = false,
            ConnectCallback = new TlsConnector(authority.Client("root")).ConnectAsync,
        });
        Assert.Equal(BadToken, (await GrpcAsync(EtcdMethods.UserList, "bad", url: server.Url, http: http)).Message);
        Assert.Contains(NoIdentity, (await JsonAsync("/v3/auth/user/list", "{}", url: server.Url, http: http)).Body,
            StringComparison.Ordinal);
        string token = await node.LogInAsync("root");
        Assert.Contains("users", (await JsonAsync("/v3/auth/user/list", "{}", token, server.Url, http)).Body,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Ghsa3wh4_EveryListener_HasTheSameCertificatePolicyAndNeedsALogin()
    {
        using var authority = new TestAuthority();
        authority.Issue("server", TestAuthority.ForServers).Dispose();
        authority.Issue("root", TestAuthority.ForClients).Dispose();
        authority.Issue("expired", TestAuthority.ForClients, fromDays: -3, untilDays: -2, subject: "root").Dispose();
        await using HarmonyServer server = await HarmonyServer.StartAsync(node.Database, new HarmonyServerOptions
        {
            ListenUrls = [new("http://127.0.0.1:0"), new("https://127.0.0.1:0"), new("https://127.0.0.1:0")],
            Tls = authority.Server() with { ClientCertAuth = true },
        });

        Assert.Equal(3, server.Urls.Count);
        await AssertFailsAsync(node.Connect(null, server.Urls[0]).UserListAsync(new()), NoIdentity);
        foreach (Uri url in server.Urls.Skip(1))
        {
            await node.Connect(null, url, authority.Client("root")).UserListAsync(new());
            foreach (string? name in (string?[])[null, "expired"])
            {
                EtcdClient client = node.Connect(null, url, authority.Client(name));
                var rejected = await Assert.ThrowsAsync<EtcdException>(() => client.AuthStatusAsync(new()));
                Assert.Equal(GrpcStatusCode.Unavailable, rejected.StatusCode);
            }
        }
    }

    [Fact]
    public async Task Client_AuthIsTurnedOffAndOn_ContinuesWithoutATokenAndLogsInAgain()
    {
        string user = await node.AddUserAsync(Allow(Kind.Readwrite, "on"));
        string token = await node.LogInAsync(user);
        EtcdClient before = node.Connect(user);
        await before.PutAsync(Put("on"));

        await node.Root.AuthDisableAsync(new());
        EtcdClient during = node.Connect(user);
        await using var watch = during.WatchAsync(new() { Key = Bytes("on") }).GetAsyncEnumerator(_deadline.Token);
        await using var anonymous =
            node.Connect(null).WatchAsync(new() { Key = Bytes("on") }).GetAsyncEnumerator(_deadline.Token);
        try
        {
            await Task.WhenAll(before.PutAsync(Put("off")), during.PutAsync(Put("off")));
            Assert.True(await watch.MoveNextAsync() && await anonymous.MoveNextAsync());
        }
        finally
        {
            await node.Root.AuthEnableAsync(new());
        }

        Assert.Equal(BadToken, (await GrpcAsync(EtcdMethods.Status, token)).Message);
        await Task.WhenAll(before.PutAsync(Put("on")), during.PutAsync(Put("on")));
        await AssertFailsAsync(during.PutAsync(Put("off")));
        Assert.True(await watch.MoveNextAsync() && await anonymous.MoveNextAsync());
        Assert.NotEmpty(watch.Current.Events);
        Assert.Equal((true, 0), (anonymous.Current.Canceled, anonymous.Current.Events.Count));
    }

    [Fact]
    public async Task Client_TokenIsInvalid_LogsInAgainForEveryKindOfCall()
    {
        string user = await node.AddUserAsync();
        await node.Root.UserGrantRoleAsync(new() { User = user, Role = "root" });
        EtcdClient client = node.Connect(user);
        long lease = (await client.LeaseGrantAsync(new() { TTL = 600 })).ID;
        Db.IEventStreams streams = new HarmonyDbClient(client).Streams();
        Func<Task>[] calls =
        [
            () => Task.WhenAll(Enumerable.Range(0, 20).Select(_ => client.PutAsync(Put("again")))),
            async () => Assert.Equal(600, (await client.LeaseKeepAliveAsync(new() { ID = lease })).TTL),
            async () => Assert.NotEmpty(await client.SnapshotAsync(node.Url).ToListAsync()),
            async () => Assert.False(
                (await client.WatchAsync(new() { Key = Bytes("k") }).FirstAsync(_deadline.Token)).Canceled),
            () => streams.SaveSnapshotAsync("s", new Db.StreamSnapshot(1, 1, new byte[600_000])),
            async () => Assert.Equal(
                600_000, (await streams.ListSnapshotsAsync("s", new Db.SnapshotCriteria()).FirstAsync()).Bytes),
        ];
        foreach (Func<Task> call in calls)
        {
            await node.Root.UserChangePasswordAsync(new() { Name = user, Password = PasswordOf(user) });
            await call();
        }

        Assert.Equal(20, (await client.RangeAsync(new() { Key = Bytes("again") })).Kvs[0].Version);
    }

    [Fact]
    public async Task LoginDuringAChangeOfPassword_GivesNoTokenThatCountsAfterwards()
    {
        string user = await node.AddUserAsync();
        Task<string>[] logins = [.. Enumerable.Range(0, 8).Select(_ => node.LogInAsync(user))];
        Task change = node.Root.UserChangePasswordAsync(new() { Name = user, Password = "new" });
        logins = [.. logins, .. Enumerable.Range(0, 8).Select(_ => node.LogInAsync(user))];
        await change;

        foreach (Task<string> login in logins)
        {
            await ((Task)login).ContinueWith(_ => { }, TaskScheduler.Default);
            string outcome = login.Exception?.InnerException is EtcdException failure
                ? failure.Detail
                : (await GrpcAsync(EtcdMethods.Status, await login)).Message;
            Assert.Contains(outcome, (string[])[BadPassword, BadToken]);
        }
    }
}
