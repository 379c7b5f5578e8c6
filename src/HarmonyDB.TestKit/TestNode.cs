using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.Coordination;
using HarmonyDB.Node;

namespace HarmonyDB.Testing;

/// <summary>One incarnation of a node of a <see cref="TestCluster"/>. A restart gives a new one.</summary>
/// <remarks>Thread-safe.</remarks>
public sealed class TestNode
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(60);

    private static readonly Config Defaults = HarmonyConfig.Parse($$"""
        {{RemotingDefaults.QuietLog}}
        akka {
          actor.provider = remote
          loglevel = WARNING
          stdout-loglevel = OFF
          log-dead-letters = off
          remote {
            # Includes the wait until the other members listen.
            startup-timeout = 60s
            retry-gate-closed-for = 200ms
            use-passive-connections = off

            # Without a space: Akka.Remote would keep the quotation marks.
            adapters.harmony-test = "{{typeof(PartitionedTransport.Provider).FullName}},HarmonyDB.TestKit"
            dot-netty.tcp {
              applied-adapters = [harmony-test]
              maximum-frame-size = 2MiB

              # Akka.Remote can wait this long for an ActorSystem that has ended before it tries the next one.
              connection-timeout = 5s
            }
          }
        }
        """).WithFallback(HarmonyConfig.Akka).WithFallback(HarmonyLease.DefaultConfig);

    private readonly CoordinatedShutdown _shutdown;

    private TestNode(string name, ActorSystem system)
    {
        Name = name;
        System = system;
        Database = HarmonyDb.Connect(system);
        _shutdown = CoordinatedShutdown.Get(system);
    }

    /// <summary>The node's name in its cluster, such as <c>n1</c>.</summary>
    public string Name { get; }

    /// <summary>The node's ActorSystem. The cluster terminates it.</summary>
    public ActorSystem System { get; }

    /// <summary>
    /// The unnamed database; a <see cref="HarmonyDb"/> on a member. <see cref="HarmonyDb.Connect"/> gives others.
    /// </summary>
    public IHarmonyDb Database { get; }

    /// <summary>The address of the node's remoting.</summary>
    public Address Address => ((ExtendedActorSystem)System).Provider.DefaultAddress;

    /// <summary>
    /// False once its ActorSystem shuts down, whether the test or a split brain resolver caused that.
    /// </summary>
    public bool IsRunning => _shutdown.ShutdownReason is null && !System.WhenTerminated.IsCompleted;

    /// <inheritdoc/>
    public override string ToString() => Name;

    /// <summary>
    /// Starts a node whose remoting listens at <c>host:port</c>. After a failure its system has ended.
    /// </summary>
    internal static async Task<TestNode> StartAsync(
        string name, string systemName, string address, Config config, TestNetwork network)
    {
        int colon = address.LastIndexOf(':');
        Config listen = HarmonyConfig.Parse(
            $$"""{{HarmonyConfig.Tcp}} { hostname = "{{address[..colon]}}", port = {{address[(colon + 1)..]}} }""");
        var system = ActorSystem.Create(systemName, ActorSystemSetup.Create(
            BootstrapSetup.Create().WithConfig(config.WithFallback(listen).WithFallback(Defaults)), network));
        try
        {
            return new TestNode(name, system);
        }
        catch
        {
            await system.Terminate().WaitAsync(StopTimeout).ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Runs the coordinated shutdown.</summary>
    internal async Task StopAsync()
    {
        await (IsRunning ? System.Terminate() : System.WhenTerminated).WaitAsync(StopTimeout).ConfigureAwait(false);
        await CompletionAsync().ConfigureAwait(false);
    }

    /// <summary>Runs the coordinated shutdown while all other nodes do.</summary>
    /// <param name="beforeDatabases">What the databases wait for before they stop.</param>
    internal async Task StopWithClusterAsync(Func<Task> beforeDatabases)
    {
        DatabaseRegistry.BeforeStop(System, beforeDatabases);

        // The earlier phases would hand shards and singletons over to nodes that stop too.
        string? firstPhase = System.Settings.HasCluster ? CoordinatedShutdown.PhaseBeforeActorSystemTerminate : null;
        await Task.WhenAny(_shutdown.Run(new WholeClusterStops(), firstPhase), System.WhenTerminated)
            .WaitAsync(StopTimeout).ConfigureAwait(false);
        await StopAsync().ConfigureAwait(false);
    }

    /// <summary>Stops the databases as after a failure, and then the system without its coordinated shutdown.</summary>
    internal async Task CrashAsync()
    {
        // A killed process logs nothing.
        System.EventStream.SetLogLevel(Logging.LogLevelFor("OFF"));
        foreach (string name in IsRunning ? DatabaseRegistry.ActorNamesOf(System) : [])
        {
            // Stopping the guardian overtakes a mailbox, so wait until the message was handled.
            ActorSelection root = System.ActorSelection($"/user/{name}");
            root.Tell(new StopNode("The test crashed this node."), ActorRefs.NoSender);
            Task handled = root.ResolveOne(TimeSpan.FromSeconds(5));
            await handled.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        ((ExtendedActorSystem)System).Guardian.Stop();
        await System.WhenTerminated.WaitAsync(StopTimeout).ConfigureAwait(false);
        await CompletionAsync().ConfigureAwait(false);
    }

    private Task CompletionAsync() =>
        Database is HarmonyDb member ? member.Completion.WaitAsync(StopTimeout) : Task.CompletedTask;
}
