using Akka.Configuration;

namespace HarmonyDB.Configuration;

/// <summary>The defaults that HarmonyDB puts under a configuration's <c>akka</c> section.</summary>
internal static class RemotingDefaults
{
    // The largest request that any member may allow, and room for its envelope.
    private const int FrameBytes = LimitSettings.RequestBytesLargest + (1 << 20);

    /// <summary>What a node needs in any ActorSystem, an application's too.</summary>
    public static string ForAnySystem(Config config) => $$"""
        # Longer than a node takes to stop: with Akka.NET's 5 s the system could end under it.
        akka.coordinated-shutdown.phases.before-actor-system-terminate.timeout = 15s

        akka.remote {
          # Shorter than a request waits, so that a peer that is back is reached in time.
          retry-gate-closed-for = 1s

          # Each node writes only to connections that it opened. Otherwise, when two connect to each other at once,
          # one may write forever to a connection that the other no longer reads.
          use-passive-connections = off

          # Replaces a silent connection. TCP alone would retry only after as long as a partition has lasted.
          transport-failure-detector {
            implementation-class = "HarmonyDB.Dispatch.RunningTimeFailureDetector, HarmonyDB"
            heartbeat-interval = 1s
            acceptable-heartbeat-pause = 10s
          }

          # A thread for peer traffic, so that heartbeats do not wait for the thread pool.
          default-remote-dispatcher {
            type = Dispatcher
            executor = "HarmonyDB.Dispatch.PinnedThreadExecutorConfigurator, HarmonyDB"
          }

          dot-netty.tcp {
            connection-timeout = 3s
            batching.enabled = off
            maximum-frame-size = {{FrameBytes}}b

            # A fixed size turns off the kernel's autotuning and caps throughput at size / round-trip time.
            send-buffer-size = 0b
            receive-buffer-size = 0b

            # Otherwise another node on this machine could listen at the same address, and peers would reach either.
            tcp-reuse-addr = off

            enable-ssl = {{(HarmonyConfig.UsesTls(config) ? "on" : "off")}}
            ssl.validate-certificate-hostname = on
          }
        }
        """;

    /// <summary>What a system gets that is made for the node: its provider, log and address.</summary>
    public static string ForOwnSystem(HarmonySettings settings)
    {
        int colon = settings.Self.RaftAddress.LastIndexOf(':');
        return $$"""
            akka {
              actor.provider = remote
              loglevel = INFO
              stdout-loglevel = WARNING
              log-dead-letters = off
              remote.dot-netty.tcp {
                hostname = "{{settings.Self.RaftAddress[..colon]}}"
                port = {{settings.Self.RaftAddress[(colon + 1)..]}}
              }
            }
            """;
    }
}
