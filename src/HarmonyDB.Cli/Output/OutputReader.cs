using System.Runtime.InteropServices;

namespace HarmonyDB.Cli.Output;

/// <summary>
/// Detects that an output's reader is gone. Other programs learn of it by a signal or an error when they write, both of
/// which .NET ignores on the console.
/// </summary>
internal static class OutputReader
{
    /// <summary>Descriptor of the standard output.</summary>
    internal const int StandardOutput = 1;

    private const int Forever = -1;
    private const int AtOnce = 0;
    private const int InterruptedCall = 4;

    // POLLERR and POLLHUP, the same on Linux and macOS.
    private const short ErrorOrHangUp = 0x08 | 0x10;

    // POLLRDBAND, which no output has. macOS watches a descriptor only if some event is requested.
    private const short PriorityData = 0x80;

    /// <summary>
    /// Cancelled once the reader of the standard output is gone. Never on Windows, nor when the output is a file.
    /// </summary>
    public static CancellationToken Gone() =>
        OperatingSystem.IsWindows() ? CancellationToken.None : Gone(StandardOutput);

    /// <summary>The same for any descriptor.</summary>
    internal static CancellationToken Gone(int descriptor)
    {
        var gone = new CancellationTokenSource();
        var thread = new Thread(() =>
        {
            if (IsGone(descriptor, Forever))
            {
                gone.Cancel();
            }
        })
        {
            IsBackground = true,
            Name = "harmony-output",
        };
        thread.Start();
        return gone.Token;
    }

    /// <summary>Whether the reader of a descriptor is gone now. Never on Windows, nor when it is a file.</summary>
    internal static bool IsGone(int descriptor) => !OperatingSystem.IsWindows() && IsGone(descriptor, AtOnce);

    private static bool IsGone(int descriptor, int patienceMilliseconds)
    {
        var output = new PollDescriptor { Descriptor = descriptor, Requested = PriorityData };
        while (Poll(ref output, 1, patienceMilliseconds) < 0)
        {
            if (Marshal.GetLastPInvokeError() != InterruptedCall)
            {
                return false;
            }
        }

        return (output.Returned & ErrorOrHangUp) != 0;
    }

    [DllImport("libc", EntryPoint = "poll", SetLastError = true)]
    private static extern int Poll(ref PollDescriptor descriptors, nuint count, int timeoutMilliseconds);

    [StructLayout(LayoutKind.Sequential)]
    private struct PollDescriptor
    {
        public int Descriptor;
        public short Requested;
        public short Returned;
    }
}
