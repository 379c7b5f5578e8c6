namespace HarmonyDB.Persistence;

/// <summary>
/// Another actor has written to the persistence id since this one recovered. Its events were not stored, and it stops.
/// </summary>
/// <param name="persistenceId">The persistence id.</param>
/// <param name="sequenceNr">The first sequence number of the write.</param>
/// <param name="highestSequenceNr">The highest sequence number in the journal.</param>
public sealed class WriterConflictException(string persistenceId, long sequenceNr, long highestSequenceNr) : Exception(
    $"Event {sequenceNr} of \"{persistenceId}\" was not stored: the journal is at {highestSequenceNr} already. Another "
    + "actor writes to this persistence id, or this one did not recover to the end. Restart it to recover.")
{
    /// <summary>The persistence id.</summary>
    public string PersistenceId => persistenceId;

    /// <summary>The first sequence number of the write.</summary>
    public long SequenceNr => sequenceNr;

    /// <summary>The highest sequence number in the journal.</summary>
    public long HighestSequenceNr => highestSequenceNr;
}
