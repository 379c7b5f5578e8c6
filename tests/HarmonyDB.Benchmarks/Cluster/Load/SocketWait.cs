using System.Net.Sockets;
using System.Runtime.InteropServices;

namespace HarmonyDB.Benchmarks.Cluster.Load;

/// <summary>
/// Waits for a socket to the microsecond, on Linux. <see cref="Socket.Poll(TimeSpan, SelectMode)"/> cuts a timeout down
/// to whole milliseconds: each thread of an open loop would spin for the rest, and together they would take the
/// processors from the servers.
/// </summary>
internal static class SocketWait
{
    private const short Readable = 1;

    /// <summary>
    /// Whether there is something to read, or the connection has ended, before the time is over or a signal comes.
    /// </summary>
    public static bool ForInput(Socket socket, TimeSpan timeout)
    {
        var (seconds, ticks) = Math.DivRem(timeout.Ticks, TimeSpan.TicksPerSecond);
        var descriptor = new PollDescriptor((int)socket.Handle, Readable, 0);
        return Poll(ref descriptor, 1, new Duration((nint)seconds, (nint)(ticks * TimeSpan.NanosecondsPerTick)), 0) > 0;
    }

    [DllImport("libc", EntryPoint = "ppoll")]
    private static extern int Poll(ref PollDescriptor descriptors, nuint count, in Duration timeout, nint signalMask);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PollDescriptor(int Descriptor, short Events, short ReturnedEvents);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct Duration(nint Seconds, nint Nanoseconds);
}
