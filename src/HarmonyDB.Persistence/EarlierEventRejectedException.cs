namespace HarmonyDB.Persistence;

/// <summary>
/// A write is rejected only because an earlier one of the same command was. The inner exception is that one's cause.
/// </summary>
/// <remarks>
/// The journal takes consecutive writes with one sender for one command. With <c>PersistAsync</c> they can be those of
/// several commands, and the later ones may then be sent again.
/// </remarks>
public sealed class EarlierEventRejectedException : Exception
{
    internal EarlierEventRejectedException(string persistenceId, long sequenceNr, Exception cause)
        : base(
            $"The write is rejected only because it follows event {sequenceNr} of \"{persistenceId}\", which was "
            + $"rejected: {cause.Message}",
            cause) => SequenceNr = sequenceNr;

    /// <summary>The first sequence number of the earlier write.</summary>
    public long SequenceNr { get; }
}
