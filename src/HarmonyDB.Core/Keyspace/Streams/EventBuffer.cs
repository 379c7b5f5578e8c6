using System.Buffers;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A growing array for encoded events. Unlike <see cref="ArrayBufferWriter{T}"/> it does not clear new memory, which
/// costs more than writing large events into it.
/// </summary>
internal sealed class EventBuffer : IBufferWriter<byte>
{
    private const int MinCapacity = 256;

    private byte[] _bytes = [];

    public int WrittenCount { get; private set; }

    public int FreeCapacity => _bytes.Length - WrittenCount;

    public ReadOnlyMemory<byte> WrittenMemory => _bytes.AsMemory(0, WrittenCount);

    public void Advance(int count) => WrittenCount += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        if (FreeCapacity < Math.Max(1, sizeHint))
        {
            int growth = Math.Max(sizeHint, Math.Max(MinCapacity, WrittenCount));
            byte[] larger = GC.AllocateUninitializedArray<byte>(WrittenCount + growth);
            WrittenMemory.CopyTo(larger);
            _bytes = larger;
        }

        return _bytes.AsMemory(WrittenCount);
    }
}
