namespace HarmonyDB.Storage.Tree;

/// <summary>Sizes that a store accepts.</summary>
public static class StoreLimits
{
    /// <summary>Smallest page size, in bytes.</summary>
    public const int PageBytesMinimum = 4096;

    /// <summary>Largest page size, in bytes.</summary>
    public const int PageBytesMaximum = 65536;

    /// <summary>Largest value, in bytes: 1 GiB.</summary>
    public const int ValueBytesMaximum = 1 << 30;

    /// <summary>
    /// Most levels a tree can have. Reaching it takes more entries than a file can hold; it bounds what a corrupt file
    /// can make a reader do.
    /// </summary>
    internal const int DepthMaximum = 40;

    /// <summary>
    /// Longest key, in bytes, that a store accepts unless <see cref="StoreOptions.MaxKeyBytes"/> says otherwise.
    /// </summary>
    public const int DefaultMaxKeyBytes = 32 << 10;

    /// <summary>
    /// Longest key, in bytes, that a file can hold: 32 KiB after an application's prefix of 256 bytes.
    /// </summary>
    public const int MaxKeyBytes = DefaultMaxKeyBytes + 256;

    /// <summary>
    /// Largest key, in bytes, with default options: <see cref="DefaultMaxKeyBytes"/> for every page size.
    /// </summary>
    /// <param name="pageSizeBytes">The page size of the store.</param>
    public static int KeyBytesMaximum(int pageSizeBytes) =>
        Math.Max(DefaultMaxKeyBytes, MaxInlineKeyBytes(pageSizeBytes));

    /// <summary>
    /// Longest key, in bytes, that is stored inline: 5/16 of the page, so that any three fit into one; 1,280 with pages
    /// of 4 KiB. A longer key takes pages of its own, and the first one raises the file's format to version 3, which
    /// release 0.1.0 does not open.
    /// </summary>
    /// <param name="pageSizeBytes">The page size of the store.</param>
    public static int MaxInlineKeyBytes(int pageSizeBytes) => pageSizeBytes / 16 * 5;

    /// <summary>
    /// Largest leaf cell whose value is kept in the leaf; a larger one moves its value to an overflow run.
    /// </summary>
    internal static int InlineCellBytesMaximum(int pageSizeBytes) => (pageSizeBytes - PageHeader.SizeBytes) / 4;
}
