using System.Globalization;

namespace HarmonyDB.Server.Connections;

/// <summary>
/// Keeps clients from exhausting the process's file descriptors (S4). Without a free one, Kestrel spins in accept on a
/// thread that others need, the log cannot create a segment, and .NET ends the process when it next needs a thread.
/// </summary>
internal static class OpenFileLimit
{
    /// <summary>
    /// For .NET's assemblies, the segments of the log, the store, peers, and connections that are about to be rejected.
    /// </summary>
    private const int Reserved = 512;

    private const int ConnectionsMinimum = 16;
    private const string Limits = "/proc/self/limits";

    /// <summary>How many files this process may have open; null if the OS does not report a limit.</summary>
    public static long? Read() =>
        File.Exists(Limits)
        && File.ReadLines(Limits)
            .FirstOrDefault(line => line.StartsWith("Max open files", StringComparison.Ordinal))?.Split(
                ' ', StringSplitOptions.RemoveEmptyEntries) is [_, _, _, var soft, ..]
        && long.TryParse(soft, NumberStyles.None, CultureInfo.InvariantCulture, out var limit)
            ? limit
            : null;

    /// <summary>How many connections the limit allows.</summary>
    /// <param name="limit">Of open files.</param>
    /// <param name="hasTls">Whether as many again may be in their TLS handshake.</param>
    public static long ConnectionsWithin(long limit, bool hasTls) =>
        Math.Max(ConnectionsMinimum, (limit - Reserved) / (hasTls ? 2 : 1));
}
