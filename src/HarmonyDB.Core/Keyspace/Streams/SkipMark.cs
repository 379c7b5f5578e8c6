namespace HarmonyDB.Keyspace;

/// <summary>How a skipped event is marked, from cluster version 8 on.</summary>
internal static class SkipMark
{
    /// <summary>In a page, it comes before the event's position. Earlier releases reject a position of 0.</summary>
    public const byte BeforePosition = 0;

    /// <summary>In the tree of events, it follows the event.</summary>
    public static ReadOnlySpan<byte> AfterEvent => [1];

    /// <summary>Whether the rest of a stored event's value is the mark.</summary>
    public static bool IsSet(ReadOnlySpan<byte> rest) => !rest.IsEmpty;

    /// <summary>Moves past the mark at the start of a page, if there is one.</summary>
    public static bool TryTake(ref ReadOnlySpan<byte> page)
    {
        bool isMarked = page is [BeforePosition, ..];
        page = isMarked ? page[1..] : page;
        return isMarked;
    }
}
