using System.Diagnostics;

namespace HarmonyDB.Requests;

/// <summary>
/// The deadline of the current network call. It flows with the execution context. Without it, an overloaded node would
/// spend its time on writes whose clients have already timed out.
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
