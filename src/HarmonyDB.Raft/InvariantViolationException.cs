namespace HarmonyDB.Raft;

/// <summary>
/// A property that Raft relies on, such as those of the Raft paper, figure 3, no longer holds. The cause is a defect,
/// or a disk that lost flushed data. The node must stop; its in-memory state must not be trusted or written.
/// </summary>
public sealed class InvariantViolationException(string message) : Exception(message);
