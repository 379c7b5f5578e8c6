using Akka.Actor;
using Akka.Remote;
using HarmonyDB.Dispatch;
using HarmonyDB.Telemetry;

namespace HarmonyDB.Remoting;

/// <summary>Reopens Akka.Remote's retry gates when the wall clock steps back.</summary>
/// <remarks>
/// After a failed connection Akka.Remote drops all messages to that address until a deadline on the wall clock. A step
/// back of an hour keeps the gate closed for an hour. The only public way to replace a gate is to quarantine a UID of
/// the address, which blocks that incarnation and lets every other connect. This actor quarantines a UID that no
/// ActorSystem has.
/// </remarks>
internal sealed class RetryGateGuard : ReceiveActor, IWithTimers
{
    // Real UIDs are not negative.
    private const int NoSystemUid = -1;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MaxIgnoredStep = TimeSpan.FromMilliseconds(500);

    // Akka.Remote forgets an expired gate within 10 s. Until then a step back closes it again.
    private static readonly TimeSpan PruneDelay = TimeSpan.FromSeconds(15);

    private readonly RemoteActorRefProvider _provider;
    private readonly TimeProvider _time;
    private readonly NodeLog _log;
    private readonly Dictionary<Address, long> _failedAt = [];
    private readonly Dictionary<Address, (int Uid, long At)> _quarantined = [];
    private DateTimeOffset _wallTime;
    private long _timestamp;

    public RetryGateGuard(RemoteActorRefProvider provider, TimeProvider time, NodeLog log)
    {
        _provider = provider;
        _time = time;
        _log = log;
        _wallTime = time.GetUtcNow();
        _timestamp = time.GetTimestamp();

        // Peers have this system's name. Other associations are the application's business.
        Receive<DisassociatedEvent>(
            e => e.RemoteAddress.System == Context.System.Name, e => _failedAt[e.RemoteAddress] = time.GetTimestamp());
        Receive<QuarantinedEvent>(e => _quarantined[e.Address] = (e.Uid, time.GetTimestamp()));
        Receive<Check>(_ => CheckClock());
        ReceiveAny(_ => { });
    }

    public ITimerScheduler Timers { get; set; } = null!;

    /// <summary>Guards a system until it ends; does nothing if it has no remoting.</summary>
    public static void Start(ExtendedActorSystem system, TimeProvider time, NodeLog log)
    {
        if (system.Provider is RemoteActorRefProvider provider)
        {
            IActorRef guard = system.SystemActorOf(
                Props.Create(() => new RetryGateGuard(provider, time, log)).WithMailbox(NodeDispatchers.Mailbox));
            system.EventStream.Subscribe(guard, typeof(DisassociatedEvent));
            system.EventStream.Subscribe(guard, typeof(QuarantinedEvent));
        }
    }

    protected override void PreStart() => Timers.StartPeriodicTimer(nameof(Check), new Check(), CheckInterval);

    private void CheckClock()
    {
        // The monotonic interval lies inside the wall clock's, so a pause between the readings is not taken for a step.
        TimeSpan elapsed = _time.GetElapsedTime(_timestamp);
        DateTimeOffset now = _time.GetUtcNow();
        TimeSpan stepBack = elapsed - (now - _wallTime);
        _wallTime = now;
        _timestamp = _time.GetTimestamp();
        if (stepBack > MaxIgnoredStep)
        {
            _log.ClockSteppedBack(stepBack.TotalSeconds, _failedAt.Count);
            foreach (Address address in _failedAt.Keys)
            {
                // An address has one quarantined UID, and a real one must stay.
                _provider.Quarantine(address, _quarantined.TryGetValue(address, out var real) ? real.Uid : NoSystemUid);
            }
        }

        RemoteSettings settings = _provider.RemoteSettings;
        Forget(_failedAt, at => _time.GetElapsedTime(at) > settings.RetryGateClosedFor + PruneDelay);
        Forget(_quarantined, entry => _time.GetElapsedTime(entry.At) > settings.QuarantineDuration);
    }

    private static void Forget<T>(Dictionary<Address, T> entries, Func<T, bool> isExpired)
    {
        foreach ((Address address, T entry) in entries)
        {
            if (isExpired(entry))
            {
                entries.Remove(address);
            }
        }
    }

    private sealed record Check : INoSerializationVerificationNeeded;
}
