using System.Runtime.InteropServices;

namespace HarmonyDB.Storage.Files;

/// <summary>Tells Linux which pages of a mapping to read. Other systems keep their own read-ahead.</summary>
internal static partial class PageCache
{
    private const int AdviceRandom = 1;
    private const int AdviceWillNeed = 3;
    private const int AdviceDontNeed = 4;

    // Linux shortens a request to the device's read-ahead, which is 128 KiB unless it was changed.
    private const int MaxRequestBytes = 128 << 10;

    // The fields of struct rusage, counted in C longs.
    private const int UsageFields = 18;
    private const int MajorFaultsField = 9;
    private const int BlocksReadField = 11;

    private const int SampleIntervalMs = 10;

    // Short, because requests halve the speed of a scan in memory, and any fault of the process counts.
    private const int RecentMs = 200;

    // Threads race for these without a lock: a lost update changes only a hint.
    private static long _sampledAt;
    private static long _missedAt = long.MinValue / 2;
    private static long _faults;
    private static long _blocks;

    /// <summary>Whether this process has had a major page fault, and no 200 ms without a read since.</summary>
    /// <remarks>
    /// A read alone is no miss: the file system reads its own bitmaps while a file grows. But reads prolong a miss,
    /// because requested pages cause no fault.
    /// </remarks>
    public static bool HasRecentMisses
    {
        get
        {
            long now = Environment.TickCount64;
            if (now - _sampledAt >= SampleIntervalMs && OperatingSystem.IsLinux())
            {
                _sampledAt = now;
                (long faults, long blocks) = CountReads();
                bool hasMissed = faults != _faults || (blocks != _blocks && now - _missedAt < RecentMs);
                _missedAt = hasMissed ? now : _missedAt;
                _faults = faults;
                _blocks = blocks;
            }

            return now - _missedAt < RecentMs;
        }
    }

    /// <summary>Makes a page fault in a mapping read that page alone.</summary>
    public static void DisableReadAhead(nint address, long lengthBytes)
    {
        if (OperatingSystem.IsLinux())
        {
            _ = SystemCalls.AdviseMemory(address, (nuint)lengthBytes, AdviceRandom);
        }
    }

    /// <summary>Removes a shared mapping's page table entries, since Linux drops no cached page that has one.</summary>
    public static void Release(nint address, long lengthBytes)
    {
        if (OperatingSystem.IsLinux())
        {
            _ = SystemCalls.AdviseMemory(address, (nuint)lengthBytes, AdviceDontNeed);
        }
    }

    /// <summary>Starts reading a part of a mapping.</summary>
    public static void Request(nint address, long lengthBytes)
    {
        long end = address + lengthBytes;
        for (long start = address & -(nint)Environment.SystemPageSize;
            start < end && OperatingSystem.IsLinux();
            start += MaxRequestBytes)
        {
            _ = SystemCalls.AdviseMemory((nint)start, (nuint)Math.Min(MaxRequestBytes, end - start), AdviceWillNeed);
        }
    }

    private static unsafe (long Faults, long Blocks) CountReads()
    {
        nint* usage = stackalloc nint[UsageFields];
        return GetUsage(0, usage) == 0 ? (usage[MajorFaultsField], usage[BlocksReadField]) : (0, 0);
    }

    [LibraryImport("libc", EntryPoint = "getrusage")]
    private static unsafe partial int GetUsage(int who, nint* usage);
}
