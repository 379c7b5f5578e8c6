namespace HarmonyDB.Storage.Files;

/// <summary>The process or the OS was at its limit of open files for some seconds. The disk has not failed.</summary>
public sealed class TooManyOpenFilesException : IOException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="path">What could not be opened.</param>
    public TooManyOpenFilesException(string path)
        : base($"Cannot open '{path}': too many open files and connections. Raise the limit (ulimit -n, LimitNOFILE=), "
            + "or look for a leak.")
    {
        Path = path;
    }

    /// <summary>What could not be opened.</summary>
    public string Path { get; }
}
