using System.Text;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Server.Client;
using HarmonyDB.Testing;
using Xunit;
using static HarmonyDB.Server.Tests.AuthNode;
using Kind = HarmonyDB.Server.Etcd.Permission.Types.Type;

namespace HarmonyDB.Server.Tests;

/// <summary>Where a password goes, and what becomes of writes when a login ends.</summary>
[Trait("Speed", "Slow")]
public sealed class ApplicationLoginTests(AuthNode node) : IClassFixture<AuthNode>
{
    [Theory]
    [InlineData("password", false)]
    [InlineData("password", true)]
    [InlineData("enable", false)]
    [InlineData("enable", true)]
    public async Task LoginEndsUnderLoad_WritesContinueOnceAndInOrder(string change, bool losesResponses)
    {
        byte[] key = Encoding.UTF8.GetBytes($"{change} {losesResponses}");
        string user = await node.AddUserAsync(Allow(Kind.Readwrite, $"{change} {losesResponses}"));
        using var balancer = new Balancer(node.Url);
        await using var app = new ConnectedApplication(balancer.Url, user);
        List<Task<PutResult>> writes = [];
        for (int round = 0; round < 3; round++)
        {
            if (change == "enable")
            {
                await node.Root.AuthDisableAsync(new());
                balancer.Cut();
            }

            await app.Database.GetAsync(key);
            await WriteAsync();
            if (losesResponses)
            {
                balancer.Mute();
            }

            Task changed = change == "enable"
                ? node.Root.AuthEnableAsync(new())
                : node.Root.UserChangePasswordAsync(new() { Name = user, Password = PasswordOf(user) });
            for (int i = 0; i < 2000 && !changed.IsCompleted; i++)
            {
                _ = WriteAsync();
                Thread.SpinWait(2000);
            }

            await changed;
            await WriteAsync();
        }

        long[] revisions = [.. (await Task.WhenAll(writes)).Select(put => put.Header.Revision)];
        Assert.Equal(revisions.Distinct().Order(), revisions);
        Assert.Equal(writes.Count, (await node.Database.GetAsync(key))!.Version);

        Task WriteAsync()
        {
            writes.Add(app.Database.PutAsync(new(key, default)));
            return writes[^1];
        }
    }

    [Fact]
    public async Task Password_IsNeverSentInClearTextToATlsPort()
    {
        using var folder = new TemporaryFolder();
        var authority = TestCertificate.Root("CA");
        (string certificate, string key, _) = authority.Issue("server").Write(folder.FullPath, authority.Pem);
        await using HarmonyServer server =
            await node.ServeAsync(tls: new ServerTlsSettings { CertificateFile = certificate, KeyFile = key });
        var sent = new StringBuilder();
        using var tap = new Balancer(new Uri($"http://{server.Endpoint}"))
        {
            Observer = bytes =>
            {
                lock (sent)
                {
                    sent.Append(Encoding.Latin1.GetString(bytes));
                }
            },
        };
        await using var app = new ConnectedApplication(tap.Url, "root");
        EtcdClient anonymous = node.Connect(null, tap.Url);
        Func<Task>[] calls =
        [
            () => node.Connect("root", tap.Url).StatusAsync(),
            () => anonymous.UserAddAsync(new() { Name = "a", Password = PasswordOf("a") }),
            () => anonymous.UserChangePasswordAsync(new() { Name = "a", Password = PasswordOf("a") }),
        ];

        await app.LogsAsync("use https://");
        foreach (Func<Task> call in calls)
        {
            Assert.Contains("use https://", (await Assert.ThrowsAsync<EtcdException>(call)).Detail);
        }

        lock (sent)
        {
            Assert.Contains("PRI * HTTP/2.0", $"{sent}", StringComparison.Ordinal);
            Assert.DoesNotContain(PasswordOf(""), $"{sent}", StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("db:1;Username=u;Password=p", "in clear text to the endpoint at position 1")]
    [InlineData("https://a:1,http://b:1,localhost:1;Username=u;Password=p", "at position 2")]
    [InlineData("db:1;Username=u;Password=p;Insecure=false", "add Insecure=true")]
    [InlineData("db:1;Username=u;Password=p;insecure=True", null)]
    [InlineData("db:1;Insecure=maybe", "other than true or false")]
    [InlineData("https://db:1;Username=u;Password='x;CaFile=;Username=y'", null)]
    [InlineData("127.0.0.2:1,[::1]:1;Username=u;Password=p", null)]
    [InlineData("db:1", null)]
    [InlineData("https://db:1; cafile = \"\" ;", "has an empty CaFile")]
    [InlineData("https://db:1;CaFile=", "has an empty CaFile")]
    [InlineData("https://a:1;Endpoints=https://b:1", "Endpoints more than once")]
    public void UnsafeString_IsRefused(string text, string? expected)
    {
        Exception? refusal = Record.Exception(() => EtcdClientOptions.Parse(text));

        Assert.Equal(expected is null ? null : typeof(FormatException), refusal?.GetType());
        Assert.Contains(expected ?? "", refusal?.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Password_IsNotSentInClearTextBeyondLoopback()
    {
        var options = new EtcdClientOptions { Endpoints = ["db.invalid:1"] };
        using var handler = new UnusedHandler();
        using var client = new EtcdClient(options, handler);
        Func<Task>[] calls =
        [
            () => client.AuthenticateAsync(new() { Name = "u", Password = "p" }),
            () => client.UserAddAsync(new() { Name = "u", Password = "p" }),
            () => client.UserChangePasswordAsync(new() { Name = "u", Password = "p" }),
        ];

        foreach (Func<Task> call in calls)
        {
            var refusal = await Assert.ThrowsAsync<EtcdException>(call);
            Assert.Contains("Insecure=true", refusal.Message, StringComparison.Ordinal);
        }

        options = options with { Credentials = new("u", "p") };
        Assert.Throws<ArgumentException>(() => new EtcdClient(options));
        new EtcdClient(options with { Insecure = true }).Dispose();
    }

    private sealed class UnusedHandler : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken token) =>
            throw new InvalidOperationException("Nothing may be sent.");
    }
}
