using Akka.Configuration;
using Akka.Event;
using Akka.Remote;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Takes a connection for lost when nothing came through it for <c>acceptable-heartbeat-pause</c> in which this process
/// could run. Akka.NET's own detector also counts the time in which the process, or its whole machine, stood still:
/// when that goes on, it gives up all connections at once, and a healthy leader loses its followers.
/// </summary>
/// <remarks>
/// Asked every <c>heartbeat-interval</c>; what passes between two questions beyond twice that is no silence of the
/// peer's. Only the actor of the connection uses it.
/// </remarks>
internal sealed class RunningTimeFailureDetector : FailureDetector
{
    private readonly TimeProvider _time;
    private readonly TimeSpan _interval;
    private readonly TimeSpan _pause;
    private long _askedAt;
    private TimeSpan _silence;
    private bool _isMonitoring;

    /// <summary>As Akka.Remote makes it.</summary>
    /// <param name="config">The section <c>akka.remote.transport-failure-detector</c>.</param>
    /// <param name="events">Not used; Akka.Remote gives it to every detector.</param>
    public RunningTimeFailureDetector(Config config, EventStream events)
        : this(
            config.GetTimeSpan("heartbeat-interval"),
            config.GetTimeSpan("acceptable-heartbeat-pause"),
            TimeProvider.System)
    {
    }

    /// <summary>With a clock of one's own.</summary>
    /// <param name="interval">How often it is asked.</param>
    /// <param name="pause">How long a peer may be silent beyond that.</param>
    /// <param name="time">The clock.</param>
    internal RunningTimeFailureDetector(TimeSpan interval, TimeSpan pause, TimeProvider time)
    {
        _interval = interval;
        _pause = pause;
        _time = time;
        _askedAt = time.GetTimestamp();
    }

    public override bool IsMonitoring => _isMonitoring;

    public override bool IsAvailable
    {
        get
        {
            long now = _time.GetTimestamp();
            TimeSpan passed = _time.GetElapsedTime(_askedAt, now);
            _askedAt = now;
            _silence += passed < 2 * _interval ? passed : 2 * _interval;
            return !_isMonitoring || _silence < _interval + _pause;
        }
    }

    public override void HeartBeat()
    {
        _isMonitoring = true;
        _askedAt = _time.GetTimestamp();
        _silence = TimeSpan.Zero;
    }
}
