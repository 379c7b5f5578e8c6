using HarmonyDB.Messages;
using HarmonyDB.Raft;

namespace HarmonyDB.Replication;

/// <summary>Names one attempt to send a snapshot. All its chunks belong to the same stream of bytes.</summary>
/// <param name="Sender">The member that sends it.</param>
/// <param name="Term">The term in which the sender, as leader, began it.</param>
/// <param name="Id">The sender's number for it.</param>
/// <param name="Index">The last entry that the snapshot includes.</param>
internal readonly record struct SnapshotTransfer(MemberId Sender, Term Term, ulong Id, LogIndex Index)
{
    /// <inheritdoc cref="SnapshotChunk.IsRepair"/>
    public bool IsRepair => Term == Term.Zero;

    /// <summary>The transfer that a chunk belongs to.</summary>
    public static SnapshotTransfer Of(SnapshotChunk chunk) =>
        new(chunk.From, chunk.Term, chunk.TransferId, chunk.Snapshot.Index);

    /// <summary>Whether it began after another.</summary>
    public bool IsNewerThan(SnapshotTransfer other) => (Term, Id).CompareTo((other.Term, other.Id)) > 0;
}

/// <summary>The part of a snapshot that a node had received when it stopped.</summary>
/// <param name="Transfer">Its transfer.</param>
/// <param name="LengthBytes">About how much of it is on disk.</param>
internal sealed record PartialSnapshot(SnapshotTransfer Transfer, long LengthBytes);
