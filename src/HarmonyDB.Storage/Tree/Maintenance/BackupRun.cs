namespace HarmonyDB.Storage.Tree;

/// <summary>Verifies an <see cref="OverflowRun"/> of a backup page by page, without holding a large value.</summary>
internal sealed unsafe class BackupRun(ulong firstPageId, ulong txId, int valueBytes)
{
    private readonly byte[] _header = new byte[OverflowRun.ValueOffset(valueBytes)];
    private int _headerBytesTaken;
    private int _valueBytesTaken;
    private uint _chunkChecksum;

    internal ulong FirstPageId => firstPageId;

    internal ulong Transaction => txId;

    internal int ValueBytes => valueBytes;

    /// <summary>The content, if it is short enough to be a key; otherwise null.</summary>
    internal byte[]? Value { get; } =
        valueBytes <= StoreLimits.MaxKeyBytes ? GC.AllocateUninitializedArray<byte>(valueBytes) : null;

    /// <summary>Takes the next page.</summary>
    /// <returns>Whether it was the last.</returns>
    /// <exception cref="InvalidDataException">A checksum does not match.</exception>
    internal bool Append(ReadOnlySpan<byte> page)
    {
        int headerPart = Math.Min(page.Length, _header.Length - _headerBytesTaken);
        page[..headerPart].CopyTo(_header.AsSpan(_headerBytesTaken));
        _headerBytesTaken += headerPart;
        if (_headerBytesTaken < _header.Length)
        {
            return false;
        }

        fixed (byte* header = _header)
        {
            if (headerPart > 0 && PageHeader.ComputeChecksum(header, _header.Length) != PageHeader.Checksum(header))
            {
                BackupReader.Reject($"page {firstPageId} is corrupt: the checksum of its header does not match");
            }

            page = page[headerPart..];
            AppendValue(page[..Math.Min(page.Length, valueBytes - _valueBytesTaken)], header);
        }

        return _valueBytesTaken == valueBytes;
    }

    private void AppendValue(ReadOnlySpan<byte> part, byte* header)
    {
        if (Value is not null)
        {
            part.CopyTo(Value.AsSpan(_valueBytesTaken));
        }

        while (!part.IsEmpty)
        {
            (int chunk, int offset) = Math.DivRem(_valueBytesTaken, OverflowRun.ChunkBytes);
            int count = Math.Min(part.Length, OverflowRun.ChunkBytes - offset);
            _chunkChecksum = Crc32C.Compute(part[..count], offset == 0 ? 0 : _chunkChecksum);
            _valueBytesTaken += count;
            part = part[count..];
            bool endsChunk = offset + count == OverflowRun.ChunkBytes || _valueBytesTaken == valueBytes;
            if (endsChunk && _chunkChecksum != ((uint*)(header + PageHeader.SizeBytes))[chunk])
            {
                BackupReader.Reject($"page {firstPageId} is corrupt: the checksum of its value does not match");
            }
        }
    }
}
