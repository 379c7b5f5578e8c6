using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>A mapping made with <c>mmap</c>.</summary>
internal sealed unsafe class UnixMapping : IDiskMapping
{
    private const int PagesPerWord = 64;

    private static readonly int SystemPageBytes = Environment.SystemPageSize;

    private readonly string _path;
    private nint _address;

    /// <summary>
    /// The OS pages that were resident at the last check, 64 to a word. Prefetching each would cost more than verifying
    /// its content. Null for a file that this process may not write to, for which Linux does not report residency.
    /// </summary>
    private ulong* _inMemory;

    public UnixMapping(string path, SafeFileHandle handle, long lengthBytes, bool isWritable)
    {
        _path = path;
        LengthBytes = lengthBytes;
        var error = SystemCalls.Map(handle, lengthBytes, out _address);
        if (error != 0)
        {
            _address = 0;
            throw new IOException(
                $"mmap of {lengthBytes} bytes of '{path}' failed: {new Win32Exception(error).Message}.");
        }

        PageCache.DisableReadAhead(_address, lengthBytes);
        if (isWritable)
        {
            _inMemory = (ulong*)NativeMemory.AllocZeroed(
                (nuint)(lengthBytes / SystemPageBytes / PagesPerWord) + 1, sizeof(ulong));
        }
    }

    public byte* Pointer
    {
        get
        {
            ObjectDisposedException.ThrowIf(_address == 0, this);
            return (byte*)_address;
        }
    }

    public long LengthBytes { get; }

    public bool HasRecentCacheMisses => PageCache.HasRecentMisses;

    public void Request(long offset, long lengthBytes) => PageCache.Request((nint)Pointer + (nint)offset, lengthBytes);

    public bool TryFetch(long offset, long lengthBytes)
    {
        var page = offset / SystemPageBytes;
        while (_inMemory != null && page * SystemPageBytes < offset + lengthBytes && IsInMemory(page))
        {
            page++;
        }

        if (page * SystemPageBytes >= offset + lengthBytes)
        {
            return true;
        }

        // Without the request, the kernel would read one page after the other.
        if (lengthBytes > SystemPageBytes)
        {
            Request(offset, lengthBytes);
        }

        return SystemCalls.TryReadAhead((nint)Pointer + (nint)offset, lengthBytes);
    }

    void IDiskMapping.ReleasePages() => PageCache.Release((nint)Pointer, LengthBytes);

    void IDiskMapping.ForgetResidency(long lengthBytes)
    {
        if (_inMemory != null)
        {
            NativeMemory.Clear(_inMemory, ((nuint)(lengthBytes / SystemPageBytes / PagesPerWord) + 1) * sizeof(ulong));
        }
    }

    public void Dispose()
    {
        var address = Interlocked.Exchange(ref _address, 0);
        if (address != 0)
        {
            NativeMemory.Free(_inMemory);
            _inMemory = null;
            var error = SystemCalls.Unmap(address, LengthBytes);
            if (error != 0)
            {
                throw new IOException($"munmap of '{_path}' failed: {new Win32Exception(error).Message}.");
            }
        }
    }

    private bool IsInMemory(long page)
    {
        var word = page / PagesPerWord;
        var bit = 1UL << (int)(page % PagesPerWord);
        if ((Volatile.Read(ref _inMemory[word]) & bit) != 0)
        {
            return true;
        }

        var first = word * PagesPerWord * SystemPageBytes;
        var pages = SystemCalls.PagesInMemory(
            (nint)Pointer + (nint)first, Math.Min(PagesPerWord * SystemPageBytes, LengthBytes - first));
        Volatile.Write(ref _inMemory[word], pages);
        return (pages & bit) != 0;
    }
}
