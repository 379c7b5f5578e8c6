namespace HarmonyDB.Keyspace;

/// <summary>What the end of leases deletes.</summary>
/// <param name="Keys">The number of attached keys.</param>
/// <param name="Bytes">Their size with their values, which a delete copies to the history.</param>
internal readonly record struct LeaseSize(long Keys, long Bytes)
{
    public static LeaseSize operator +(LeaseSize a, LeaseSize b) => new(a.Keys + b.Keys, a.Bytes + b.Bytes);

    /// <summary>Whether the keys or the bytes are at a limit or above it.</summary>
    public bool Reaches(LeaseSize limit) => Keys >= limit.Keys || Bytes >= limit.Bytes;
}
