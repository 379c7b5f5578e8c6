namespace HarmonyDB.DataFolder;

/// <summary>A stream that cannot seek. A subclass overrides the members of the direction that it has.</summary>
internal abstract class ForwardOnlyStream : Stream
{
    /// <inheritdoc/>
    public override bool CanRead => false;

    /// <inheritdoc/>
    public override bool CanWrite => false;

    /// <inheritdoc/>
    public sealed override bool CanSeek => false;

    /// <inheritdoc/>
    public sealed override long Length => throw CannotSeek();

    /// <inheritdoc/>
    public sealed override long Position
    {
        get => throw CannotSeek();
        set => throw CannotSeek();
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("The stream cannot be read.");

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) =>
        throw new NotSupportedException("The stream cannot be written.");

    /// <inheritdoc/>
    public sealed override void Flush()
    {
    }

    /// <inheritdoc/>
    public sealed override long Seek(long offset, SeekOrigin origin) => throw CannotSeek();

    /// <inheritdoc/>
    public sealed override void SetLength(long value) => throw CannotSeek();

    private static NotSupportedException CannotSeek() => new("The stream cannot seek.");
}
