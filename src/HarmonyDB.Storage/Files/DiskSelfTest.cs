namespace HarmonyDB.Storage.Files;

/// <summary>
/// Tests the file system's basic guarantees: that a lock excludes a second holder, that flushes of a file and a
/// directory succeed, and that written data can be read back. Some file systems, especially network and overlay ones,
/// only pretend. Takes a few milliseconds.
/// </summary>
internal static class DiskSelfTest
{
    private const int ProbeBytes = 4096;
    private const byte Pattern = 0xA5;

    /// <summary>
    /// Name of the file that is written, flushed and deleted. One that a crash left over is replaced.
    /// </summary>
    public const string ProbeName = "selftest.tmp";

    /// <summary>Checks that a lock that the caller holds cannot be taken a second time.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="lockPath">Full path of a lock file that is held.</param>
    /// <returns>Null, or what is wrong, as a clause without a full stop.</returns>
    public static string? FindLockProblem(Disk disk, string lockPath)
    {
        ArgumentNullException.ThrowIfNull(disk);
        try
        {
            disk.Lock(lockPath).Dispose();
            return $"it let '{lockPath}' be locked twice, so two nodes could use one directory";
        }
        catch (FileLockedException)
        {
            return null;
        }
    }

    /// <summary>Writes, flushes, reads back and deletes a small file.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">Full path of the directory, which the caller has locked.</param>
    /// <returns>Null, or what is wrong, as a clause without a full stop. On a full disk the test is skipped.</returns>
    /// <remarks>A flush that fails latches the disk, as usual.</remarks>
    public static string? FindFlushProblem(Disk disk, string directory)
    {
        ArgumentNullException.ThrowIfNull(disk);
        var path = Path.Combine(directory, ProbeName);
        try
        {
            return FindFlushProblemAt(disk, directory, path);
        }
        catch (DiskFullException)
        {
            disk.Delete(path);
            return null;
        }
        catch (DeviceFailedException failure)
        {
            return $"a {failure.Operation} failed with error {failure.ErrorNumber} on '{failure.Path}'";
        }
    }

    private static string? FindFlushProblemAt(Disk disk, string directory, string path)
    {
        var written = new byte[ProbeBytes];
        written.AsSpan().Fill(Pattern);
        var read = new byte[ProbeBytes];
        using (var file = disk.Open(path, DiskFileMode.OpenOrCreate))
        {
            file.SetLength(0);
            file.Write(0, written);
            file.Flush();
        }

        disk.FlushDirectory(directory);
        using (var file = disk.Open(path, DiskFileMode.ReadOnly))
        {
            if (file.LengthBytes != ProbeBytes || file.Read(0, read) != ProbeBytes
                || !read.AsSpan().SequenceEqual(written))
            {
                return $"what was written to '{path}' could not be read back";
            }
        }

        disk.Delete(path);
        disk.FlushDirectory(directory);
        return null;
    }
}
