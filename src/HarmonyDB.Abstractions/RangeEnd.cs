namespace HarmonyDB.Client;

/// <summary>Ends of ranges, as etcd has them.</summary>
public static class RangeEnd
{
    /// <summary>The range end that means "to the last key": a single zero byte.</summary>
    public static ReadOnlyMemory<byte> ToLastKey { get; } = new byte[] { 0 };

    /// <summary>The smallest key that can be; with <see cref="ToLastKey"/> it is the range of all keys.</summary>
    public static ReadOnlyMemory<byte> FirstKey { get; } = new byte[] { 0 };

    /// <summary>
    /// The exclusive end of the range of all keys that begin with a prefix: the first key after them.
    /// </summary>
    /// <param name="prefix">The keys' common prefix, which is also the start of the range.</param>
    public static ReadOnlyMemory<byte> OfPrefix(ReadOnlySpan<byte> prefix)
    {
        // 0xFF cannot be incremented: after "a\xFF" comes "b", and after 0xFF alone nothing.
        int length = prefix.LastIndexOfAnyExcept((byte)0xFF) + 1;
        if (length == 0)
        {
            return ToLastKey;
        }

        byte[] end = prefix[..length].ToArray();
        end[^1]++;
        return end;
    }

    /// <summary>The key that follows immediately after another one.</summary>
    public static ReadOnlyMemory<byte> JustAfter(ReadOnlySpan<byte> key)
    {
        byte[] next = new byte[key.Length + 1];
        key.CopyTo(next);
        return next;
    }
}
