using Akka.Actor;
using Akka.Configuration;
using HarmonyDB.Configuration;

namespace HarmonyDB.Remoting.Tests;

/// <summary>
/// Actor systems that talk over loopback, with remoting set up as a node's own system has it, and know
/// <see cref="Note"/>.
/// </summary>
internal static class RemoteSystem
{
    /// <summary>For what takes its time on a busy machine, wherever that time is not what is tested.</summary>
    public static readonly TimeSpan WaitLimit = TimeSpan.FromMinutes(1);

    /// <summary>The settings that select a transport, and none of HarmonyDB's other defaults.</summary>
    public static string On(string transport) =>
        $"harmony.transport = {transport}\n{(transport == "sockets" ? RemotingDefaults.SocketTransportClass : "")}\n";

    public static Config Config(int port = 0, string more = "") => ConfigurationFactory.ParseString($$"""
        akka {
          loglevel = INFO
          actor {
            provider = remote
            serializers.note = "HarmonyDB.Remoting.Tests.NoteSerializer, HarmonyDB.Remoting.Tests"
            serialization-bindings { "HarmonyDB.Remoting.Tests.Note, HarmonyDB.Remoting.Tests" = note }
          }
          remote {
            retry-gate-closed-for = 200ms
            dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, batching.enabled = off }
            default-remote-dispatcher {
              type = Dispatcher
              executor = "HarmonyDB.Dispatch.PinnedThreadExecutorConfigurator, HarmonyDB"
            }
            transport-failure-detector {
              implementation-class = "HarmonyDB.Dispatch.RunningTimeFailureDetector, HarmonyDB"
              heartbeat-interval = 1s
              acceptable-heartbeat-pause = 10s
            }
          }
          test { single-expect-default = {{WaitLimit.TotalSeconds}}s, filter-leeway = {{WaitLimit.TotalSeconds}}s }
        }
        """).WithFallback(ConfigurationFactory.ParseString(more));

    public static ActorSystem Create(string name, int port = 0, string more = "") =>
        ActorSystem.Create(name, ConfigurationFactory.ParseString(more)
            .WithFallback(Config(port))
            .WithFallback(Akka.TestKit.Configs.TestConfigs.DefaultConfig));

    public static Address AddressOf(ActorSystem system) => ((ExtendedActorSystem)system).Provider.DefaultAddress;

    public static string PathOf(ActorSystem system, string path) => AddressOf(system) + path;
}
