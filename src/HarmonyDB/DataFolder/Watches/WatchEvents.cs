using HarmonyDB.Client;
using HarmonyDB.Keyspace;

namespace HarmonyDB.Watches;

/// <summary>Copies events out of the store's memory.</summary>
internal static class WatchEvents
{
    // The object overhead of an event, in bytes.
    private const int OverheadBytes = 160;

    /// <summary>Copies the event that a cursor is on; the copy outlives the snapshot.</summary>
    /// <exception cref="KeyspaceCorruptException">The event is corrupt.</exception>
    public static WatchEvent Copy(ref EventCursor cursor, bool withPrevious)
    {
        var current = cursor.Current;
        var key = current.Key.ToArray();
        var previous = withPrevious && cursor.TryGetPrevious(current, out var before) ? ToKeyValue(key, before) : null;
        return current.IsDelete
            ? new WatchEvent(WatchEventType.Delete, new KeyValue(key, default, 0, current.At.Revision, 0, 0), previous)
            : new WatchEvent(WatchEventType.Put, ToKeyValue(key, current.Record), previous);
    }

    /// <summary>The approximate size of an event in memory.</summary>
    public static long BytesOf(WatchEvent @event) =>
        OverheadBytes + @event.KeyValue.Key.Length + @event.KeyValue.Value.Length
        + (@event.Previous?.Value.Length ?? 0);

    private static KeyValue ToKeyValue(byte[] key, KeyRecord record) =>
        new(
            key, LargeValues.Copy(record.Value, key, record.ModRevision), record.CreateRevision, record.ModRevision,
            record.Version, record.Lease);
}
