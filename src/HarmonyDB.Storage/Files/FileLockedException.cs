namespace HarmonyDB.Storage.Files;

/// <summary>A lock file is already locked.</summary>
public sealed class FileLockedException : IOException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="path">The lock file.</param>
    public FileLockedException(string path)
        : this(path, "another process. Stop the other one, or use another directory; never delete the lock of a "
            + "running process.")
    {
    }

    private FileLockedException(string path, string holder)
        : base($"'{path}' is locked by {holder}")
    {
        Path = path;
    }

    /// <summary>The lock file.</summary>
    public string Path { get; }

    /// <summary>The exception for a lock that another holder in this process has.</summary>
    internal static FileLockedException ByThisProcess(string path) => new(
        path,
        "this same process. Stop the host or close the store that has it open, or use another directory. In tests, "
        + "give each host a temporary database: set Harmony:Temporary to true in its configuration.");
}
