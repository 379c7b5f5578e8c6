using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;

namespace HarmonyDB.Dataless;

/// <summary>The channels from a member that is behind to the other members. They open at the first call.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="system">Where the actor runs.</param>
/// <param name="settings">The member's settings.</param>
/// <param name="clusterId">The only cluster whose members may respond.</param>
/// <param name="contacts">The addresses at which members may be found now.</param>
internal sealed class OtherMembers(
    ExtendedActorSystem system, HarmonySettings settings, ulong clusterId, Func<IEnumerable<string>> contacts)
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closed = new();
    private IActorRef? _actor;

    /// <summary>The only cluster whose members may respond.</summary>
    public ulong ClusterId => clusterId;

    /// <summary>Makes calls with this timeout. After <see cref="Close"/> they fail as on a stopped node.</summary>
    public RemoteCaller Caller(TimeSpan timeout)
    {
        lock (_gate)
        {
            _actor ??= _closed.IsCancellationRequested ? ActorRefs.Nobody : Start();
            return new RemoteCaller(_actor, timeout, _closed.Token);
        }
    }

    /// <summary>Ends all calls, without waiting for them.</summary>
    public void Close() => _closed.CancelAsync().ContinueWith(
        _ =>
        {
            lock (_gate)
            {
                _actor?.Tell(PoisonPill.Instance, ActorRefs.NoSender);
            }
        },
        TaskScheduler.Default);

    private IActorRef Start()
    {
        long started = TimeProvider.System.GetTimestamp();
        var paths = new ActorPaths(system, settings.DatabaseName);
        var client = new RemoteClientSettings(
            contacts,
            paths.RemoteServer,
            settings.Raft.ElectionTimeoutMaximum / 2,
            () => TimeProvider.System.GetElapsedTime(started),
            Client: null,
            Started: _ => { },
            Publish: _ => { },
            Stopped: failure => _ = _closed.CancelAsync())
        {
            PinnedClusterId = clusterId,
        };
        try
        {
            return system.SystemActorOf(RemoteClientActor.Props(client), $"{paths.RootName}~{Guid.NewGuid():N}");
        }
        catch (InvalidOperationException terminating)
        {
            throw new NodeStoppedException("The node has stopped.", terminating);
        }
    }
}
