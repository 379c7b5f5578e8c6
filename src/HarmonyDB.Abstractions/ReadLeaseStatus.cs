namespace HarmonyDB.Client;

/// <summary>How a member with <c>lease-reads = everywhere</c> reads, as the leader last reported. Immutable.</summary>
/// <param name="IsHolder">Whether it holds a read lease. A follower asks for one only while its users read.</param>
/// <param name="LocalReads">The linearizable reads that a lease has served since the member started.</param>
/// <param name="Fallbacks">Those that asked a quorum instead.</param>
/// <param name="CommitDelay">How long commits have waited for it in all, under the current leader.</param>
public sealed record ReadLeaseStatus(bool IsHolder, long LocalReads, long Fallbacks, TimeSpan CommitDelay);
