namespace HarmonyDB.Storage.Files;

/// <summary>
/// Writes a large background file and flushes it every few MiB. Otherwise the kernel would write it all at once, and a
/// log on the same device could wait for seconds, which a cluster takes for a failed leader.
/// </summary>
/// <remarks>For one thread at a time.</remarks>
internal sealed class SteadyWriter
{
    /// <summary>The flush interval in bytes. A device writes this much in tens of milliseconds.</summary>
    public const int StepBytes = 4 << 20;

    // A larger file is dropped from the page cache as it is written, so that it does not displace data in use.
    private const long MaxCachedBytes = 1L << 30;

    private readonly IDiskFile _file;
    private readonly int _stepBytes;
    private long _unflushedBytes;

    /// <summary>Creates a writer for a file, which the caller still owns.</summary>
    public SteadyWriter(IDiskFile file)
        : this(file, StepBytes)
    {
    }

    internal SteadyWriter(IDiskFile file, int stepBytes)
    {
        ArgumentNullException.ThrowIfNull(file);
        _file = file;
        _stepBytes = stepBytes;
    }

    /// <summary>
    /// Writes all of <paramref name="source"/>. Durable after the owner's next <see cref="IDiskFile.Flush"/>, as usual.
    /// </summary>
    /// <exception cref="DiskFullException">No space is left.</exception>
    /// <exception cref="DeviceFailedException">The disk is latched, or the write or a flush failed.</exception>
    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        _file.Write(offset, source);
        _unflushedBytes += source.Length;
        if (_unflushedBytes >= _stepBytes)
        {
            _file.Flush();
            _unflushedBytes = 0;
            if (offset > MaxCachedBytes)
            {
                _file.DropCache();
            }
        }
    }
}
