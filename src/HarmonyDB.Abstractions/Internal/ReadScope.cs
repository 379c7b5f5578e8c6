namespace HarmonyDB.Client;

/// <summary>What the result of a read shows. The less that is, the fewer writes keep a read lease from it.</summary>
internal enum ReadExtent
{
    /// <summary>Anything in the log, as for streams and barriers.</summary>
    Log,

    /// <summary>The store's revision, at which the caller may then read any key.</summary>
    Revision,

    /// <summary>Only the keys that it names.</summary>
    Keys,

    /// <summary>That a quorum responds now.</summary>
    Quorum,
}

/// <summary>What a linearizable read depends on.</summary>
/// <param name="Extent">How much.</param>
/// <param name="Key">The key that is read, if it has one.</param>
/// <param name="Prefixes">Each of these, followed by the suffix, is a further key that is read.</param>
/// <param name="Suffix">The end of those keys.</param>
internal readonly record struct ReadScope(
    ReadExtent Extent, ReadOnlyMemory<byte> Key = default, byte[][]? Prefixes = null, byte[]? Suffix = null)
{
    public static ReadScope Revision => new(ReadExtent.Revision);
}
