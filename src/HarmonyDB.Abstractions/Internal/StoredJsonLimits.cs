using System.Text.Json;

namespace HarmonyDB.Client;

/// <summary>The limit that all writers and readers of stored JSON share.</summary>
internal static class StoredJsonLimits
{
    /// <summary>The most levels of objects and arrays. Their recursion fits into a stack of 1 MiB.</summary>
    public const int MaxDepth = 256;

    /// <summary>For parsing a stored value or event.</summary>
    public static JsonDocumentOptions Document => new() { MaxDepth = MaxDepth };

    /// <inheritdoc cref="Document"/>
    public static JsonReaderOptions Reader => new() { MaxDepth = MaxDepth };
}
