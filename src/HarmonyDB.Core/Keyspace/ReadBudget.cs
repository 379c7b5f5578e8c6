namespace HarmonyDB.Keyspace;

/// <summary>
/// Counts the reads of a store transaction that the size of its entries does not show: those of sweeps and deletes.
/// </summary>
/// <remarks>It decides only where a transaction ends, and must never change what an entry does.</remarks>
internal sealed class ReadBudget
{
    private const int BytesMax = 4 << 20;

    // A record's leaf may have to come from the device.
    private const int LeafBytes = 4 << 10;

    private long _bytes;

    /// <summary>Whether the transaction should take no further entry.</summary>
    public bool IsSpent => _bytes >= BytesMax;

    /// <summary>Counts a record that was read.</summary>
    public void Count(int recordBytes) => _bytes += LeafBytes + recordBytes;
}
