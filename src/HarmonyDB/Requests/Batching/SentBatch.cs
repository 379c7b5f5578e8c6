namespace HarmonyDB.Requests;

/// <summary>A batch that was sent to a leader, which may be this node.</summary>
/// <param name="Commands">The commands of this node's clients; empty for a batch that was received whole.</param>
/// <param name="Bytes">Its size in memory.</param>
/// <param name="SentAt">When it was sent.</param>
internal record SentBatch(IReadOnlyList<PendingCommand> Commands, long Bytes, TimeSpan SentAt);
