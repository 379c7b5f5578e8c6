using HarmonyDB.Cli.Errors;
using HarmonyDB.Storage.Files;

namespace HarmonyDB.Cli.Commands.StoreTools;

/// <summary>
/// Writes a file under another name and renames it when it is whole, so that there is never half of one under its own
/// name.
/// </summary>
internal static class StoreReplacement
{
    /// <summary>Writes a file, durably.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="path">The name it gets.</param>
    /// <param name="write">
    /// Writes, flushes and closes the file whose path it is given. If it fails, nothing is left of that.
    /// </param>
    /// <param name="replaces">
    /// Whether a file that has the name is replaced; otherwise it stays, even if it came while this one was written.
    /// </param>
    /// <exception cref="CommandException">
    /// Another process created a file of that name meanwhile, or is writing one.
    /// </exception>
    public static async Task<T> WriteAsync<T>(
        Disk disk, string path, Func<string, Task<T>> write, bool replaces = false)
    {
        var temporary = path + ".rewrite";
        var lockPath = path + ".rewriting";
        using var held = Hold(disk, path, lockPath);
        try
        {
            DeleteStore(disk, temporary);
            var result = await write(temporary);
            if (!replaces && disk.FileExists(path))
            {
                throw new CommandException(ExitCode.Usage,
                    $"{path} exists already: it was created meanwhile", "the name of a file that does not exist");
            }

            disk.Rename(temporary, path);
            disk.FlushDirectory(Path.GetDirectoryName(path)!);
            return result;
        }
        finally
        {
            DeleteStore(disk, temporary);

            // Delete it while it is held, so that it cannot be another process's. Windows cannot delete an open file:
            // there it stays, empty and harmless.
            if (!OperatingSystem.IsWindows())
            {
                disk.Delete(lockPath);
            }
        }
    }

    private static IDisposable Hold(Disk disk, string path, string lockPath)
    {
        try
        {
            var held = disk.Lock(lockPath);
            if (disk.FileExists(lockPath))
            {
                return held;
            }

            // Its last holder deleted it after it was opened here, so it no longer excludes other processes.
            held.Dispose();
            throw new FileLockedException(lockPath);
        }
        catch (FileLockedException exception)
        {
            throw new CommandException(ExitCode.Failed, $"another process is writing {path}",
                "another name, or run it again when that process is done", exception);
        }
    }

    private static void DeleteStore(Disk disk, string path)
    {
        disk.Delete(path);
        disk.Delete(path + ".lock");
    }
}
