namespace HarmonyDB.Keyspace;

/// <summary>A tree whose values may be split, and the tree that has their fragments.</summary>
internal sealed class PackedTree
{
    private PackedTree(ReadOnlySpan<byte> name)
    {
        Name = [.. name];
        FragmentsName = [.. name, .. "-fragments"u8];
    }

    public static PackedTree Latest { get; } = new(KeyspaceLayout.LatestTree);

    public static PackedTree History { get; } = new(KeyspaceLayout.HistoryTree);

    public static PackedTree Events { get; } = new(StreamLayout.NameOf(StreamTree.Events));

    public static PackedTree Snapshots { get; } = new(StreamLayout.NameOf(StreamTree.Snapshots));

    public static IReadOnlyList<PackedTree> All { get; } = [Latest, History, Events, Snapshots];

    public byte[] Name { get; }

    public byte[] FragmentsName { get; }

    /// <summary>The packed tree with a name; null for any other tree.</summary>
    public static PackedTree? Named(ReadOnlySpan<byte> name)
    {
        if (name.SequenceEqual(Latest.Name))
        {
            return Latest;
        }

        if (name.SequenceEqual(History.Name))
        {
            return History;
        }

        if (name.SequenceEqual(Events.Name))
        {
            return Events;
        }

        if (name.SequenceEqual(Snapshots.Name))
        {
            return Snapshots;
        }

        return null;
    }
}
