using Akka.Event;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Akka.NET's standard output logger, without remoting's repetitions. While a member is down, each connection attempt,
/// one a second, logs three equivalent lines.
/// </summary>
internal sealed class NodeLogger : DefaultLogger
{
    private readonly RemotingRepeats _repeats = new();

    /// <inheritdoc/>
    protected override void Print(LogEvent logEvent)
    {
        TimeSpan now = Context.System.Scheduler.MonotonicClock;
        if (RemotingMessages.Restate(logEvent) is { } restated
            && _repeats.IsDue(restated.LogSource, restated.Message.ToString() ?? "", now))
        {
            base.Print(restated);
        }
    }
}
