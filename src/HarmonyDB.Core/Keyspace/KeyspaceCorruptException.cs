namespace HarmonyDB.Keyspace;

/// <summary>
/// A committed entry or a record of the store is invalid. The node cannot continue to apply entries: skipping it would
/// make this node's state silently diverge from its peers'.
/// </summary>
internal sealed class KeyspaceCorruptException : Exception
{
    /// <summary>Creates the exception.</summary>
    public KeyspaceCorruptException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
