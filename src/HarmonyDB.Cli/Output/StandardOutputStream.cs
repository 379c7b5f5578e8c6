using HarmonyDB.Cli.Errors;

namespace HarmonyDB.Cli.Output;

/// <summary>
/// The standard output for bytes that must all arrive. A write fails once the reader is gone, while .NET's own stream
/// silently drops the rest.
/// </summary>
/// <param name="console">.NET's stream.</param>
/// <param name="descriptor">What it writes to.</param>
internal sealed class StandardOutputStream(Stream console, int descriptor) : Stream
{
    private const string WrittenOnly = "This stream is only written.";

    /// <inheritdoc/>
    public override bool CanRead => false;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException(WrittenOnly);

    /// <inheritdoc/>
    public override long Position
    {
        get => throw new NotSupportedException(WrittenOnly);
        set => throw new NotSupportedException(WrittenOnly);
    }

    /// <summary>Opens that of this process.</summary>
    public static Stream Open() => new StandardOutputStream(Console.OpenStandardOutput(), OutputReader.StandardOutput);

    /// <inheritdoc/>
    /// <exception cref="CommandException">The reader is gone.</exception>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        console.Write(buffer);

        // Afterwards: if these bytes were dropped, their reader had gone by now.
        if (OutputReader.IsGone(descriptor))
        {
            throw new CommandException(ExitCode.OutputClosed, "the output was closed before all of it was written");
        }
    }

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    public override void Flush() => console.Flush();

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException(WrittenOnly);

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException(WrittenOnly);

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException(WrittenOnly);

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            console.Dispose();
        }

        base.Dispose(disposing);
    }
}
