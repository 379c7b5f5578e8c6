using Akka.Actor;
using Akka.Hosting;
using Akka.Remote.Hosting;
using HarmonyDB.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>The choice of a transport takes effect or is reported, in any order of the builder's calls.</summary>
public sealed class TransportTests
{
    [Theory]
    [InlineData("remoting default", "SocketTransport")]
    [InlineData("remoting dotnetty", "DotNetty.TcpTransport")]
    [InlineData("remoting default own-class", "DotNetty.TcpTransport")]
    [InlineData("remoting option", "SocketTransport")]
    [InlineData("option remoting", "SocketTransport")]
    [InlineData("hocon default remoting", "SocketTransport")]
    [InlineData("remoting default hocon", "SocketTransport")]
    [InlineData("remoting default named", "SocketTransport")]
    [Trait("Speed", "Slow")]
    public async Task Choice_TakesEffect(string calls, string transport)
    {
        await using var hosts = new TestHosts();

        IHost host = await StartAsync(hosts, calls);

        var config = host.Services.GetRequiredService<ActorSystem>().Settings.Config;
        Assert.Contains(
            transport, config.GetString("akka.remote.dot-netty.tcp.transport-class"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("remoting dotnetty named", "dotnetty would be ignored")]
    [InlineData("remoting named dotnetty", "dotnetty would be ignored")]
    public async Task Choice_WithoutEffect_FailsTheStart(string calls, string problem)
    {
        await using var hosts = new TestHosts();

        var failure = await Assert.ThrowsAsync<ConfigurationProblemException>(() => StartAsync(hosts, calls));

        Assert.Contains(problem, failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Choice_WithoutRemoting_IsLogged()
    {
        await using var hosts = new TestHosts();

        await StartAsync(hosts, "option");

        Assert.Contains(hosts.Log.Events, e => e.Text.Contains("harmony.transport has no", StringComparison.Ordinal));
    }

    private static Task<IHost> StartAsync(TestHosts hosts, string calls) =>
        hosts.StartAsync(builder => calls.Split(' ').Aggregate(builder, (akka, call) => call switch
        {
            "remoting" => akka.WithRemoting("127.0.0.1", 0),
            "hocon" => akka.AddHocon("harmony.transport = sockets", HoconAddMode.Append),
            "own-class" => akka.AddHocon(
                "akka.remote.dot-netty.tcp.transport-class = "
                + "\"Akka.Remote.Transport.DotNetty.TcpTransport, Akka.Remote\"",
                HoconAddMode.Append),
            "option" => akka.WithHarmonyDb(hosts.In("a", db => db.Transport = HarmonyTransport.Sockets)),
            "dotnetty" => akka.WithHarmonyDb(hosts.In("a", db => db.Transport = HarmonyTransport.DotNetty)),
            "named" => akka.WithHarmonyDb(
                hosts.In("b", db => (db.Name, db.Hocon) = ("b", $"{db.Hocon}, transport = sockets"))),
            _ => akka.WithHarmonyDb(hosts.In("a")),
        }));
}
