using HarmonyDB.Client;
using HarmonyDB.Persistence;

namespace HarmonyDB.Cli.Commands.Journal;

/// <summary>Decodes an event for display.</summary>
internal static class EventContent
{
    /// <summary>The payload; all of the data if the event was written without Akka.Persistence.</summary>
    public static StoredPayload Payload(this StoredEvent e)
    {
        try
        {
            // An exception for each event would make a large journal slow.
            return StoredPayload.HasKnownFormat(e.Data.Span) ? StoredPayload.Decode(e.Data) : new(0, "", e.Data);
        }
        catch (InvalidDataException)
        {
            return new(0, "", e.Data);
        }
    }

    /// <summary>The timestamp as UTC; null if it is not a time.</summary>
    public static DateTime? Time(this StoredEvent e) =>
        e.Timestamp > 0 && e.Timestamp <= DateTime.MaxValue.Ticks ? new DateTime(e.Timestamp, DateTimeKind.Utc) : null;
}
