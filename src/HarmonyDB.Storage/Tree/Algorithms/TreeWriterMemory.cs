namespace HarmonyDB.Storage.Tree;

/// <summary>What the changes of one tree take in working memory. Contents are undefined when it is rented.</summary>
internal sealed class TreeWriterMemory(int pageSizeBytes)
{
    /// <summary>The way to the leaf that is changed.</summary>
    internal TreePath Path { get; } = new();

    /// <summary>A copy of the key and of what goes into the leaf with it.</summary>
    internal byte[] Input { get; } = new byte[StoreLimits.KeyBytesMaximum(pageSizeBytes) + StoreLimits.InlineCellBytesMaximum(pageSizeBytes)];
}
