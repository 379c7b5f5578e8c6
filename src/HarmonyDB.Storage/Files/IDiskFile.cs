namespace HarmonyDB.Storage.Files;

/// <summary>An open file on a <see cref="Disk"/>.</summary>
public interface IDiskFile : IDisposable
{
    /// <summary>Full path.</summary>
    string Path { get; }

    /// <summary>Length of the file in bytes.</summary>
    long LengthBytes { get; }

    /// <summary>Reads until <paramref name="destination"/> is full or the file ends.</summary>
    /// <returns>The number of bytes read, less than asked only at the end of the file.</returns>
    int Read(long offset, Span<byte> destination);

    /// <summary>
    /// Writes all of <paramref name="source"/>. Visible to readers and mappings of this process at once; durable only
    /// after <see cref="Flush"/>.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// No space is left; what was written of it is undefined, earlier contents are not touched outside the range.
    /// </exception>
    /// <exception cref="DeviceFailedException">The disk is latched, or the write failed.</exception>
    void Write(long offset, ReadOnlySpan<byte> source);

    /// <summary>
    /// Makes the file at least this long, with blocks allocated for all that is new, so that a later write there needs
    /// no space. What it has already stays as it is, holes too.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// No space is left; the file is as before or longer, never corrupt.
    /// </exception>
    void Allocate(long lengthBytes);

    /// <summary>Cuts the file to a length, or extends it with zeros.</summary>
    /// <exception cref="UnauthorizedAccessException">
    /// The file is mapped, and <see cref="Disk.ProtectsOpenFiles"/>.
    /// </exception>
    void SetLength(long lengthBytes);

    /// <summary>Makes everything written so far, and the length, survive power loss: <c>fdatasync</c>.</summary>
    /// <exception cref="DeviceFailedException">The flush failed. The disk is latched: it is never retried.</exception>
    void Flush();

    /// <summary>
    /// Whether a mapping may be longer than the file: what is beyond the end can be touched as soon as the file has
    /// grown there. Windows has no such mappings.
    /// </summary>
    bool MapsBeyondEnd { get; }

    /// <summary>Maps the first bytes of the file for reading.</summary>
    /// <exception cref="ArgumentOutOfRangeException">
    /// The range is empty, or reaches beyond the end of the file where <see cref="MapsBeyondEnd"/> is false.
    /// </exception>
    /// <exception cref="IOException">The OS has no address space or memory for the mapping.</exception>
    IDiskMapping Map(long lengthBytes);

    /// <summary>Waits before a read that failed is tried again. Only on a real disk does time pass.</summary>
    internal void Pause(TimeSpan duration)
    {
    }

    /// <summary>
    /// Makes the device, and not the system's cache, answer the next reads, as far as the system can.
    /// </summary>
    internal void DropCache()
    {
    }

    /// <summary>
    /// Has the system begin to write what only its cache has so far of a part of the file, where it can; waits for no
    /// more than a place in the device's queue. So less is left for <see cref="Flush"/>, which alone makes it durable,
    /// and for the flushes of other files on the same device, which may have to wait for all that this one left.
    /// </summary>
    /// <exception cref="DeviceFailedException">
    /// The disk is latched, or the system has dropped what it was to write.
    /// </exception>
    internal void StartWriting(long offset, long lengthBytes)
    {
    }

    /// <summary>
    /// Has the device write what only the system's cache has so far of a part of the file, where the system can, and
    /// waits for that. <see cref="Flush"/> alone makes it durable, and then finds less to do.
    /// </summary>
    /// <returns>How long the device took.</returns>
    /// <exception cref="DeviceFailedException">The disk is latched, or the device did not take it.</exception>
    internal TimeSpan WriteOut(long offset, long lengthBytes) => TimeSpan.Zero;
}
