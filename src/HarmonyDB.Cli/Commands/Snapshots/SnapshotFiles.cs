using HarmonyDB.Cli.Errors;
using HarmonyDB.DataFolder;

namespace HarmonyDB.Cli.Commands.Snapshots;

/// <summary>Failures of work on snapshot files, in the command line's words.</summary>
internal static class SnapshotFiles
{
    /// <summary>Does something with a snapshot.</summary>
    /// <exception cref="CommandException">It is none, is damaged, or a file cannot be read or written.</exception>
    public static T Guard<T>(Func<T> work)
    {
        try
        {
            return work();
        }
        catch (InvalidDataException exception)
        {
            throw new CommandException(ExitCode.Failed, exception.Message, "another snapshot; nothing was made of this one", exception);
        }
        catch (Exception exception) when (exception is DataFolderException or ArgumentException)
        {
            throw new CommandException(ExitCode.Usage, exception.Message, "harmony snapshot restore --help", exception);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            throw new CommandException(ExitCode.Failed, exception.Message, "files that this user may read and write, and space for them", exception);
        }
    }
}
