using Akka.Actor;
using Akka.Configuration;
using Akka.TestKit;
using HarmonyDB.Configuration;
using HarmonyDB.Testing;

namespace HarmonyDB.Remoting.Tests;

/// <summary>A base for tests of ActorSystems that are configured as a node's.</summary>
public abstract class NodeSystems(string transport)
    : Akka.TestKit.Xunit2.TestKit($"akka.test.single-expect-default = {RemoteSystem.WaitLimit.TotalSeconds}s")
{
    private readonly List<ActorSystem> _systems = [];

    protected TemporaryFolder Folder { get; } = new();

    protected static int FreePort() => FreePorts.Take(1)[0];

    /// <summary>The configuration of a node that is a cluster by itself.</summary>
    protected Config NodeConfig(string more = "", string? raftAddress = null) => HarmonyConfig.Parse($$"""
        harmony {
          name = n1
          transport = {{transport}}
          data-dir = {{HoconPath.Quote(Folder.File(Path.GetRandomFileName()))}}
          log.segment-bytes = 2MiB
          cluster.members = [{ name = n1, raft-address = "{{raftAddress ?? $"127.0.0.1:{FreePort()}"}}" }]
        }
        akka {
          loggers = []
          stdout-loglevel = OFF
          remote { flush-wait-on-shutdown = 10ms, dot-netty.tcp.connection-timeout = 30s }
        }
        {{more}}
        """);

    protected string PemSettings(TestCertificate shown, string trustedPem, string more = "")
    {
        (string certificate, string key, string trusted) = shown.Write(Folder.FullPath, trustedPem);
        return $$"""
            harmony.peer.tls {
              cert-file = {{HoconPath.Quote(certificate)}}, key-file = {{HoconPath.Quote(key)}}
              trusted-ca-file = {{HoconPath.Quote(trusted)}}
              {{more}}
            }
            """;
    }

    /// <summary>The settings for a kind of TLS: none, pem or pkcs12. Nodes that share them trust each other.</summary>
    protected string TlsSettings(string kind)
    {
        var root = TestCertificate.Root("root");
        return kind == "pem" ? PemSettings(root.Issue("n1"), root.Pem)
            : kind == "pkcs12" ? TestCertificates.For("127.0.0.1")
            : "";
    }

    /// <summary>Creates a system with all of Akka.NET's serializers, which ends with the test.</summary>
    protected ActorSystem Create(Config config) => Keep(HarmonyConfig.CreateActorSystem(config));

    protected ActorSystem Keep(ActorSystem system)
    {
        _systems.Add(system);
        return system;
    }

    /// <summary>A probe that gets a system's events of one type.</summary>
    protected TestProbe Events<T>(ActorSystem system)
    {
        TestProbe probe = CreateTestProbe();
        system.EventStream.Subscribe(probe.Ref, typeof(T));
        return probe;
    }

    /// <summary>Sends a text until it arrives.</summary>
    protected async Task AssertReachesAsync(ActorSystem from, ActorSystem to)
    {
        TestProbe probe = CreateTestProbe();
        IActorRef inbox = to.ActorOf(Props.Create(() => new Forwarder(probe.Ref, null)));
        ActorSelection selection = from.ActorSelection(RemoteSystem.PathOf(to, inbox.Path.ToStringWithoutAddress()));
        await AwaitAssertAsync(async () =>
        {
            selection.Tell("hello", ActorRefs.NoSender);
            await probe.ExpectMsgAsync("hello", TimeSpan.FromMilliseconds(200));
        });
    }

    protected override void AfterAll()
    {
        // Not awaited: a system with a remotely deployed actor takes ten seconds to give up on it.
        _systems.ForEach(system => system.Terminate());
        Folder.Dispose();
        base.AfterAll();
    }

    /// <summary>Passes all messages on, and optionally has a child that does the same.</summary>
    protected sealed class Forwarder : ReceiveActor
    {
        public Forwarder(IActorRef target, string? child = null)
        {
            if (child is not null)
            {
                Context.ActorOf(Props.Create(() => new Forwarder(target, null)), child);
            }

            ReceiveAny(target.Forward);
        }
    }
}
