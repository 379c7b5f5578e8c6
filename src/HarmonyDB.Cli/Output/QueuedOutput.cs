using System.Runtime.InteropServices;
using System.Text;

namespace HarmonyDB.Cli.Output;

/// <summary>
/// A text output whose writers never wait and never fail. A thread of its own does the writing; while that is blocked,
/// text is queued up to a limit, and further lines are dropped and counted.
/// </summary>
/// <remarks>Thread-safe.</remarks>
internal sealed class QueuedOutput : TextWriter
{
    /// <summary>The most characters that wait to be written.</summary>
    public const int MaxQueuedCharacters = 1 << 20;

    private const int GetDescriptorFlags = 1;
    private const int CloseOnExec = 1;
    private const int Interrupted = 4;
    private static readonly int WouldBlock = OperatingSystem.IsLinux() ? 11 : 35;
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false);

    private readonly Action<byte[]> _write;
    private readonly StringBuilder _queued = new();
    private long _droppedLines;
    private bool _isWriting;

    /// <param name="write">Writes bytes. It may block; an <see cref="IOException"/> loses those bytes.</param>
    public QueuedOutput(Action<byte[]> write)
    {
        _write = write;
        new Thread(Pump) { IsBackground = true, Name = "harmony-output" }.Start();
    }

    public override Encoding Encoding => Utf8;

    /// <summary>Writes to the standard output (1) or the standard error stream (2).</summary>
    public static Action<byte[]> WriterOf(int descriptor)
    {
        if (OperatingSystem.IsWindows())
        {
            Stream stream = descriptor == 1 ? Console.OpenStandardOutput() : Console.OpenStandardError();
            return bytes => stream.Write(bytes);
        }

        // If the process began without this descriptor, the runtime has reused the number for a file of its own.
        // Unlike an inherited one, that file is closed on exec.
        bool isInherited = (Control(descriptor, GetDescriptorFlags) & CloseOnExec) == 0;

        // Not .NET's console stream: it holds the lock of Console.Out while it is blocked.
        return isInherited ? bytes => WriteAll(descriptor, bytes) : _ => { };
    }

    public override void Write(char value) => Write(value.ToString());

    public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

    public override void WriteLine(string? value) => Write(value + NewLine);

    public override void Write(string? value)
    {
        lock (_queued)
        {
            if (_droppedLines > 0 || _queued.Length + value?.Length > MaxQueuedCharacters)
            {
                _droppedLines += Math.Max(1, value.AsSpan().Count('\n'));
            }
            else
            {
                _queued.Append(value);
            }

            Monitor.PulseAll(_queued);
        }
    }

    /// <summary>Waits until all that was queued is written, but no longer than the timeout.</summary>
    public bool Drain(TimeSpan timeout) => SpinWait.SpinUntil(
        () =>
        {
            lock (_queued)
            {
                return !_isWriting && _queued.Length == 0 && _droppedLines == 0;
            }
        },
        timeout);

    private static void WriteAll(int descriptor, byte[] bytes)
    {
        for (int offset = 0; offset < bytes.Length;)
        {
            nint written = Write(descriptor, ref bytes[offset], bytes.Length - offset);
            int error = Marshal.GetLastPInvokeError();
            if (written >= 0)
            {
                offset += (int)written;
            }
            else if (error == WouldBlock || error == Interrupted)
            {
                Thread.Sleep(10);
            }
            else
            {
                throw new IOException(Marshal.GetPInvokeErrorMessage(error));
            }
        }
    }

    [DllImport("libc", EntryPoint = "write", SetLastError = true)]
    private static extern nint Write(int descriptor, ref byte bytes, nint count);

    [DllImport("libc", EntryPoint = "fcntl")]
    private static extern int Control(int descriptor, int command);

    private void Pump()
    {
        while (true)
        {
            try
            {
                _write(Utf8.GetBytes(Take()));
            }
            catch (IOException)
            {
                // A closed pipe or a full disk. There is no other place to report it, and later writes may succeed.
            }
        }
    }

    private string Take()
    {
        lock (_queued)
        {
            _isWriting = false;
            while (_queued.Length == 0 && _droppedLines == 0)
            {
                Monitor.Wait(_queued);
            }

            string text = _droppedLines == 0
                ? _queued.ToString()
                : $"{_queued}[WARNING] {_droppedLines} lines were dropped because this output was blocked.{NewLine}";
            _queued.Clear();
            _droppedLines = 0;
            _isWriting = true;
            return text;
        }
    }
}
