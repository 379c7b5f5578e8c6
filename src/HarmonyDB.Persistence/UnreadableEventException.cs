using System.Runtime.Serialization;

namespace HarmonyDB.Persistence;

/// <summary>
/// A stored event or snapshot cannot be deserialized, or an event adapter has failed on it. The inner exception says
/// why. Nothing was skipped or changed; <see cref="Client.JournalRepairs"/> can do that.
/// </summary>
public sealed class UnreadableEventException : SerializationException
{
    internal UnreadableEventException(
        string what, string persistenceId, long sequenceNr, long? offset, Exception cause, string advice = "")
        : base(
            $"{what} {sequenceNr} of \"{persistenceId}\"{(offset is null ? "" : $" at offset {offset}")} cannot be "
            + $"read: {cause.Message}{advice}",
            cause)
    {
        PersistenceId = persistenceId;
        SequenceNr = sequenceNr;
        Offset = offset;
    }

    /// <summary>The persistence id.</summary>
    public string PersistenceId { get; }

    /// <summary>The sequence number.</summary>
    public long SequenceNr { get; }

    /// <summary>
    /// The event's offset: a query that starts after it skips the event. Null for a snapshot, and for an event of
    /// another plugin whose query fails before it gives the offset.
    /// </summary>
    public long? Offset { get; }

    /// <summary>Whether an event can be to blame for an exception. A lack of memory says nothing about it.</summary>
    internal static bool MayBeCause(Exception failure) =>
        failure is not OutOfMemoryException && (failure.InnerException is not { } inner || MayBeCause(inner));

    internal static UnreadableEventException Of(Client.StoredEvent stored, string journal, Exception cause) => new(
        "Event",
        stored.Stream,
        stored.SequenceNumber,
        stored.Position,
        cause,
        $" {Client.EventRepairAdvice.For(journal, stored.Stream, stored.SequenceNumber)}");
}
