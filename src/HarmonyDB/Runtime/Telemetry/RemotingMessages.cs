using System.Text.RegularExpressions;
using Akka.Event;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Restates Akka.Remote's messages about a failed connection as one line with the peer and the cause.
/// </summary>
internal static partial class RemotingMessages
{
    private const string Source = "remoting";
    private const string Peer = @"akka\.[a-z.]+://[^@\s]+@(?<peer>\S+?:[0-9]+)";

    /// <summary>
    /// The event to log in place of one: itself if it is about something else, null if it adds nothing.
    /// </summary>
    public static LogEvent? Restate(LogEvent logEvent)
    {
        if (!RemotingRepeats.IsFromRemoting(logEvent.LogSource))
        {
            return logEvent;
        }

        string text = logEvent.Message?.ToString() ?? "";
        if (NotConnected().Match(text) is { Success: true } failed)
        {
            // "Association failed" only wraps the cause, which one of the two messages for each attempt adds.
            string reason = Reason(CausedBy().Match(text) is { Success: true } cause ? cause : failed);
            reason = text.Contains("System.Net.Dns", StringComparison.Ordinal)
                ? $"its name does not resolve ({reason})"
                : reason;
            return reason.StartsWith("Association failed", StringComparison.Ordinal)
                && text.StartsWith("AssociationError", StringComparison.Ordinal)
                ? null
                : Warn($"Cannot connect to the peer at {failed.Groups["peer"]}: {reason}. Retrying.");
        }

        if (Lost().Match(text) is { Success: true } lost)
        {
            return Warn($"Lost the connection to the peer at {lost.Groups["peer"]}: {Reason(lost)}. Reconnecting.");
        }

        if (logEvent.Cause?.GetType().Name == "TooLongFrameException")
        {
            return Warn(
                $"{text}: what came in on the peer port is not a peer's message. The sender may be a client at the "
                + "wrong port, a peer with TLS while this node has none, or one with larger harmony.limits.",
                logEvent.LogSource);
        }

        // Each of these comes with one of the first two above.
        bool isEcho = text == "Disassociated"
            || text.StartsWith("Removing receive buffers", StringComparison.Ordinal)
            || text.StartsWith("No response from remote for outbound association", StringComparison.Ordinal);
        return isEcho ? null : logEvent;

        Warning Warn(string message, string source = Source) => new(source, logEvent.LogClass, message);
    }

    private static string Reason(Match match) => Noise().Replace(match.Groups["reason"].Value, "").Trim(' ', '.') switch
    {
        "Disassociated" => "the peer closed it, or stopped responding",
        var reason => reason,
    };

    [GeneratedRegex(
        $@"^(Tried to associate with unreachable remote address \[{Peer}\].*? Reason: "
        + $@"|AssociationError \S+ -> {Peer}: Error )\[(?<reason>[^\r\n]*?)(\]( |\r?$)|\r?$)",
        RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex NotConnected();

    [GeneratedRegex(
        $@"^Association with remote system {Peer} has failed;.*? Reason is: \[(?<reason>[^\r\n]*?)\]?\r?$",
        RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex Lost();

    [GeneratedRegex(
        @"\] Caused by: \[(?<reason>[^\r\n]*?)\]?\r?$", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex CausedBy();

    // The type of an exception, and the peer's address once more.
    [GeneratedRegex(@"^[\w.]+Exception( \([^)]*\))?: | (ssl\.)?tcp://\S+$", RegexOptions.ExplicitCapture)]
    private static partial Regex Noise();
}
