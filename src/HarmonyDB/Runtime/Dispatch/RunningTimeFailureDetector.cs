using Akka.Configuration;
using Akka.Event;
using Akka.Remote;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Considers a connection lost after <c>acceptable-heartbeat-pause</c> of silence, counting only the time in which this
/// process could run. Akka.NET's own detector also counts pauses of the process or machine. After a pause it drops all
/// connections at once, and a healthy leader loses its followers.
/// </summary>
/// <remarks>
/// It is polled every <c>heartbeat-interval</c>. Time between two polls beyond twice that interval does not count as
/// the peer's silence. Only the connection's actor uses it.
/// </remarks>
internal sealed class RunningTimeFailureDetector : FailureDetector
{
    private readonly TimeProvider _time;
    private readonly TimeSpan _interval;
    private readonly TimeSpan _pause;
    private long _askedAt;
    private TimeSpan _silence;
    private bool _isMonitoring;

    /// <summary>Called by Akka.Remote.</summary>
    /// <param name="config">The section <c>akka.remote.transport-failure-detector</c>.</param>
    /// <param name="events">Not used; Akka.Remote gives it to every detector.</param>
    public RunningTimeFailureDetector(Config config, EventStream events)
        : this(
            config.GetTimeSpan("heartbeat-interval"),
            config.GetTimeSpan("acceptable-heartbeat-pause"),
            TimeProvider.System)
    {
    }

    /// <summary>Creates a detector with a given clock.</summary>
    /// <param name="interval">How often it is polled.</param>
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
