using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>Tests on demand whether a data directory takes a flushed write. Thread-safe.</summary>
/// <remarks>Callers share the write in progress, so a stalled disk holds one thread.</remarks>
/// <param name="newDisk">The disk for one write. A failure latches it, so it is not the node's.</param>
/// <param name="directory">The data directory.</param>
/// <param name="time">The clock.</param>
internal sealed class DiskProbe(Func<Disk> newDisk, string directory, TimeProvider time)
{
    /// <summary>A write that takes this long counts as stalled. It is the default timeout of a request.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private Task<string?>? _write;

    /// <summary>Why the disk takes no writes; null if it does, or is only full.</summary>
    public async Task<string?> FindProblemAsync(CancellationToken token)
    {
        Task<string?> write;
        lock (_gate)
        {
            write = _write = _write is { IsCompleted: false }
                ? _write
                : Task.Factory.StartNew(Write, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }

        try
        {
            return await write.WaitAsync(Timeout, time, token).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return $"The data directory's disk is stalled: a write has not completed in {Timeout.TotalSeconds} s.";
        }
    }

    private string? Write()
    {
        try
        {
            using IDiskFile file = newDisk().Open(NodeFiles.StorePath(directory) + ".probe", DiskFileMode.OpenOrCreate);
            file.Write(0, [1]);
            file.Flush();
            return null;
        }
        catch (DeviceFailedException e)
        {
            return $"The data directory's disk has failed or is read-only: {e.Operation} gave error {e.ErrorNumber}.";
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // A full disk has its alarm. The other errors concern only this file.
            return null;
        }
    }
}
