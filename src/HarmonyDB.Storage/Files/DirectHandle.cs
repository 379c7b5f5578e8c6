using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>A second descriptor of an open file on Linux, opened at its first use. Thread-safe.</summary>
/// <remarks>
/// It reads past the page cache. Linux also reports a failed write-back once to each descriptor, so asking this one
/// takes no error away from a flush.
/// </remarks>
internal sealed class DirectHandle(SafeFileHandle file) : IDisposable
{
    private const int AlignmentBytes = 4096;
    private const int InvalidArgument = 22;

    private readonly Lock _gate = new();
    private SafeFileHandle? _handle;
    private bool _isDisposed;

    // O_DIRECT.
    private static int DirectFlag => RuntimeInformation.ProcessArchitecture switch
    {
        Architecture.X64 => 0x4000,
        Architecture.Arm64 => 0x10000,
        _ => 0,
    };

    private SafeFileHandle? Handle
    {
        get
        {
            lock (_gate)
            {
                ObjectDisposedException.ThrowIf(_isDisposed, this);
                return _handle ??= SystemCalls.Reopen(file, DirectFlag) ?? SystemCalls.Reopen(file, 0);
            }
        }
    }

    /// <summary>The error number of a write-back that has failed since the last call, or 0.</summary>
    public int TakeWriteBackError() => Handle is { } handle ? SystemCalls.TakeWriteBackError(handle) : 0;

    /// <summary>Reads aligned blocks, and returns the count; null if this system cannot.</summary>
    public unsafe int? TryRead(long offset, Span<byte> destination)
    {
        byte* memory = stackalloc byte[destination.Length + AlignmentBytes];
        var aligned = new Span<byte>(memory + (-(nint)memory & (AlignmentBytes - 1)), destination.Length);
        try
        {
            int? count = Handle is { } handle ? RandomAccess.Read(handle, aligned, offset) : null;
            aligned.CopyTo(destination);
            return count;
        }
        catch (IOException exception) when (exception.HResult == InvalidArgument)
        {
            // The device has larger blocks.
            return null;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _handle?.Dispose();
        }
    }
}
