namespace HarmonyDB.Raft;

/// <summary>
/// One entry of the replicated log (Raft paper, section 5.3). Index and term together name its content for ever.
/// </summary>
/// <param name="Index">Its position, from 1.</param>
/// <param name="Term">The term of the leader that created it.</param>
/// <param name="Kind">What the payload is for.</param>
/// <param name="Payload">The content. It is kept by reference, and must not be modified afterwards.</param>
public sealed record Entry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Payload)
{
    /// <summary>
    /// What an entry counts for beside its payload in every bound on bytes, so that empty entries are bounded too.
    /// </summary>
    public const int OverheadBytes = 64;

    /// <summary>Payload plus <see cref="OverheadBytes"/>: what the entry counts for in every bound on bytes.</summary>
    public long SizeBytes => (long)Payload.Length + OverheadBytes;

    internal static long SizeOf(IReadOnlyList<Entry> entries)
    {
        var bytes = 0L;
        for (var i = 0; i < entries.Count; i++)
        {
            bytes += entries[i].SizeBytes;
        }
        return bytes;
    }
}
