namespace HarmonyDB.Replication;

/// <summary>A sign that an uninitialized node's database exists already, so that it must not bootstrap one.</summary>
/// <param name="Text">The sign and the remedy, as sentences.</param>
internal sealed record EarlierDatabase(string Text)
{
    /// <summary>The only restored state that the node may join, as its lineage has it; null for any cluster.</summary>
    public (ulong Index, ulong Hash)? Restored { get; init; }
}
