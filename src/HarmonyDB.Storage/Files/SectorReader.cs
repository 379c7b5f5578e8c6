namespace HarmonyDB.Storage.Files;

/// <summary>Reads files that may have unreadable sectors.</summary>
internal static class SectorReader
{
    /// <summary>The unit in which a file is found to be unreadable.</summary>
    public const int BlockBytes = 4096;

    private static readonly TimeSpan[] PausesBetweenTries =
    [
        TimeSpan.FromMilliseconds(100),
        TimeSpan.FromMilliseconds(400),
        TimeSpan.FromSeconds(1),
        TimeSpan.FromSeconds(2.5),
    ];

    /// <summary>
    /// The delays after each failed read. A SAN path that fails over, or a cloud volume that moves, is back within
    /// seconds.
    /// </summary>
    public static ReadOnlySpan<TimeSpan> Pauses => PausesBetweenTries;

    /// <summary>
    /// Reads like <see cref="IDiskFile.Read"/>. After a failure it retries block by block for some seconds, since a
    /// transient failure is not a bad sector. The first block that keeps failing is the corrupt one, provided that the
    /// device can read some other part of the file.
    /// </summary>
    /// <param name="file">The file.</param>
    /// <param name="offset">Where to begin.</param>
    /// <param name="destination">Where to put it.</param>
    /// <param name="count">The number of bytes read, less than asked only at the end of the file.</param>
    /// <param name="unreadableAt">Where in the file the device cannot read.</param>
    /// <returns>Whether the device could read all of it.</returns>
    /// <exception cref="DeviceFailedException">
    /// The device can read no part of the file, which says nothing about its content.
    /// </exception>
    public static bool TryRead(
        IDiskFile file, long offset, Span<byte> destination, out int count, out long unreadableAt)
    {
        unreadableAt = -1;
        if (TryReadOnce(file, offset, destination, out count, out _))
        {
            return true;
        }

        while (count < destination.Length)
        {
            var wanted = Math.Min(destination.Length - count, BlockBytes - (int)((offset + count) % BlockBytes));
            if (!TryReadWithRetries(
                file, offset + count, destination.Slice(count, wanted), out var read, out var error))
            {
                unreadableAt = offset + count;
                if (!IsDeviceReading(file, unreadableAt))
                {
                    throw new DeviceFailedException("pread", file.Path, error);
                }

                return false;
            }

            count += read;
            if (read < wanted)
            {
                break;
            }
        }

        return true;
    }

    /// <summary>Reads aligned blocks past the page cache, once. Any error means that they are unreadable.</summary>
    /// <remarks>A direct read gets the block layer's own error, such as ENODATA or ETIMEDOUT, not only EIO.</remarks>
    public static bool TryReadFromDevice(IDiskFile file, long offset, Span<byte> destination, int? minBytes = null)
    {
        try
        {
            return file.ReadFromDevice(offset, destination) >= (minBytes ?? destination.Length);
        }
        catch (IOException exception) when (exception is not DiskStoppedException)
        {
            return false;
        }
    }

    private static bool TryReadWithRetries(
        IDiskFile file, long offset, Span<byte> destination, out int count, out int error)
    {
        foreach (var pause in Pauses)
        {
            if (TryReadOnce(file, offset, destination, out count, out error))
            {
                return true;
            }

            file.Pause(pause);
        }

        return TryReadOnce(file, offset, destination, out count, out error);
    }

    /// <summary>
    /// Probes the first block and blocks at growing distances from it, since the start of a file has been written.
    /// Zeros prove nothing: the OS returns them for unwritten ranges without reading the device.
    /// </summary>
    private static bool IsDeviceReading(IDiskFile file, long unreadable)
    {
        file.DropCache();
        Span<byte> block = stackalloc byte[BlockBytes];
        var isAnyOtherUnreadable = false;
        for (long offset = 0; offset < file.LengthBytes; offset = Math.Max(BlockBytes, offset * 2))
        {
            if (offset == unreadable / BlockBytes * BlockBytes)
            {
                continue;
            }

            if (!TryReadOnce(file, offset, block, out var count, out _))
            {
                isAnyOtherUnreadable = true;
            }
            else if (block[..count].ContainsAnyExcept((byte)0))
            {
                return true;
            }
        }

        return !isAnyOtherUnreadable;
    }

    private static bool TryReadOnce(IDiskFile file, long offset, Span<byte> destination, out int count, out int error)
    {
        count = 0;
        error = 0;
        try
        {
            count = file.Read(offset, destination);
            return true;
        }
        catch (IOException exception) when (SystemCalls.IsUnreadable(exception.HResult))
        {
            error = exception.HResult;
            return false;
        }
        catch (IOException exception) when (SystemCalls.IsDeviceError(exception.HResult))
        {
            throw new DeviceFailedException("pread", file.Path, exception.HResult);
        }
    }
}
