namespace HarmonyDB.Persistence;

/// <summary>
/// A private temporary file for bytes that wait. It exists only while it has content, and the OS removes it if the
/// process dies. Its blocks are reused, so it is no larger than the most that has waited at once. Thread-safe.
/// </summary>
/// <remarks>It is encrypted, since the temporary directory may be on a disk that is not.</remarks>
internal sealed class SpillFile(string directory)
{
    private const int BlockBytes = 64 << 10;

    private readonly Stack<int> _freeBlocks = new();
    private FileStream? _stream;
    private int _blocks;

    public string Directory => directory;

    /// <summary>Stores bytes until the result is disposed.</summary>
    /// <exception cref="IOException">The file cannot be written.</exception>
    /// <exception cref="UnauthorizedAccessException">It cannot be created.</exception>
    public Content Write(ReadOnlySpan<byte> bytes)
    {
        int[] blocks = new int[1 + ((bytes.Length - 1) / BlockBytes)];
        var cipher = new SpillCipher(blocks.Length);
        byte[] buffer = new byte[Math.Min(bytes.Length, BlockBytes)];
        FileStream stream = Allocate(blocks);
        try
        {
            for (int i = 0; i < blocks.Length; i++)
            {
                ReadOnlySpan<byte> encrypted = cipher.Encrypt(i, bytes[Part(i, bytes.Length)], buffer);
                RandomAccess.Write(stream.SafeFileHandle, encrypted, (long)blocks[i] * BlockBytes);
            }
        }
        catch
        {
            Free(blocks);
            throw;
        }

        return new Content(this, stream, blocks, bytes.Length, cipher);
    }

    private static Range Part(int index, int length) =>
        (index * BlockBytes)..Math.Min(length, (index + 1) * BlockBytes);

    private FileStream Allocate(int[] blocks)
    {
        lock (_freeBlocks)
        {
            _stream ??= Create();
            for (int i = 0; i < blocks.Length; i++)
            {
                blocks[i] = _freeBlocks.TryPop(out int free) ? free : _blocks++;
            }

            return _stream;
        }
    }

    private void Free(int[] blocks)
    {
        lock (_freeBlocks)
        {
            Array.ForEach(blocks, _freeBlocks.Push);
            if (_freeBlocks.Count == _blocks)
            {
                _freeBlocks.Clear();
                _stream?.Dispose();
                _stream = null;
                _blocks = 0;
            }
        }
    }

    private FileStream Create()
    {
        string path = Path.Combine(directory, $"harmony-snapshots-{Guid.NewGuid():N}");
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.None,
            BufferSize = 0,
        };
        if (OperatingSystem.IsWindows())
        {
            options.Options = FileOptions.DeleteOnClose;
            return new FileStream(path, options);
        }

        // On Unix, DeleteOnClose is the runtime's work, which a crash skips.
        options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        var stream = new FileStream(path, options);
        File.Delete(path);
        return stream;
    }

    /// <summary>Bytes in the file. Dispose it once.</summary>
    internal sealed class Content(SpillFile file, FileStream stream, int[] blocks, int length, SpillCipher cipher)
        : IDisposable
    {
        public int Length => length;

        /// <exception cref="IOException">The disk has failed, or has returned other bytes.</exception>
        public byte[] Read()
        {
            byte[] bytes = GC.AllocateUninitializedArray<byte>(length);
            for (int i = 0; i < blocks.Length; i++)
            {
                Span<byte> block = bytes.AsSpan(Part(i, length));
                RandomAccess.Read(stream.SafeFileHandle, block, (long)blocks[i] * BlockBytes);
                if (!cipher.TryDecrypt(i, block))
                {
                    throw new IOException($"A temporary file under {file.Directory} is corrupt. Check that disk.");
                }
            }

            return bytes;
        }

        public void Dispose() => file.Free(blocks);
    }
}
