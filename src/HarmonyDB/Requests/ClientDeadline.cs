using System.Diagnostics;

namespace HarmonyDB.Requests;

/// <summary>
/// The deadline of the network call that this code runs for. It flows with the execution context. Without it, a busy
/// node would start only writes whose clients have given up.
/// </summary>
internal sealed class ClientDeadline(TimeSpan timeout)
{
    private static readonly AsyncLocal<ClientDeadline?> Current = new();

    private readonly long _started = Stopwatch.GetTimestamp();

    /// <summary>The time until the deadline; null if there is none.</summary>
    public static TimeSpan? TimeLeft => Current.Value?.Left;

    private TimeSpan Left => timeout - Stopwatch.GetElapsedTime(_started);

    /// <summary>Sets the deadline for the rest of the calling async method.</summary>
    public static void Begin(TimeSpan timeout) => Current.Value = new(timeout);
}
