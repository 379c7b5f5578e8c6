using System.Runtime.InteropServices;

namespace HarmonyDB.Dispatch;

/// <summary>
/// Lets threads sleep until they are woken, one for each call. On Linux this is the system's own semaphore: a monitor makes three to five system calls and often
/// two switches of threads of each, and a message passes a dozen threads on its way through a node.
/// </summary>
internal sealed class WakeUp
{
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
            // A signal came between: it sleeps on.
        }
    }

    /// <summary>Sleeps about so long at most: a signal ends it sooner, and if the system's clock is set back meanwhile only the next call of <see cref="One"/> does.</summary>
    /// <returns>Whether it was woken.</returns>
    public bool TryWait(TimeSpan timeout)
    {
        if (_portable is not null)
        {
            return _portable.Wait((int)Math.Ceiling(timeout.TotalMilliseconds));
        }

        (long seconds, long ticks) = Math.DivRem((DateTime.UtcNow + timeout - DateTime.UnixEpoch).Ticks, TimeSpan.TicksPerSecond);
        return WaitUntil(ref _semaphore[0], new UnixTime((nint)seconds, (nint)(ticks * TimeSpan.NanosecondsPerTick))) == 0;
    }

    private bool TryInitialize()
    {
        try
        {
            return Initialize(ref _semaphore[0], isShared: 0, value: 0) == 0;
        }
        catch (Exception e) when (e is EntryPointNotFoundException or DllNotFoundException)
        {
            // Before version 2.34 of glibc it was in another library.
            return false;
        }
    }

    [DllImport("libc", EntryPoint = "sem_init")]
    private static extern int Initialize(ref long semaphore, int isShared, uint value);

    [DllImport("libc", EntryPoint = "sem_post")]
    private static extern int Post(ref long semaphore);

    [DllImport("libc", EntryPoint = "sem_wait")]
    private static extern int Wait(ref long semaphore);

    [DllImport("libc", EntryPoint = "sem_timedwait")]
    private static extern int WaitUntil(ref long semaphore, in UnixTime deadline);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct UnixTime(nint Seconds, nint Nanoseconds);
}
