namespace HarmonyDB.Raft;

/// <summary>
/// A request for durable entries that Raft no longer holds in memory. The host responds with
/// <see cref="RaftNode.EntriesRead"/>: a contiguous run from <paramref name="From"/>, as long as fits, and at least one
/// entry. For a peer, an empty response means that the range cannot be read now.
/// </summary>
/// <param name="Id">Identifies the request; a response that is no longer needed is ignored.</param>
/// <param name="From">The first index wanted.</param>
/// <param name="ToExclusive">The index after the last one wanted.</param>
/// <param name="MaximumBytes">
/// The most bytes, counted by <see cref="Entry.SizeBytes"/>; a first entry that is larger comes alone.
/// </param>
/// <param name="Peer">
/// The peer that needs the entries, or <see cref="MemberId.None"/> if they are to be applied locally.
/// </param>
public sealed record LogRead(ulong Id, LogIndex From, LogIndex ToExclusive, long MaximumBytes, MemberId Peer);
