using System.Net;
using System.Net.Sockets;
using HarmonyDB.Server.Client;
using HarmonyDB.Server.Etcd;
using Xunit;

namespace HarmonyDB.Server.Tests;

/// <summary>A client whose only endpoint is a host name with several addresses.</summary>
public sealed class HostNameTests(AuthNode node) : IClassFixture<AuthNode>
{
    private static readonly IPAddress[] Addresses = Parse("10.0.0.2", "fd00::1", "10.0.0.3", "10.0.0.1");

    [Fact]
    public async Task Addresses_KeepTheirNumbers_WhenTheResolverShufflesThem()
    {
        IPAddress[] answer = Addresses;
        var names = new HostAddresses((_, _) => Task.FromResult(answer));
        Assert.Equal(Addresses, await names.ResolveAsync("db", 0, default));

        answer = [.. Addresses.Reverse()];

        Assert.Equal(Addresses, await names.ResolveAsync("db", 0, default));
        Assert.Equal(Parse("10.0.0.3", "fd00::1", "10.0.0.1", "10.0.0.2"), await names.ResolveAsync("db", 2, default));
        Assert.Equal(4, names.CountOf(new Uri("http://db:2379")));
    }

    [Theory]
    [InlineData("fd00::1 10.0.0.1 10.0.0.2 10.0.0.3", 4)]
    [InlineData("fd00::1 fd00::2 fd00::3 10.0.0.1 10.0.0.2 10.0.0.3", 3)]
    [InlineData("::1 127.0.0.1", 1)]
    public async Task Addresses_OfBothFamilies_TakeTurns(string answer, int count)
    {
        IPAddress[] all = Parse(answer.Split(' '));
        var names = new HostAddresses((_, _) => Task.FromResult(all));

        IPAddress[][] turns =
            await Task.WhenAll(Enumerable.Range(0, count).Select(n => names.ResolveAsync("db", n, default)));

        // The first of a family is reached if the other family is refused.
        Assert.Equal(count, names.CountOf(new Uri("http://db:2379")));
        Assert.Empty(all.Except(turns.SelectMany(turn => turn.DistinctBy(address => address.AddressFamily))));
    }

    [Fact]
    public async Task Race_PassesAnAddressThatHangs_AndOneThatFails_AndClosesWhatLoses()
    {
        using MemoryStream late = new(), winner = new();
        var hanging = new TaskCompletionSource<Stream>();
        Task<Stream>[] attempts =
            [hanging.Task, Task.FromException<Stream>(new SocketException()), Task.FromResult<Stream>(winner)];
        CancellationToken first = default;

        Stream connected = await AddressRace.ConnectAsync(
            Addresses,
            (address, token) =>
            {
                first = token;
                return attempts[Array.IndexOf(Addresses, address)];
            },
            default).WaitAsync(AuthNode.WaitLimit);
        hanging.SetResult(late);

        Assert.Same(winner, connected);
        Assert.True(first.IsCancellationRequested);
        await Testing.Poll.UntilAsync("the late connection is closed", () => !late.CanRead);
    }

    [Theory]
    [Trait("Speed", "Slow")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Call_LeavesAnAddressThatAcceptsConnections_ButDoesNotServe(bool isWatch)
    {
        using var broken = new TcpListener(IPAddress.Parse("127.0.0.2"), node.Url.Port);
        broken.Start();
        _ = CloseEachAsync(broken);
        using var client = new EtcdClient(new EtcdClientOptions
        {
            Endpoints = [$"db.example.com:{node.Url.Port}"],
            Addresses = new((_, _) => Task.FromResult(Parse("127.0.0.2", "127.0.0.1"))),
            Credentials = new("root", AuthNode.PasswordOf("root")),
            Insecure = true,
            ConnectTimeout = AuthNode.WaitLimit,
            RequestTimeout = AuthNode.WaitLimit,
        });

        ResponseHeader header = isWatch
            ? (await client.WatchAsync(new() { Key = AuthNode.Bytes("k") }).FirstAsync()).Header
            : (await client.RangeAsync(new() { Key = AuthNode.Bytes("k") })).Header;

        Assert.Equal((await node.Database.StatusAsync()).Header.ClusterId, header.ClusterId);
    }

    private static IPAddress[] Parse(params string[] addresses) => Array.ConvertAll(addresses, IPAddress.Parse);

    private static async Task CloseEachAsync(TcpListener listener)
    {
        while (true)
        {
            using Socket accepted = await listener.AcceptSocketAsync();
            await accepted.ReceiveAsync(new byte[1]);
        }
    }
}
