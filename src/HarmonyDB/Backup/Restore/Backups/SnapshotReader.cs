using System.Diagnostics.CodeAnalysis;
using System.IO.Compression;

namespace HarmonyDB.DataFolder;

/// <summary>
/// Reads a snapshot file from its beginning, unpacks it if it is compressed with gzip, and hashes what it has read.
/// </summary>
/// <remarks>For one thread. The file stays its owner's.</remarks>
internal sealed class SnapshotReader : ForwardOnlyStream
{
    private const int BufferBytes = 256 << 10;

    private readonly SnapshotTrailer _trailer = new();
    private readonly GZipStream? _gzip;
    private readonly CancellationToken _cancellationToken;

    [SuppressMessage("Usage", "CA2213", Justification = "Disposing it would close the file.")]
    private readonly BufferedStream _content;

    /// <summary>Begins at the start of the file.</summary>
    public SnapshotReader(FileStream file, CancellationToken cancellationToken)
    {
        _gzip = IsCompressed(file) ? new GZipStream(file, CompressionMode.Decompress, leaveOpen: true) : null;
        _content = new BufferedStream(_gzip ?? (Stream)file, BufferBytes);
        _cancellationToken = cancellationToken;
    }

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <summary>How much of the unpacked content has been passed.</summary>
    public long ContentOffset { get; private set; }

    /// <summary>Whether a file begins as gzip does. Leaves it at its beginning.</summary>
    public static bool IsCompressed(FileStream file)
    {
        file.Position = 0;
        bool isGzip = file.ReadByte() == 0x1f && file.ReadByte() == 0x8b;
        file.Position = 0;
        return isGzip;
    }

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        int count = _content.Read(buffer);
        _trailer.Append(buffer[..count]);
        ContentOffset += count;
        return count;
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <summary>Verifies the rest of the file, once the backup in it has been read.</summary>
    /// <exception cref="InvalidDataException">The rest is not the SHA-256 of what was read.</exception>
    public void VerifyTrailer()
    {
        byte[] expected = _trailer.Finish();
        byte[] rest = new byte[expected.Length + 1];
        int count = _content.ReadAtLeast(rest, rest.Length, throwOnEndOfStream: false);
        if (!rest.AsSpan(0, count).SequenceEqual(expected))
        {
            throw new InvalidDataException("It does not end with the SHA-256 of its content.");
        }
    }

    /// <summary>Fills a buffer from an offset of the content that has not been passed yet, without hashing.</summary>
    public void ReadAt(long offset, byte[] buffer)
    {
        if (_content.CanSeek)
        {
            ContentOffset = _content.Position = offset;
        }

        // A compressed file can only be read forward.
        ArgumentOutOfRangeException.ThrowIfLessThan(offset, ContentOffset);
        while (ContentOffset < offset)
        {
            _cancellationToken.ThrowIfCancellationRequested();
            int skipped = (int)Math.Min(buffer.Length, offset - ContentOffset);
            ContentOffset += _content.ReadAtLeast(buffer.AsSpan(0, skipped), 1);
        }

        _content.ReadExactly(buffer);
        ContentOffset += buffer.Length;
    }

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _gzip?.Dispose();
            _trailer.Dispose();
        }

        base.Dispose(disposing);
    }
}
