using HarmonyDB.Faults.CrashImages;
using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;
using HarmonyDB.Testing;

namespace HarmonyDB.Faults.IoErrors;

/// <summary>
/// <c>io-errors</c>: runs scripts on the log, the store and a node's data directory, and fails each system call in turn
/// in six ways. After a failed flush nothing is acknowledged, reads continue, and a restart of the process or of the
/// machine recovers all that was acknowledged.
/// </summary>
internal sealed class IoErrorsRun(CrashOptions options) : ScriptedRun(options)
{
    /// <summary>Operations of a script.</summary>
    public const int Steps = 50;

    private static readonly InjectedError[] Errors = Enum.GetValues<InjectedError>();
    private static readonly CrashKind[] Restarts = Enum.GetValues<CrashKind>();

    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, int> _counts = new(StringComparer.Ordinal);

    /// <inheritdoc/>
    protected override int CountCalls(CrashSubject subject, int script) => Try(subject, script, 0, default, default);

    /// <inheritdoc/>
    protected override void TryCall(CrashSubject subject, int script, int call)
    {
        foreach (var error in Errors.Where(error => Options.Image is null || Options.Image == (int)error))
        {
            foreach (var restart in Restarts)
            {
                Case(script, call, $"--image {(int)error} ({subject}, {error}, {restart})", () =>
                    Try(subject, script, call, error, restart));
            }
        }
    }

    /// <inheritdoc/>
    protected override bool Report(TimeSpan elapsed)
    {
        var figures = new Figures();
        figures.Add("io-errors", Cases, "cases");
        figures.Add("io-errors-failed", Failures, "cases");
        figures.Add("io-errors-calls", Calls, "calls");
        foreach (var (name, count) in _counts)
        {
            figures.Add($"io-errors-{name}", count, "cases");
        }

        figures.Add("io-errors-time", elapsed.TotalSeconds, "s");
        figures.Print(Console.Out);
        var isTelling = Options.History is not null
            || new[] { "flush-stopped", "write-stopped", "allocate-full", "write-full" }.All(_counts.ContainsKey);
        if (!isTelling)
        {
            Console.WriteLine("FAILED: too few kinds of error to prove anything");
        }

        return isTelling;
    }

    /// <summary>Runs a script, with one failing call if <paramref name="call"/> is not 0.</summary>
    /// <returns>How many calls it took.</returns>
    private int Try(CrashSubject subject, int number, int call, InjectedError error, CrashKind restart)
    {
        using var simulated = CrashImage.Empty.ToDisk((ulong)call);
        var disk = new ErrorDisk(simulated, call, error);
        using var recorder = new HistoryRecorder(
            subject, CrashRunner.Seed(Options.Seed, number), disk, () => 0)
        { WhenFull = _ => true };
        IOException? stopped = null;
        try
        {
            recorder.Run(Steps);
        }
        catch (IOException exception) when (exception is DeviceFailedException or StoreFailedException)
        {
            stopped = exception;
        }

        if (call > 0)
        {
            Judge(subject, disk, recorder, stopped, error);
            simulated.Crash(restart);
            Close(recorder);
            recorder.ToHistory([]).Judge(0, FolderContent.Recover(subject, simulated));
        }

        return disk.Calls;
    }

    private void Judge(
        CrashSubject subject, ErrorDisk disk, HistoryRecorder recorder, IOException? stopped, InjectedError error)
    {
        var kind = disk.FailedKind ?? throw new CrashCheckException("the call never came");
        var isFlush = kind is DiskOperationKind.Flush or DiskOperationKind.FlushDirectory;
        if ((isFlush || error is InjectedError.InputOutput or InjectedError.ReadOnly) && disk.Failure is null)
        {
            throw new CrashCheckException($"{kind} failed with {error} and the disk works on");
        }

        if (stopped is null && disk.Failure is not null && !IsDisposal(recorder))
        {
            throw new CrashCheckException($"{kind} failed with {error} and nobody noticed");
        }

        string outcome = stopped is not null ? "stopped"
            : error is InjectedError.NoSpace or InjectedError.Quota ? "full"
            : "passed";
        Count($"{kind.ToString().ToLowerInvariant()}-{outcome}");
        if (stopped is not null)
        {
            AssertStopped(subject, recorder, disk);
        }
    }

    /// <summary>Only a store's disposal, which reports no failure, can be the last step of a script.</summary>
    private static bool IsDisposal(HistoryRecorder recorder) => recorder.Store is null && recorder.Log is null;

    /// <summary>Nothing is acknowledged any more, and reads continue.</summary>
    private static void AssertStopped(CrashSubject subject, HistoryRecorder recorder, ErrorDisk disk)
    {
        if (disk.HasFlushedAfterFailure)
        {
            throw new CrashCheckException("something was flushed after the device had failed");
        }

        // If there is no space for the meta page, only the store stops; the device keeps working.
        if (disk.Failure is not null && recorder.Log is { } log)
        {
            AssertRefused("the log", () =>
            {
                log.Append(null, [new LogEntry(log.LastIndex + 1, log.HardState.Term + 5, 0, default)]);
                log.Flush();
            });
        }

        if (subject != CrashSubject.Log && recorder.Store is { } store)
        {
            AssertRefused("the store", () =>
            {
                using var transaction = store.BeginWrite();
                transaction.OpenTree(StoreState.TreeName).Put("more"u8, "more"u8);
                transaction.Commit(Durability.Flushed);
            });
            using var reader = store.BeginRead();
            if (reader.TryOpenTree(StoreState.TreeName, out var tree))
            {
                foreach (var entry in tree.Range(default, default))
                {
                    _ = entry.Value.Length;
                }
            }
        }
    }

    private static void AssertRefused(string what, Action action)
    {
        try
        {
            action();
        }
        catch (Exception exception) when (exception is IOException or ObjectDisposedException)
        {
            return;
        }

        throw new CrashCheckException($"{what} acknowledged something after its device had failed");
    }

    private static void Close(HistoryRecorder recorder)
    {
        try
        {
            recorder.Dispose();
        }
        catch (IOException exception)
        {
            throw new CrashCheckException($"what failed cannot be closed: {exception.Message}");
        }
    }

    private void Count(string name)
    {
        lock (_gate)
        {
            _counts[name] = _counts.GetValueOrDefault(name) + 1;
        }
    }
}
