using System.Buffers;

namespace HarmonyDB.Client;

/// <summary>A copy of a value in pooled memory, which creates no garbage. The owner must dispose it.</summary>
/// <remarks>For one owner; <see cref="Memory"/> must not be used after it was disposed.</remarks>
public sealed class PooledValue : IMemoryOwner<byte>
{
    private readonly int _length;
    private byte[]? _buffer;

    internal PooledValue(ReadOnlySpan<byte> value, long modRevision)
    {
        _length = value.Length;
        _buffer = ArrayPool<byte>.Shared.Rent(value.Length);
        value.CopyTo(_buffer);
        ModRevision = modRevision;
    }

    /// <summary>Exactly the value.</summary>
    /// <exception cref="ObjectDisposedException">It was disposed.</exception>
    public Memory<byte> Memory
    {
        get
        {
            ObjectDisposedException.ThrowIf(_buffer is null, this);
            return _buffer.AsMemory(0, _length);
        }
    }

    /// <summary>The revision of the key's last change, for use in a compare-and-swap.</summary>
    public long ModRevision { get; }

    /// <summary>Gives the memory back. Further calls do nothing.</summary>
    public void Dispose()
    {
        if (Interlocked.Exchange(ref _buffer, null) is { } buffer)
        {
            ArrayPool<byte>.Shared.Return(buffer);
        }
    }
}
