using System.Buffers;
using System.Net;
using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Dispatch;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace HarmonyDB.Benchmarks.Cluster.Bare;

/// <summary>
/// What Kestrel, Akka.Remote and the disk cost per put, without any database: a request's bytes go to the other
/// members, and are acknowledged when two of three files have flushed them. Nothing is decoded, agreed on, applied or
/// kept. It is to a cluster what a loop of write and flush is to the log.
/// </summary>
internal static class BareNode
{
    public const string Verb = "bare-node";

    private const int ResolveAttempts = 30;

    // In gRPC's frame: a message with an empty header.
    private static readonly byte[] Answer = [0, 0, 0, 0, 2, 0x0A, 0];
    private static readonly TimeSpan ResolveTimeout = TimeSpan.FromSeconds(1);

    /// <summary>Runs until it is killed.</summary>
    /// <param name="member">Which one it is; the first leads.</param>
    /// <param name="ports">For clients, and then for each member's remoting.</param>
    /// <param name="folder">For its file.</param>
    public static async Task<int> RunAsync(int member, IReadOnlyList<int> ports, string folder)
    {
        var system = HarmonyConfig.CreateActorSystem(ConfigurationFactory.ParseString($$"""
            harmony {
              name = bare
              data-dir = unused
              cluster.members = [{ name = bare, raft-address = "127.0.0.1:{{ports[1 + member]}}" }]
            }
            {{NodeDispatchers.Definitions}}
            """));
        using var log = new BareLog(Path.Combine(folder, $"{member}.data"));
        if (member > 0)
        {
            // On remoting's own thread, which spares a switch.
            system.ActorOf(
                Props.Create(() => new BareFollower(log)).WithDispatcher("akka.remote.default-remote-dispatcher"),
                "follower");
            await system.WhenTerminated;
            return 0;
        }

        var followers = await Task.WhenAll(ports.Skip(2).Select(
            port => FindAsync(system.ActorSelection($"akka.tcp://{system.Name}@127.0.0.1:{port}/user/follower"))));
        var leader = system.ActorOf(
            Props.Create(() => new BareLeader(log, followers)).WithDispatcher(NodeDispatchers.Log), "leader");
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel =>
        {
            kestrel.AddServerHeader = false;
            kestrel.Listen(IPAddress.Loopback, ports[0], listen => listen.Protocols = HttpProtocols.Http2);
        });
        await using var application = builder.Build();
        application.Run(http => RespondAsync(http, leader));
        await application.RunAsync();
        return 0;
    }

    private static async Task<IActorRef> FindAsync(ActorSelection follower)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                return await follower.ResolveOne(ResolveTimeout);
            }
            catch (ActorNotFoundException) when (attempt < ResolveAttempts)
            {
                // Not up yet.
                await Task.Delay(ResolveTimeout);
            }
        }
    }

    private static async Task RespondAsync(HttpContext http, IActorRef leader)
    {
        var body = http.Request.BodyReader;
        var read = await body.ReadAsync();
        for (; !read.IsCompleted; read = await body.ReadAsync())
        {
            body.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }

        var put = new BareLeader.Put(read.Buffer);
        leader.Tell(put);
        await put.Task;
        body.AdvanceTo(read.Buffer.End);
        http.Response.ContentType = "application/grpc";
        http.Response.BodyWriter.Write(Answer);
        http.Response.AppendTrailer("grpc-status", "0");
    }
}
