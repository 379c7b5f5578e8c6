namespace HarmonyDB.Storage.Tree;

/// <summary>
/// A write or flush failed earlier, so it is unknown what the disk holds. Writes are rejected until the store is
/// reopened; reads continue.
/// </summary>
public sealed class StoreFailedException : IOException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="path">The store file.</param>
    /// <param name="cause">The failure that made the store reject writes.</param>
    public StoreFailedException(string path, Exception cause)
        : base($"The store '{path}' rejects writes after a failed one: {cause.Message} Reopen the store: it recovers "
            + "the last durable state.", cause)
    {
        Path = path;
    }

    /// <summary>The store file.</summary>
    public string Path { get; }
}
