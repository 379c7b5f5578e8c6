namespace HarmonyDB.Faults.Histories;

/// <summary>One response to a watch.</summary>
/// <param name="Connection">
/// Which connection of the watcher it came over; each is asked to begin where the one before it ended.
/// </param>
/// <param name="Revision">The revision in its header.</param>
/// <param name="IsProgress">Whether it only says how far the watch is.</param>
/// <param name="Events">The events.</param>
internal sealed record WatchDelivery(int Connection, long Revision, bool IsProgress, IReadOnlyList<KeyEvent> Events);
