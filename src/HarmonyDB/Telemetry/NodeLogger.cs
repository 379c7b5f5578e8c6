using Akka.Event;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Akka.NET's logger for the standard output, without what remoting repeats: while a member is not there, each attempt to reach it, one a second, has three lines that say the same.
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
