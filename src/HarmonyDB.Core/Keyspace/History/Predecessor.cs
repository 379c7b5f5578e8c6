namespace HarmonyDB.Keyspace;

/// <summary>
/// The change of a key that precedes the current one. The default value means that the history has none.
/// </summary>
/// <remarks>A zero-copy view of the store's memory, valid until the transaction's next change.</remarks>
internal readonly ref struct Predecessor
{
    /// <summary>The maximum length of the stored form of a delete.</summary>
    public const int StoredBytesMax = HistoryKey.Bytes + SkipPointers.StoredBytesMax;

    /// <summary>Creates a predecessor.</summary>
    /// <param name="at">When it happened.</param>
    /// <param name="isDelete">Whether the key was deleted.</param>
    /// <param name="pointers">Its pointers to earlier changes.</param>
    public Predecessor(HistoryKey at, bool isDelete, SkipPointers pointers)
    {
        At = at;
        IsDelete = isDelete;
        Pointers = pointers;
    }

    /// <summary>Whether there was one.</summary>
    public bool Exists => Pointers.Number > 0;

    /// <summary>Its position in the history.</summary>
    public HistoryKey At { get; }

    /// <summary>Whether it deleted the key; otherwise it put the version that is replaced or deleted now.</summary>
    public bool IsDelete { get; }

    /// <summary>Its pointers to earlier changes.</summary>
    public SkipPointers Pointers { get; }

    /// <summary>
    /// Reads a key's entry in <see cref="KeyspaceLayout.DeletedTree"/>: the position and pointers of its deletion.
    /// </summary>
    /// <exception cref="KeyspaceCorruptException">It is damaged.</exception>
    public static Predecessor ReadDelete(ReadOnlySpan<byte> stored)
    {
        var at = HistoryKey.Read(stored[..Math.Min(HistoryKey.Bytes, stored.Length)]);
        var pointers = stored[HistoryKey.Bytes..];
        return new Predecessor(at, isDelete: true, SkipPointers.Read(ref pointers));
    }
}
