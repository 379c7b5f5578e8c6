using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>
/// Every system call this library makes by itself, each for a reason: .NET reports no failed <c>fsync</c> on Linux
/// (N1), cannot open a directory to flush it (N4), does not allocate blocks on every file system (N5), and its file
/// lock can be switched off (N8).
/// </summary>
/// <remarks>
/// All return 0 or the OS's error number; the generated stub reads <c>errno</c> before anything can overwrite it (N9).
/// </remarks>
internal static partial class SystemCalls
{
    public const int NoSuchFile = 2;

    private const int BadAddress = 14;
    private const int OutOfMemory = 12;
    private const int Interrupted = 4;
    private const int NotPermitted = 1;
    private const int InputOutputError = 5;
    private const int InvalidArgument = 22;
    private const int TooManyOpenFilesOfAll = 23;
    private const int TooManyOpenFiles = 24;
    private const int NoSuchControl = 25;
    private const int NoSpaceLeft = 28;
    private const int IllegalSeek = 29;
    private const int ReadOnlyFileSystem = 30;
    private const int LinuxNoSuchCall = 38;
    private const int LinuxNotSupported = 95;
    private const int LinuxBadMessage = 74;
    private const int LinuxNeedsCleaning = 117;
    private const int LinuxQuotaExceeded = 122;
    private const int LinuxMemoryBroken = 133;
    private const int AppleNotSupported = 45;
    private const int AppleQuotaExceeded = 69;
    private const int LinuxCloseOnExec = 0x80000;
    private const int AppleCloseOnExec = 0x1000000;
    private const int AppleFullFlush = 51;
    private const int LinuxWouldBlock = 11;
    private const int AppleWouldBlock = 35;
    private const int LockExclusive = 2;
    private const int LockWithoutWaiting = 4;
    private const int ProtectionRead = 1;
    private const int MapShared = 1;
    private const int AdviceDontNeed = 4;
    private const int AdvicePopulateRead = 22;
    private const int AdvicePopulateWrite = 23;
    private const uint SyncRangeWaitBefore = 1;
    private const uint SyncRangeWrite = 2;
    private const uint SyncRangeWaitAfter = 4;
    private const int ThisProcess = -10000;
    private const int RangesMaximum = 256;
    private const int SmallestPageBytes = 4096;
    private const int StatusBytes = 256;
    private const int StatusOwnerOffset = 20;
    private const uint StatusWantsOwner = 0x8;
    private const int CurrentDirectory = -100;
    private const int WindowsBadChecksum = unchecked((int)0x80070017);
    private const int WindowsDeviceError = unchecked((int)0x8007045D);
    private const int WindowsSharingViolation = unchecked((int)0x80070020);
    private const int WindowsHandleDiskFull = unchecked((int)0x80070027);
    private const int WindowsDiskFull = unchecked((int)0x80070070);

    // Linux supports this for a process's own memory since 6.14.
    private static bool _cannotAdviseTogether;

    // Linux supports this since 5.14.
    private static bool _cannotReadAhead;

    /// <summary>Flushes a file's data, and the metadata needed to read it back, to the device itself.</summary>
    public static int FlushFile(SafeFileHandle file)
    {
        if (OperatingSystem.IsWindows())
        {
            return FlushFileBuffers(file) ? 0 : Marshal.GetLastPInvokeError();
        }

        return OperatingSystem.IsLinux() ? ErrorOf(FileDataSync(file)) : FlushOnApple(file);
    }

    /// <summary>
    /// Flushes on Apple systems, where only F_FULLFSYNC passes the drive's cache. A network share refuses that call,
    /// and has only fsync. Any other error may be the report of lost data, which a second call would hide.
    /// </summary>
    internal static int FlushOnApple(Func<int> fullFlush, Func<int> flush) =>
        fullFlush() is var error && error is AppleNotSupported or NoSuchControl ? flush() : error;

    /// <summary>Flushes a directory's entries.</summary>
    public static int FlushDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return WindowsFiles.FlushDirectory(path);
        }

        var descriptor = OpenDescriptor(path, OperatingSystem.IsLinux() ? LinuxCloseOnExec : AppleCloseOnExec);
        if (descriptor == -1)
        {
            return Marshal.GetLastPInvokeError();
        }

        using var directory = new SafeFileHandle(descriptor, ownsHandle: true);
        return OperatingSystem.IsLinux() ? ErrorOf(FileSync(directory)) : FlushOnApple(directory);
    }

    /// <summary>Allocates blocks for a range of a file, and extends the file to its end.</summary>
    /// <returns>False when this system or file system cannot, so that the caller fills with zeros instead.</returns>
    public static bool TryAllocate(SafeFileHandle file, long offset, long lengthBytes, out int errorNumber)
    {
        errorNumber = 0;
        if (!OperatingSystem.IsLinux())
        {
            return false;
        }

        do
        {
            errorNumber = FileAllocate(file, offset, lengthBytes);
        }
        while (errorNumber == Interrupted);

        return errorNumber is not (LinuxNotSupported or InvalidArgument);
    }

    /// <summary>
    /// Takes an exclusive lock that belongs to the open file, so that a second holder in this process is rejected too.
    /// </summary>
    public static int Lock(SafeFileHandle file)
    {
        // On Windows opening the file without sharing is the lock.
        return OperatingSystem.IsWindows() || FileLock(file, LockExclusive | LockWithoutWaiting) == 0
            ? 0
            : Marshal.GetLastPInvokeError();
    }

    /// <summary>Asks the OS to drop a file's clean cached pages. Does nothing where there is no such call.</summary>
    public static void DropCache(SafeFileHandle file)
    {
        if (OperatingSystem.IsLinux())
        {
            _ = FileAdvise(file, 0, 0, AdviceDontNeed);
        }
    }

    /// <summary>Starts the writeback of a range of a file. Does nothing where there is no such call.</summary>
    /// <remarks>
    /// A later device failure is reported by the next flush. But a file system that finds no space for the data may
    /// drop it, and report that only here.
    /// </remarks>
    public static int StartWriting(SafeFileHandle file, long offset, long lengthBytes)
    {
        // After anything else, such as a lack of memory, the data is still there for the flush.
        var error = SyncRange(file, offset, lengthBytes, SyncRangeWrite);
        return IsDeviceError(error) || IsDiskFull(error) ? error : 0;
    }

    /// <summary>
    /// Writes a range's cached data to the device, and waits for that. Does nothing where there is no such call.
    /// </summary>
    /// <remarks>
    /// A write that the device rejects is reported here, and never again by a flush. The caller must treat any error as
    /// a failed flush.
    /// </remarks>
    public static int WriteOut(SafeFileHandle file, long offset, long lengthBytes)
    {
        var error = SyncRange(file, offset, lengthBytes, SyncRangeWaitBefore | SyncRangeWrite | SyncRangeWaitAfter);
        return IsRefusalToWriteOut(error) ? 0 : error;
    }

    /// <summary>The error of a failed write-back that this descriptor has not seen yet. It does not wait.</summary>
    public static int TakeWriteBackError(SafeFileHandle file)
    {
        // The error is that of the whole file, and this range has no page to wait for.
        var error = SyncRange(file, long.MaxValue / 2, 1, SyncRangeWaitBefore);
        return IsRefusalToWriteOut(error) ? 0 : error;
    }

    /// <summary>Opens a file again for reading, whatever its name is now; null if that fails.</summary>
    public static SafeFileHandle? Reopen(SafeFileHandle file, int flags) => OperatingSystem.IsLinux()
        && OpenDescriptor($"/proc/self/fd/{file.DangerousGetHandle()}", flags | LinuxCloseOnExec) is >= 0 and var opened
            ? new SafeFileHandle(opened, ownsHandle: true)
            : null;

    /// <summary>
    /// Whether an error of <see cref="WriteOut"/> means that the call is unsupported here or for this file. Any other
    /// error may be the device's report of lost data, for which there are many codes, such as ENODATA for a bad medium
    /// and ENOLINK for a lost path.
    /// </summary>
    internal static bool IsRefusalToWriteOut(int error) =>
        error is LinuxNoSuchCall or InvalidArgument or NotPermitted or IllegalSeek;

    /// <summary>
    /// The owner of a file or directory, and this process's user. False if the OS does not report them.
    /// </summary>
    public static unsafe bool TryGetOwner(string path, out uint owner, out uint self)
    {
        owner = 0;
        self = 0;
        if (!OperatingSystem.IsLinux())
        {
            return false;
        }

        // Unlike struct stat, struct statx is the same on every architecture.
        var status = stackalloc byte[StatusBytes];
        try
        {
            if (ExtendedStatus(CurrentDirectory, path, 0, StatusWantsOwner, status) != 0
                || (*(uint*)status & StatusWantsOwner) == 0)
            {
                return false;
            }
        }
        catch (EntryPointNotFoundException)
        {
            // An older C library: the mode is checked anyway.
            return false;
        }

        owner = *(uint*)(status + StatusOwnerOffset);
        self = EffectiveUser();
        return true;
    }

    /// <summary>Whether an error number or HRESULT says that space or quota ran out.</summary>
    public static bool IsDiskFull(int error)
    {
        return error is NoSpaceLeft or WindowsDiskFull or WindowsHandleDiskFull
            || error == (OperatingSystem.IsLinux() ? LinuxQuotaExceeded : AppleQuotaExceeded);
    }

    /// <summary>
    /// Whether an error number says that the device failed, that the OS made it read-only after errors, or that the
    /// file system needs repair.
    /// </summary>
    public static bool IsDeviceError(int error)
    {
        return error is InputOutputError or ReadOnlyFileSystem or WindowsDeviceError
            || (OperatingSystem.IsLinux() && error == LinuxNeedsCleaning);
    }

    /// <summary>
    /// Whether an error number or HRESULT of a read says that the device, or the file system, cannot return the stored
    /// data.
    /// </summary>
    public static bool IsUnreadable(int error)
    {
        return error is InputOutputError or WindowsBadChecksum or WindowsDeviceError
            || (OperatingSystem.IsLinux() && error == LinuxBadMessage);
    }

    /// <summary>Whether an error number or HRESULT says that no more files can be open.</summary>
    public static bool IsOutOfDescriptors(int error) =>
        error is TooManyOpenFiles or TooManyOpenFilesOfAll && !OperatingSystem.IsWindows();

    /// <summary>Whether an error number or HRESULT says that another process has locked the file.</summary>
    public static bool IsLocked(int error)
    {
        return error == (OperatingSystem.IsWindows() ? WindowsSharingViolation
            : OperatingSystem.IsLinux() ? LinuxWouldBlock
            : AppleWouldBlock);
    }

    /// <summary>Maps a file for reading.</summary>
    /// <param name="file">The file.</param>
    /// <param name="lengthBytes">Length of the mapping.</param>
    /// <param name="address">Where it is.</param>
    public static int Map(SafeFileHandle file, long lengthBytes, out nint address)
    {
        address = MapMemory(0, (nuint)lengthBytes, ProtectionRead, MapShared, file, 0);
        return address == -1 ? Marshal.GetLastPInvokeError() : 0;
    }

    /// <summary>Releases what <see cref="Map"/> mapped.</summary>
    public static int Unmap(nint address, long lengthBytes)
    {
        return UnmapMemory(address, (nuint)lengthBytes) == -1 ? Marshal.GetLastPInvokeError() : 0;
    }

    /// <summary>
    /// Returns the memory of some heap pages to the OS. The caller keeps their addresses, and their content is
    /// undefined afterwards.
    /// </summary>
    /// <param name="pages">The pages.</param>
    /// <param name="pageBytes">Length of each.</param>
    /// <returns>False if the OS cannot. It may have reclaimed some of them.</returns>
    public static bool TryReturnMemory(ReadOnlySpan<nint> pages, int pageBytes) =>
        TryAdvise(pages, pageBytes, AdviceDontNeed);

    /// <summary>Prefaults heap pages, for a fraction of the cost of one page fault each.</summary>
    /// <returns>Whether all were prefaulted. The others fault when they are written.</returns>
    /// <inheritdoc cref="TryReturnMemory" path="/param"/>
    public static bool TryPopulate(ReadOnlySpan<nint> pages, int pageBytes) =>
        TryAdvise(pages, pageBytes, AdvicePopulateWrite);

    /// <summary>
    /// Which pages of a mapping are resident: a bit for each of the first 64, the lowest for the first. Zero where the
    /// OS does not report it.
    /// </summary>
    public static unsafe ulong PagesInMemory(nint address, long lengthBytes)
    {
        const int PagesMaximum = 64;
        var residency = stackalloc byte[PagesMaximum];
        new Span<byte>(residency, PagesMaximum).Clear();
        if (!OperatingSystem.IsLinux() || MemoryResidency(address, (nuint)lengthBytes, residency) != 0)
        {
            return 0;
        }

        ulong pages = 0;
        for (var i = 0; i < PagesMaximum; i++)
        {
            pages |= (ulong)(residency[i] & 1) << i;
        }

        return pages;
    }

    /// <summary>
    /// Prefetches a mapping's pages from its file. If that fails, touching the mapping would end the process (SIGBUS).
    /// </summary>
    /// <returns>False if it would. True also where the OS cannot tell.</returns>
    public static bool TryReadAhead(nint address, long lengthBytes)
    {
        if (!OperatingSystem.IsLinux() || Volatile.Read(ref _cannotReadAhead))
        {
            return true;
        }

        var start = address & -(nint)Environment.SystemPageSize;
        if (AdviseMemory(start, (nuint)(address + lengthBytes - start), AdvicePopulateRead) == 0)
        {
            return true;
        }

        var error = Marshal.GetLastPInvokeError();
        if (error == InvalidArgument)
        {
            Volatile.Write(ref _cannotReadAhead, true);
        }

        return error is not (BadAddress or LinuxMemoryBroken);
    }

    private static int FlushOnApple(SafeFileHandle file) =>
        FlushOnApple(() => ErrorOf(FileControl(file, AppleFullFlush)), () => ErrorOf(FileSync(file)));

    private static int ErrorOf(int result) => result == -1 ? Marshal.GetLastPInvokeError() : 0;

    private static unsafe bool TryAdvise(ReadOnlySpan<nint> pages, int pageBytes, int advice)
    {
        // Systems with larger pages, as on some ARM machines, would affect neighbouring pages too.
        if (!OperatingSystem.IsLinux() || Environment.SystemPageSize > SmallestPageBytes)
        {
            return false;
        }

        var ranges = stackalloc MemoryRange[RangesMaximum];
        while (!pages.IsEmpty)
        {
            var some = pages[..Math.Min(pages.Length, RangesMaximum)];
            pages = pages[some.Length..];
            for (var i = 0; i < some.Length; i++)
            {
                ranges[i] = new MemoryRange(some[i], (nuint)pageBytes);
            }

            if (!TryAdviseTogether(ranges, some.Length, some.Length * (long)pageBytes, advice))
            {
                foreach (var page in some)
                {
                    if (AdviseMemory(page, (nuint)pageBytes, advice) == -1)
                    {
                        return false;
                    }
                }
            }
        }

        return true;
    }

    // One call for many ranges costs 5 % of separate calls.
    private static unsafe bool TryAdviseTogether(MemoryRange* ranges, int count, long lengthBytes, int advice)
    {
        if (Volatile.Read(ref _cannotAdviseTogether))
        {
            return false;
        }

        try
        {
            var advisedBytes = AdviseProcessMemory(ThisProcess, ranges, (nuint)count, advice, 0);
            if (advisedBytes != -1 || Marshal.GetLastPInvokeError() == OutOfMemory)
            {
                // The call is supported, though it may not have covered all ranges this time.
                return advisedBytes == lengthBytes;
            }
        }
        catch (EntryPointNotFoundException)
        {
            // An older C library.
        }

        Volatile.Write(ref _cannotAdviseTogether, true);
        return false;
    }

    private static int SyncRange(SafeFileHandle file, long offset, long lengthBytes, uint flags) =>
        !OperatingSystem.IsLinux() || FileSyncRange(file, offset, lengthBytes, flags) == 0
            ? 0
            : Marshal.GetLastPInvokeError();

    [LibraryImport("libc", EntryPoint = "process_madvise", SetLastError = true)]
    private static unsafe partial nint AdviseProcessMemory(
        int process, MemoryRange* ranges, nuint count, int advice, uint flags);

    // struct iovec.
    private readonly record struct MemoryRange(nint Address, nuint LengthBytes);

    [LibraryImport("libc", EntryPoint = "mmap", SetLastError = true)]
    private static partial nint MapMemory(
        nint address, nuint length, int protection, int flags, SafeFileHandle file, long offset);

    [LibraryImport("libc", EntryPoint = "munmap", SetLastError = true)]
    private static partial int UnmapMemory(nint address, nuint length);

    [LibraryImport("libc", EntryPoint = "madvise", SetLastError = true)]
    internal static partial int AdviseMemory(nint address, nuint length, int advice);

    [LibraryImport("libc", EntryPoint = "mincore", SetLastError = true)]
    private static unsafe partial int MemoryResidency(nint address, nuint length, byte* residency);

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FileDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FileSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FileControl(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int OpenDescriptor(string path, int flags);

    [LibraryImport("libc", EntryPoint = "statx", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static unsafe partial int ExtendedStatus(int directory, string path, int flags, uint wanted, byte* status);

    [LibraryImport("libc", EntryPoint = "geteuid")]
    private static partial uint EffectiveUser();

    [LibraryImport("libc", EntryPoint = "posix_fallocate")]
    private static partial int FileAllocate(SafeFileHandle file, long offset, long length);

    [LibraryImport("libc", EntryPoint = "posix_fadvise")]
    private static partial int FileAdvise(SafeFileHandle file, long offset, long length, int advice);

    // Waiting for the writeback consumes errors that the flush would otherwise report.
    [LibraryImport("libc", EntryPoint = "sync_file_range", SetLastError = true)]
    private static partial int FileSyncRange(SafeFileHandle file, long offset, long length, uint flags);

    [LibraryImport("libc", EntryPoint = "flock", SetLastError = true)]
    private static partial int FileLock(SafeFileHandle file, int operation);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);
}
