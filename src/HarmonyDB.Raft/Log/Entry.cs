namespace HarmonyDB.Raft;

/// <summary>
/// One entry of the replicated log (Raft paper, section 5.3). Index and term together identify its content permanently.
/// </summary>
/// <param name="Index">Its position, from 1.</param>
/// <param name="Term">The term of the leader that created it.</param>
/// <param name="Kind">What the payload is for.</param>
/// <param name="Payload">The content. It is kept by reference, and must not be modified afterwards.</param>
public sealed record Entry(LogIndex Index, Term Term, EntryKind Kind, ReadOnlyMemory<byte> Payload)
{
    /// <summary>
    /// The fixed overhead that every byte limit adds to an entry's payload, so that empty entries are bounded too.
    /// </summary>
    public const int OverheadBytes = 64;

    /// <summary>Payload plus <see cref="OverheadBytes"/>: the entry's size in every byte limit.</summary>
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
