using System.Runtime.InteropServices;

namespace HarmonyDB.Dispatch;

/// <summary>
/// A semaphore that wakes one sleeping thread for each call. On Linux it is a POSIX semaphore: a monitor costs three to
/// five system calls and often two context switches for each wake-up, and a message passes through a dozen threads in a
/// node.
/// </summary>
internal sealed class WakeUp
{
    private const int MonotonicClock = 1;

    // sem_t has 32 bytes on 64-bit systems. Pinned, because threads sleep on its address; nothing has to be released.
    private readonly long[] _semaphore = GC.AllocateArray<long>(8, pinned: true);
    private readonly SemaphoreSlim? _portable;

    public WakeUp()
    {
        if (!OperatingSystem.IsLinux() || !TryInitialize())
        {
            _portable = new SemaphoreSlim(0);
        }
    }

    public void One()
    {
        if (_portable is not null)
        {
            _portable.Release();
        }
        else
        {
            _ = Post(ref _semaphore[0]);
        }
    }

    public void Wait()
    {
        if (_portable is not null)
        {
            _portable.Wait();
            return;
        }

        while (Wait(ref _semaphore[0]) != 0)
        {
            // Interrupted by a signal: wait again.
        }
    }

    /// <summary>Sleeps at most this long on the monotonic clock; a signal may end it sooner.</summary>
    /// <returns>Whether it was woken.</returns>
    public bool TryWait(TimeSpan timeout)
    {
        if (_portable is not null)
        {
            return _portable.Wait((int)Math.Ceiling(timeout.TotalMilliseconds));
        }

        _ = GetTime(MonotonicClock, out TimeSpec now);
        (long seconds, long nanoseconds) = Math.DivRem(now.Nanoseconds + (long)timeout.TotalNanoseconds, 1_000_000_000);
        var deadline = new TimeSpec(now.Seconds + (nint)seconds, (nint)nanoseconds);
        return WaitUntil(ref _semaphore[0], MonotonicClock, deadline) == 0;
    }

    private bool TryInitialize()
    {
        try
        {
            // The wait ends at once, and shows that this C library has sem_clockwait.
            return Initialize(ref _semaphore[0], isShared: 0, value: 1) == 0
                && WaitUntil(ref _semaphore[0], MonotonicClock, default) == 0;
        }
        catch (Exception e) when (e is EntryPointNotFoundException or DllNotFoundException)
        {
            // glibc before 2.34 has these in another library, and musl has no sem_clockwait.
            return false;
        }
    }

    [DllImport("libc", EntryPoint = "sem_init")]
    private static extern int Initialize(ref long semaphore, int isShared, uint value);

    [DllImport("libc", EntryPoint = "sem_post")]
    private static extern int Post(ref long semaphore);

    [DllImport("libc", EntryPoint = "sem_wait")]
    private static extern int Wait(ref long semaphore);

    [DllImport("libc", EntryPoint = "sem_clockwait")]
    private static extern int WaitUntil(ref long semaphore, int clock, in TimeSpec deadline);

    [DllImport("libc", EntryPoint = "clock_gettime")]
    private static extern int GetTime(int clock, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);
}
