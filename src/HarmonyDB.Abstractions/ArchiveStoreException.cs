namespace HarmonyDB.Archive;

/// <summary>A request of an <see cref="IArchiveStore"/> has failed, and the store knows if a retry can help.</summary>
/// <param name="message">The cause and the remedy. It is logged, and so must hold no credential.</param>
/// <param name="isTransient">Whether the same request may succeed later without an operator's help.</param>
public sealed class ArchiveStoreException(string message, bool isTransient) : IOException(message)
{
    /// <summary>Whether the archive retries the request. Otherwise it reports the failure at once.</summary>
    public bool IsTransient { get; } = isTransient;
}
