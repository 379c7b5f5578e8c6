using System.Net;
using HarmonyDB.Client;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Grpc;
using Microsoft.AspNetCore.Http;
using Xunit;
using static HarmonyDB.Server.Tests.AuthNode;

namespace HarmonyDB.Server.Tests;

/// <summary>Callers beyond loopback need a login or a certificate. The servers here take all for such.</summary>
[Trait("Speed", "Slow")]
public sealed class LoopbackOnlyTests : IAsyncLifetime
{
    private const string Closed = "serves only loopback";

    private readonly AuthNode _node = new();
    private readonly List<HarmonyServer> _servers = [];

    private static Etcd.PutRequest Put => new() { Key = Bytes("k") };

    public Task InitializeAsync() => _node.StartAsync();

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(server => server.DisposeAsync().AsTask()));
        await _node.DisposeAsync();
    }

    [Fact]
    public async Task Stranger_IsServedOnlyWhileAuthenticationIsOn()
    {
        Uri url = await ServeAsync(new());
        EtcdClient stranger = _node.Connect(null, url);
        EtcdClient root = _node.Connect("root", url);
        await AssertClosedAsync(() => stranger.PutAsync(Put));
        await AssertClosedAsync(() => stranger.UserAddAsync(new() { Name = "root", Password = "mine" }));
        await AssertClosedAsync(() => root.RangeAsync(new() { Key = Bytes("k") }));
        using var http = new HttpClient { BaseAddress = url };
        using HttpResponseMessage json = await http.PostAsync("/v3/kv/range", new StringContent("{}"));
        Assert.Contains(Closed, await json.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        Assert.Contains("true", await http.GetStringAsync("/health"), StringComparison.Ordinal);
        Assert.Single(_node.Log.Lines, line => line.Contains(Closed, StringComparison.Ordinal));

        await _node.Root.UserAddAsync(new() { Name = "root", Password = PasswordOf("root") });
        await _node.Root.UserGrantRoleAsync(new() { User = "root", Role = "root" });
        await _node.Root.AuthEnableAsync(new());
        await root.PutAsync(Put);
        using var watch = await root.Transport.OpenAsync(
            url, EtcdMethods.Watch, Etcd.WatchResponse.Parser, AuthNode.WaitLimit, default,
            new Etcd.WatchRequest { CreateRequest = new() { Key = Bytes("k") } }, goesOn: true);
        Assert.True((await watch.ReadAsync(default))?.Created);

        await _node.Root.AuthDisableAsync(new());
        await AssertClosedAsync(() => root.PutAsync(Put));
        await AssertClosedAsync(async () => await watch.ReadAsync(default));
    }

    [Fact]
    public async Task Tls_OpensThePortOnlyWithAClientCa_AndInsecureDoesToo()
    {
        using var authority = new TestAuthority();
        authority.Issue("server", TestAuthority.ForServers).Dispose();
        authority.Issue("client", TestAuthority.ForClients).Dispose();
        Uri withoutCa = await ServeAsync(new() { Tls = authority.Server(asksClients: false) });
        Uri withCa = await ServeAsync(new() { Tls = authority.Server() });
        Uri clearText = await ServeAsync(new() { InsecureTransport = true });
        Uri insecure = await ServeAsync(new() { Insecure = true });

        await AssertClosedAsync(() => _node.Connect(null, withoutCa, authority.Client()).PutAsync(Put));
        await AssertClosedAsync(() => _node.Connect(null, clearText).PutAsync(Put));
        await _node.Connect(null, withCa, authority.Client()).PutAsync(Put);
        await _node.Connect(null, insecure).PutAsync(Put);
    }

    [Fact]
    public async Task RootPassword_MakesTheFirstLogin_BeforeAnyCall_AndChangesNone()
    {
        Uri[] urls = [await WithRootAsync(PasswordOf("root")), await WithRootAsync(PasswordOf("root"))];

        var refused = await Assert.ThrowsAsync<EtcdException>(() => _node.Connect(null, urls[0]).PutAsync(Put));
        Assert.Equal(AuthRefusal.UserNameEmpty, Assert.IsType<AuthException>(EtcdFailures.Of(refused)).Reason);
        await _node.Connect("root", urls[1]).PutAsync(Put);

        await _node.Root.AuthDisableAsync(new());
        EtcdClient root = _node.Connect("root", await WithRootAsync("another"));
        Assert.True((await root.AuthStatusAsync(new())).Enabled);
        await root.PutAsync(Put);
        Assert.DoesNotContain(_node.Log.Lines, line => line.Contains(PasswordOf("root"), StringComparison.Ordinal));

        Task<Uri> WithRootAsync(string password) =>
            ServeAsync(new() { Insecure = true, Auth = new() { RootPassword = password } });
    }

    [Theory]
    [InlineData("127.0.0.2", true)]
    [InlineData("::1", true)]
    [InlineData("::ffff:127.0.0.2", true)]
    [InlineData("::ffff:192.0.2.1", false)]
    [InlineData("192.0.2.1", false)]
    public void Caller_IsLocalByItsAddress(string address, bool isLocal)
    {
        var http = new DefaultHttpContext { Connection = { RemoteIpAddress = IPAddress.Parse(address) } };

        Assert.Equal(isLocal, new HarmonyServerOptions().IsLocal(http));
    }

    private static async Task AssertClosedAsync(Func<Task> call)
    {
        var refused = await Assert.ThrowsAsync<EtcdException>(() => call().WaitAsync(AuthNode.WaitLimit));
        Assert.Equal((GrpcStatusCode.FailedPrecondition, false), (refused.StatusCode, refused.MayHaveHappened));
        Assert.Contains(Closed, refused.Message, StringComparison.Ordinal);
    }

    private async Task<Uri> ServeAsync(HarmonyServerOptions options)
    {
        _servers.Add(await HarmonyServer.StartAsync(
            _node.Database, options with { Port = 0, IsLocal = _ => false, LoggerFactory = _node.Log }));
        return _servers[^1].Url;
    }
}
