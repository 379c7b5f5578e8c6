using Akka.Actor;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote;
using Akka.Remote.Hosting;
using HarmonyDB.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace HarmonyDB.Hosting.Tests;

/// <summary>What an application's own logger gets from Akka.Remote.</summary>
public sealed class RemotingLogTests
{
    [Theory]
    [InlineData(HarmonyTransport.DotNetty)]
    [InlineData(HarmonyTransport.Sockets)]
    public async Task PeerIsDown_ManyAttemptsAreOneLine(HarmonyTransport transport)
    {
        await using var hosts = new TestHosts();
        IHost host = await hosts.StartAsync(akka => akka
            .ConfigureLoggers(loggers => loggers.ClearLoggers().AddLoggerFactory())
            .AddHocon("akka { loglevel = WARNING, remote.retry-gate-closed-for = 10ms }", HoconAddMode.Prepend)
            .WithRemoting("127.0.0.1", 0)
            .WithHarmonyDb(hosts.In("a", db => db.Transport = transport)));
        ActorSystem system = host.Services.GetRequiredService<ActorSystem>();
        using var failures = Inbox.Create(system);
        system.EventStream.Subscribe(failures.Receiver, typeof(AssociationErrorEvent));
        string peer = $"127.0.0.1:{FreePorts.Take(1)[0]}";

        for (int attempt = 0; attempt < 5; attempt++)
        {
            Task<object> failure = failures.ReceiveAsync(TimeSpan.FromMinutes(1));
            await Poll.UntilAsync("an attempt has failed", () =>
            {
                system.ActorSelection($"akka.tcp://shop@{peer}/user/any").Tell("hello", ActorRefs.NoSender);
                return failure.IsCompletedSuccessfully;
            });
        }

        system.Log.Warning("the application's line");
        system.Log.Warning("the application's line");
        await Poll.UntilAsync("both lines are logged", () => LinesWith("the application's line").Length == 2);
        Assert.Contains("Cannot connect to the peer", Assert.Single(LinesWith(peer)), StringComparison.Ordinal);

        string[] LinesWith(string text) =>
            [.. hosts.Log.Lines.Where(line => line.Contains(text, StringComparison.Ordinal))];
    }
}
