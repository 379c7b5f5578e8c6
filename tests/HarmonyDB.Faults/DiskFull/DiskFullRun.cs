using HarmonyDB.Faults.CrashImages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.DiskFull;

/// <summary>
/// <c>disk-full</c>: scripted work on log, store and a node's directory that finds the disk full at every write and
/// allocation in turn. It gets an error, reads everything meanwhile, continues when there is space again, and nothing
/// is lost then or after a restart.
/// </summary>
internal sealed class DiskFullRun(CrashOptions options) : ScriptedRun(options)
{
    /// <summary>Operations of a script.</summary>
    public const int Steps = 200;

    private const int RefusalsWhileFull = 3;

    private int _refused;
    private int _stopped;

    /// <inheritdoc/>
    protected override int CountCalls(CrashSubject subject, int script) =>
        Try(subject, script, 0, refusesOverwrites: false, CrashKind.ProcessKilled);

    /// <inheritdoc/>
    protected override void TryCall(CrashSubject subject, int script, int call)
    {
        for (var variant = 0; variant < 2; variant++)
        {
            var refusesOverwrites = variant == 1;
            var restart = (CrashKind)((call + variant) % 3);
            Case(script, call, $"({subject}, {(refusesOverwrites ? "overwrites refused too, " : "")}{restart})", () =>
                Try(subject, script, call, refusesOverwrites, restart));
        }
    }

    /// <inheritdoc/>
    protected override bool Report(TimeSpan elapsed)
    {
        var figures = new Figures();
        figures.Add("disk-full", Cases, "cases");
        figures.Add("disk-full-failed", Failures, "cases");
        figures.Add("disk-full-calls", Calls, "calls");
        figures.Add("disk-full-refusals", _refused, "times");
        figures.Add("disk-full-restarts-needed", _stopped, "cases");
        figures.Add("disk-full-time", elapsed.TotalSeconds, "s");
        figures.Print(Console.Out);
        if (_refused == 0)
        {
            Console.WriteLine("FAILED: the disk was never full");
        }

        return _refused > 0;
    }

    private int Try(CrashSubject subject, int number, int call, bool refusesOverwrites, CrashKind restart)
    {
        using var simulated = CrashImage.Empty.ToDisk((ulong)call);
        var disk = new FullDisk(simulated, call, refusesOverwrites);
        var refusals = 0;
        HistoryRecorder? recorder = null;
        recorder = new HistoryRecorder(subject, CrashRunner.Seed(Options.Seed, number), disk, () => 0)
        {
            WhenFull = _ =>
            {
                Interlocked.Increment(ref _refused);
                AssertReadable(recorder!);
                if (++refusals >= RefusalsWhileFull)
                {
                    disk.FreeSpace();
                }

                return refusals <= RefusalsWhileFull + 1;
            },
        };
        using (recorder)
        {
            try
            {
                recorder.Run(Steps);
                AssertReadable(recorder);
            }
            catch (StoreFailedException) when (disk.HasRefusedOverwrite)
            {
                // A meta page is in allocated blocks. If the OS finds no space for it, its content is undefined: the
                // one case that needs a restart.
                Interlocked.Increment(ref _stopped);
                AssertReadable(recorder);
            }

            simulated.Crash(restart);
        }

        recorder.ToHistory([]).Judge(0, FolderContent.Recover(subject, simulated));
        return disk.Calls;
    }

    /// <summary>
    /// What was written is there for readers, in the log to its last entry and in the store to its last commit.
    /// </summary>
    private static void AssertReadable(HistoryRecorder recorder)
    {
        if (recorder.Log is { } log)
        {
            var found = LogContent.Read(log);
            if (found.Entries.Length == 0 && log.LastIndex != log.FirstIndex - 1)
            {
                throw new CrashCheckException("the log gives no entries while the disk is full");
            }
        }

        if (recorder.Store is { } store)
        {
            _ = StoreContent.Read(store);
        }
    }
}
