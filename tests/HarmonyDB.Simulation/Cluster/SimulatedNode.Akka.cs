using HarmonyDB.Replication;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Simulation;

// What ClusterMembershipActor, GracefulLeave and the health check do.
internal sealed partial class SimulatedNode
{
    private const long VoteTimeoutTicks = 4 * TimeSpan.TicksPerSecond;
    private const long LeaveTimeoutTicks = 15 * TimeSpan.TicksPerSecond;

    private long? _leavesSince;

    /// <summary>Its part of Akka.Cluster; null while it is down, or if the members are listed.</summary>
    public AkkaMember? Akka { get; private set; }

    /// <summary>Whether it is stopping gracefully.</summary>
    public bool IsLeaving => _leavesSince is not null;

    /// <inheritdoc cref="ClientConnections.ReadAt"/>
    public long? ReadAt => _broker?.Clients.ReadAt;

    /// <summary>Whether a linearizable read has just succeeded.</summary>
    public bool CanRead => _simulation.Now - ReadAt < TimeSpan.TicksPerSecond;

    /// <summary>What the health check of the running node reports.</summary>
    public HealthVerdict Health => CanRead ? View.Readiness.IfReadable : View.Readiness.IfNotReadable;

    /// <summary>Whether its readiness probe passes.</summary>
    public bool IsReady => IsUp && Health.Level != HealthLevel.Unhealthy;

    /// <summary>Begins the health check's read.</summary>
    public void Probe()
    {
        _broker?.Clients.AddProbe();
        _broker?.Gather();
    }

    /// <summary>Begins to stop gracefully.</summary>
    public void Leave()
    {
        if (Akka is not null && !IsPaused && _leavesSince is null)
        {
            _simulation.Note(Number, "leaves");
            _leavesSince = _simulation.Now;
            Tell(_ => SeeCluster());
        }
    }

    private void BeginGossip()
    {
        Schedule(_simulation.Now + (Akka is null ? _random.Ticks(100, 3000) : 0), EventKind.Gossip);
        Akka ??= new AkkaMember(_simulation, this);
    }

    private void Gossip()
    {
        long? leavingTicks = _simulation.Now - _leavesSince;
        if (leavingTicks is not null && (View.Readiness.MayStop || leavingTicks >= VoteTimeoutTicks))
        {
            Akka!.Leave();
        }

        Akka!.Step();
        if (Akka.IsRemoved || leavingTicks >= LeaveTimeoutTicks)
        {
            StopReason = leavingTicks is null ? "It was downed." : null;
            _simulation.Note(Number, StopReason ?? "has left");
            if (!IsLeaving && !_simulation.IsSupervised)
            {
                Rules.IsDowned(this);
            }

            Crash(CrashKind.ProcessKilled);
            RestartIfSupervised();
            return;
        }

        SeeCluster();
        Schedule(_simulation.Now + _random.Ticks(50, Akka.Resolver.IsAsking ? 150 : 700), EventKind.Gossip);
        AfterEvent();
    }

    private void SeeCluster()
    {
        _replica!.SetTime(Clock.At(_simulation.Now));
        _replica.SeeCluster(new ClusterView(Akka!.View, StoreBytes: 1 << 20, IsLeaving));
    }
}
