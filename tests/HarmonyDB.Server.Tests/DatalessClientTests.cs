using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Configuration;

namespace HarmonyDB.Server.Tests;

/// <summary>The contract, on a node without data.</summary>
public sealed class DatalessClientTests : ClientContractTests
{
    private ActorSystem? _system;

    /// <summary>Starts the ActorSystem of a node without data in front of one member.</summary>
    internal static ActorSystem Start(string raftAddress) =>
        ActorSystem.Create("harmony", HarmonyConfig.ForRemoting(HarmonyConfig.Parse($$"""
            harmony.cluster.members = [{ name = member, raft-address = "{{raftAddress}}" }]
            harmony.limits.request-timeout = 30s
            akka { loglevel = OFF, stdout-loglevel = OFF, actor.provider = remote }
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0, maximum-frame-size = 2MiB }
            """)));

    private protected override IHarmonyDb Connect(HarmonyNode node)
    {
        _system = Start(((HarmonyDb)node.Database).Settings.All.Self.RaftAddress);
        return HarmonyDb.Connect(_system);
    }

    private protected override Task DisconnectAsync() => _system!.Terminate();
}
