namespace HarmonyDB.Keyspace;

/// <summary>
/// Lets reads of split values reuse a buffer of their thread. A value that is read in a scope is valid until that scope
/// is cleared or disposed. Without a scope, or with a full buffer, each value gets a new array.
/// </summary>
/// <remarks>Scopes nest, so a caller's reader may read again.</remarks>
internal readonly ref struct JoinScope
{
    private const int BufferBytes = 64 << 10;

    [ThreadStatic]
    private static byte[]? _buffer;

    // The first free byte. It is 0 only outside of all scopes.
    [ThreadStatic]
    private static int _top;

    private readonly int _outerTop;

    public JoinScope()
    {
        _outerTop = _top;
        Clear();
    }

    /// <summary>Memory for a value, with any content.</summary>
    public static Span<byte> Allocate(int bytes)
    {
        if (_top == 0 || bytes > BufferBytes - _top)
        {
            return GC.AllocateUninitializedArray<byte>(bytes);
        }

        _top += bytes;
        return (_buffer ??= new byte[BufferBytes]).AsSpan(_top - bytes, bytes);
    }

    /// <summary>Frees the values that were read in this scope, which must be the innermost one.</summary>
    public void Clear() => _top = Math.Max(1, _outerTop);

    public void Dispose() => _top = _outerTop;
}
