using System.Text.RegularExpressions;

namespace HarmonyDB.Telemetry;

/// <summary>
/// Lets each of remoting's repeated lines through once a minute, and all other lines always. For one thread.
/// </summary>
internal sealed partial class RemotingRepeats
{
    /// <summary>
    /// The most lines that are remembered. With more distinct lines in a minute, repeats pass sooner.
    /// </summary>
    public const int LinesMaximum = 1000;

    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly Dictionary<string, TimeSpan> _last = [];

    /// <summary>Whether a log source is a part of Akka.Remote.</summary>
    public static bool IsFromRemoting(string source) => IsTransport(source)
        || source.StartsWith("remoting", StringComparison.Ordinal)
        || source.Contains("/system/transports/", StringComparison.Ordinal)
        || source.Contains("/system/endpointManager/", StringComparison.Ordinal);

    /// <summary>Whether a line is to be written.</summary>
    /// <param name="source">The log source, as Akka.NET names it.</param>
    /// <param name="text">The line.</param>
    /// <param name="at">When it was logged, on a monotonic clock.</param>
    public bool IsDue(string source, string text, TimeSpan at)
    {
        if (!IsFromRemoting(source))
        {
            return true;
        }

        // The transport's lines, such as those of failed TLS handshakes, differ in each connection's port and id.
        text = IsTransport(source) ? ConnectionDetails().Replace(text, "") : text;

        if (_last.TryGetValue(text, out TimeSpan last) && at - last < Interval)
        {
            return false;
        }

        if (_last.Count >= LinesMaximum)
        {
            _last.Clear();
        }

        _last[text] = at;
        return true;
    }

    private static bool IsTransport(string source) => source.StartsWith("Tcp", StringComparison.Ordinal);

    [GeneratedRegex(@":[0-9]{5}\b|\(Id=\w+\)")]
    private static partial Regex ConnectionDetails();
}
