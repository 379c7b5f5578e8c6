using HarmonyDB.Testing;

namespace HarmonyDB.Faults.ClockSteps;

/// <summary>
/// A wall clock for child processes that can be stepped while they run. A preloaded library adds an offset from a
/// shared file to <c>CLOCK_REALTIME</c>; the machine's clock is not touched.
/// </summary>
internal sealed class SteppedClock : IDisposable
{
    private const string Source = """
        #define _GNU_SOURCE
        #include <fcntl.h>
        #include <sys/mman.h>
        #include <sys/syscall.h>
        #include <time.h>
        #include <unistd.h>

        static const volatile long long *offset_seconds;

        __attribute__((constructor)) static void map_offset(void)
        {
            int file = open(OFFSET_FILE, O_RDONLY | O_CLOEXEC);
            offset_seconds = mmap(NULL, sizeof *offset_seconds, PROT_READ, MAP_SHARED, file, 0);
            close(file);
        }

        int clock_gettime(clockid_t clock, struct timespec *time)
        {
            int failed = syscall(SYS_clock_gettime, clock, time);
            if (!failed && offset_seconds && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
                time->tv_sec += *offset_seconds;
            return failed;
        }
        """;

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("harmony-clock-");
    private long _offsetSeconds;

    /// <summary>The command to put before a program, so that it runs on this clock.</summary>
    public IReadOnlyList<string> Wrapper => ["env", $"LD_PRELOAD={PathOf("clock.so")}"];

    /// <summary>Compiles the library.</summary>
    /// <returns>Why this machine cannot; null if it did.</returns>
    public string? Build()
    {
        Step(TimeSpan.Zero);
        File.WriteAllText(PathOf("clock.c"), Source);
        string[] arguments =
            ["-shared", "-fPIC", $"-DOFFSET_FILE=\"{PathOf("offset")}\"", "-o", PathOf("clock.so"), PathOf("clock.c")];
        return SystemCommand.TryRun("cc", arguments, out string output) ? null : output.Trim();
    }

    public void Step(TimeSpan step)
    {
        _offsetSeconds += (long)step.TotalSeconds;
        using FileStream file = File.OpenWrite(PathOf("offset"));
        file.Write(BitConverter.GetBytes(_offsetSeconds));
    }

    public void Dispose() => _directory.Delete(recursive: true);

    private string PathOf(string name) => Path.Combine(_directory.FullName, name);
}
