namespace HarmonyDB.Messages;

/// <summary>
/// A peer message or a configuration in the log is valid protobuf but violates the protocol. It is rejected as a whole.
/// </summary>
internal sealed class MalformedMessageException : FormatException
{
    /// <summary>Creates the exception.</summary>
    /// <param name="message">What is wrong.</param>
    /// <param name="innerException">The decoder's exception, if any.</param>
    public MalformedMessageException(string message, Exception? innerException = null)
        : base(message, innerException)
    {
    }
}
