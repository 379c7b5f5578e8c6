using HarmonyDB.Raft;
using HarmonyDB.Raft.Messages;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Samples one heartbeat a second for each of a leader's peers. Its response gives the round-trip time. If neither it
/// nor a later one gets a response within that second, it counts as a failed send: Akka.Remote reports none itself.
/// </summary>
/// <remarks>For one thread and one term.</remarks>
internal sealed class PeerMeter(NodeMetrics metrics, Func<TimeSpan> clock)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Dictionary<MemberId, (ulong Round, TimeSpan SentAt, bool IsAnswered)> _samples = [];

    public void Sent(Heartbeat heartbeat)
    {
        TimeSpan now = clock();
        bool isKnown = _samples.TryGetValue(heartbeat.To, out var last);
        if (!isKnown || now - last.SentAt >= Interval)
        {
            metrics.PeerSendsFailed(heartbeat.To, isKnown && !last.IsAnswered ? 1 : 0);
            _samples[heartbeat.To] = (heartbeat.Round, now, false);
        }
    }

    public void Received(HeartbeatResponse response)
    {
        if (_samples.TryGetValue(response.From, out var sample) && !sample.IsAnswered && response.Round >= sample.Round)
        {
            _samples[response.From] = sample with { IsAnswered = true };
            if (response.Round == sample.Round)
            {
                metrics.PeerResponded(response.From, clock() - sample.SentAt);
            }
        }
    }
}
