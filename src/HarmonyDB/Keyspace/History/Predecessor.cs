namespace HarmonyDB.Keyspace;

/// <summary>The last change of a key before the one that is made now. The default value is for a key that had none, as far as the history knows.</summary>
/// <remarks>Made over the store's memory without a copy: valid until the transaction changes something.</remarks>
internal readonly ref struct Predecessor
{
    /// <summary>Length of the stored form of a delete, at most.</summary>
    public const int StoredBytesMax = HistoryKey.Bytes + SkipPointers.StoredBytesMax;

    /// <summary>Creates it.</summary>
    /// <param name="at">When it happened.</param>
    /// <param name="isDelete">Whether the key was deleted.</param>
    /// <param name="pointers">Its ways to earlier ones.</param>
    public Predecessor(HistoryKey at, bool isDelete, SkipPointers pointers)
    {
        At = at;
        IsDelete = isDelete;
        Pointers = pointers;
    }

    /// <summary>Whether there was one.</summary>
    public bool Exists => Pointers.Number > 0;

    /// <summary>When it happened.</summary>
    public HistoryKey At { get; }

    /// <summary>Whether it deleted the key; otherwise it put the version that is replaced or deleted now.</summary>
    public bool IsDelete { get; }

    /// <summary>Its ways to earlier changes.</summary>
    public SkipPointers Pointers { get; }

    /// <summary>Reads what <see cref="KeyspaceLayout.DeletedTree"/> has of a key: when it was deleted, and the pointers of that change.</summary>
    /// <exception cref="KeyspaceCorruptException">It is damaged.</exception>
    public static Predecessor ReadDelete(ReadOnlySpan<byte> stored)
    {
        var at = HistoryKey.Read(stored[..Math.Min(HistoryKey.Bytes, stored.Length)]);
        var pointers = stored[HistoryKey.Bytes..];
        return new Predecessor(at, isDelete: true, SkipPointers.Read(ref pointers));
    }
}
