using Akka.Actor;
using HarmonyDB.Actors;
using HarmonyDB.Client;
using HarmonyDB.Configuration;

namespace HarmonyDB.RemoteAccess;

/// <summary>The channels from a member that is behind to the other members. They open at the first call.</summary>
/// <remarks>Thread-safe.</remarks>
/// <param name="system">Where the actor runs.</param>
/// <param name="settings">The member's settings.</param>
/// <param name="clusterId">The only cluster whose members may respond.</param>
/// <param name="contacts">The addresses at which members may be found now.</param>
internal sealed class OtherMembers(
    ExtendedActorSystem system, NodeSettings settings, ulong clusterId, Func<IEnumerable<string>> contacts)
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _closed = new();
    private IActorRef? _actor;

    // The owner, and each read in progress.
    private int _users = 1;

    /// <summary>Keeps the channels open for a read with this timeout; null if they are closed already.</summary>
    public Use? TryUse(TimeSpan timeout)
    {
        lock (_gate)
        {
            if (_users == 0)
            {
                return null;
            }

            _actor ??= Start();
            _users++;
            return new Use(this, new RemoteReader(new RemoteCaller(_actor, timeout, _closed.Token)));
        }
    }

    /// <summary>Closes the channels once no read uses them. The owner calls it once.</summary>
    public void Release()
    {
        lock (_gate)
        {
            if (--_users == 0)
            {
                _actor?.Tell(PoisonPill.Instance, ActorRefs.NoSender);
            }
        }
    }

    private IActorRef Start()
    {
        long started = TimeProvider.System.GetTimestamp();
        var paths = new ActorPaths(system, settings.DatabaseName);
        var client = new RemoteClientSettings(
            new PeerTransport(contacts, paths.RemoteServer),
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

    /// <summary>One read's use of the channels. Dispose it once.</summary>
    internal sealed class Use(OtherMembers owner, RemoteReader reader) : IDisposable
    {
        public RemoteReader Reader => reader;

        public void Dispose() => owner.Release();
    }
}
