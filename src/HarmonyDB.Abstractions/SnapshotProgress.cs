namespace HarmonyDB.Client;

/// <summary>How much of a snapshot a member has received, because it is new or too far behind for the log.</summary>
/// <param name="SenderId">The member that sends it: the leader, or the one that led when the transfer began.</param>
/// <param name="Index">The last log entry that the snapshot includes.</param>
/// <param name="ReceivedBytes">How much the member has written.</param>
/// <param name="TotalBytes">
/// The sender's estimate of the size, which <paramref name="ReceivedBytes"/> may exceed a little; 0 if unknown.
/// </param>
public sealed record SnapshotProgress(ulong SenderId, ulong Index, long ReceivedBytes, long TotalBytes);
