using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The file <c>reserve</c>: allocated space that is released when the disk is full. It has two shares, so that the
/// store can apply what is committed and leave the log room for a compaction. Until both are held again the node
/// accepts no new data. The file's content means nothing, and is not flushed.
/// </summary>
/// <remarks>Thread-safe: the log and the store release it from their own threads.</remarks>
internal sealed class SpaceReserve : IDisposable
{
    /// <summary>The number of shares.</summary>
    public const int Shares = 2;

    private readonly Lock _gate = new();
    private readonly IDiskFile _file;

    // Cached, since every append checks it and must not query the file system. A partly held reserve counts as not
    // held.
    private volatile bool _isHeld;

    /// <summary>Opens the file without allocating space.</summary>
    /// <param name="disk">The disk.</param>
    /// <param name="directory">The data directory, which the caller has locked.</param>
    /// <param name="shareBytes">The size of one share: what a log segment needs.</param>
    /// <exception cref="DiskFullException">There is no space even for the file's directory entry.</exception>
    public SpaceReserve(Disk disk, string directory, long shareBytes)
    {
        _file = disk.Open(PathIn(directory), DiskFileMode.OpenOrCreate);
        ShareBytes = shareBytes;
        _isHeld = _file.LengthBytes >= Shares * shareBytes;
    }

    /// <summary>The size of one share, which is that of a new log segment.</summary>
    public long ShareBytes { get; private set; }

    /// <summary>Whether all of the space is held.</summary>
    public bool IsHeld => _isHeld;

    /// <summary>The space that is held, in bytes.</summary>
    public long HeldBytes
    {
        get
        {
            lock (_gate)
            {
                return _file.LengthBytes;
            }
        }
    }

    /// <summary>Allocates as many shares as fit.</summary>
    /// <param name="shareBytes">Their size. It becomes <see cref="ShareBytes"/> only once all of them are held.</param>
    /// <returns>False while the disk is too full.</returns>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public bool TryTake(long shareBytes)
    {
        lock (_gate)
        {
            if (_isHeld && shareBytes == ShareBytes)
            {
                return true;
            }

            long held = _file.LengthBytes;
            try
            {
                for (; held < Shares * shareBytes; held = _file.LengthBytes)
                {
                    _file.Allocate(Math.Min(held + shareBytes, Shares * shareBytes));
                }

                ShareBytes = shareBytes;
                return _isHeld = true;
            }
            catch (DiskFullException)
            {
                // Some file systems keep the blocks of a failed allocation.
                _file.SetLength(held);
                return _isHeld = false;
            }
        }
    }

    /// <summary>Releases what an earlier run has allocated beyond shares of this size.</summary>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public void Trim(long maxShareBytes)
    {
        lock (_gate)
        {
            if (_file.LengthBytes > Shares * maxShareBytes)
            {
                _file.SetLength(Shares * maxShareBytes);
            }
        }
    }

    /// <summary>Releases one share.</summary>
    /// <returns>Whether any space was released. Only then is a retry worthwhile.</returns>
    /// <exception cref="DeviceFailedException">The device failed.</exception>
    public bool GiveUp()
    {
        lock (_gate)
        {
            long held = _file.LengthBytes;
            _isHeld = false;
            _file.SetLength(Math.Max(0, held - ShareBytes));
            return held > 0;
        }
    }

    /// <summary>
    /// Releases all the space of a data directory that is not open. The caller has locked it, or is the one that failed
    /// to open it.
    /// </summary>
    /// <returns>Whether any space was released.</returns>
    public static bool GiveUp(Disk disk, string directory)
    {
        if (!disk.FileExists(PathIn(directory)))
        {
            return false;
        }

        using var reserve = new SpaceReserve(disk, directory, long.MaxValue / Shares);
        return reserve.GiveUp();
    }

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();

    private static string PathIn(string directory) => Path.Combine(directory, "reserve");
}
