namespace HarmonyDB.Storage.Files;

/// <summary>An open file on a <see cref="Disk"/>.</summary>
internal interface IDiskFile : IDisposable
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
    /// Makes the file at least this long and allocates blocks for the new part, so that a later write there needs no
    /// space. The existing part, including its holes, is unchanged.
    /// </summary>
    /// <exception cref="DiskFullException">
    /// No space is left; the file is as before or longer, never corrupt.
    /// </exception>
    void Allocate(long lengthBytes);

    /// <summary>Truncates the file to a length, or extends it with zeros.</summary>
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

    /// <summary>Waits before a read that failed is tried again. A simulated disk does not wait.</summary>
    internal void Pause(TimeSpan duration)
    {
    }

    /// <summary>Makes the next reads come from the device instead of the page cache, as far as the OS allows.</summary>
    internal void DropCache()
    {
    }

    /// <summary>
    /// Forgets what the page cache has of a file that is not mapped, after writing what is dirty. A failed flush leaves
    /// cached pages that the device never got, and ext4 can lose every later write to them too (W8).
    /// </summary>
    /// <exception cref="DeviceFailedException">The disk is latched, or the device rejected the data.</exception>
    internal void ResetCache() => DropCache();

    /// <summary>Reads whole 4 KiB blocks, at most 64 KiB, past the page cache where the OS allows it.</summary>
    internal int ReadFromDevice(long offset, Span<byte> destination) => Read(offset, destination);

    /// <summary>Checks that no write-back has failed. It writes nothing, and does not wait.</summary>
    /// <exception cref="DeviceFailedException">One has failed. The disk is latched.</exception>
    internal void CheckWriteBack()
    {
    }

    /// <summary>Notes outside the content that no write has failed. The mark need not survive a reboot.</summary>
    internal void MarkClean()
    {
    }

    /// <summary>Removes that mark, and returns whether there was one.</summary>
    internal bool TakeCleanMark() => false;

    /// <summary>
    /// Starts the writeback of a range of the file where the OS supports it, and waits only for a slot in the device's
    /// queue. That leaves less for <see cref="Flush"/>, which alone makes it durable, and for flushes of other files on
    /// the same device, which may have to wait for this file's dirty data.
    /// </summary>
    /// <exception cref="DeviceFailedException">The disk is latched, or the OS has dropped the data.</exception>
    internal void StartWriting(long offset, long lengthBytes)
    {
    }

    /// <summary>
    /// Writes a range's cached data to the device where the OS supports it, and waits for that. Only
    /// <see cref="Flush"/> makes it durable, and then has less to do.
    /// </summary>
    /// <returns>How long the device took.</returns>
    /// <exception cref="DeviceFailedException">The disk is latched, or the device rejected the data.</exception>
    internal TimeSpan WriteOut(long offset, long lengthBytes) => TimeSpan.Zero;
}
