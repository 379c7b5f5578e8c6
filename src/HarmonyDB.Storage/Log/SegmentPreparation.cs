using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>
/// Makes the file of the segment after the current one: allocated, flushed, without a header, under a name that the
/// opening of a log removes. So the log needs only to write the header and give it its name when the time comes.
/// <see cref="SegmentedLog.PrepareNextSegment"/> gives it out.
/// </summary>
/// <remarks>
/// <see cref="Run"/> may be called on any thread while the log is used on its own. The log waits for one that is at
/// work when it needs the segment, and before it is closed.
/// </remarks>
public sealed class SegmentPreparation
{
    private readonly Lock _gate = new();
    private readonly Disk _disk;
    private readonly string _directory;
    private bool _hasEnded;
    private bool _isReady;

    internal SegmentPreparation(Disk disk, string directory, long lengthBytes)
    {
        _disk = disk;
        _directory = directory;
        LengthBytes = lengthBytes;
    }

    /// <summary>Length that the segment will have, in bytes.</summary>
    internal long LengthBytes { get; }

    /// <summary>
    /// Makes the file; nothing if the log has gone on without it. A full disk, or a process with too many open files,
    /// is no failure: the log finds out itself when it needs the segment.
    /// </summary>
    /// <exception cref="DeviceFailedException">The device failed; the disk is latched, and with it the log.</exception>
    public void Run()
    {
        lock (_gate)
        {
            if (_hasEnded || _isReady)
            {
                return;
            }

            try
            {
                SegmentFile.CreateSpare(_disk, _directory, LengthBytes);
                _isReady = true;
            }
            catch (DiskFullException)
            {
                // What there is is for appends; the attempt was removed.
            }
            catch (TooManyOpenFilesException)
            {
                // Others may have closed some by then.
            }
        }
    }

    /// <summary>The log takes the file, or goes on without: after this nothing touches it any more.</summary>
    /// <returns>Whether it is there, whole.</returns>
    internal bool End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            return _isReady;
        }
    }
}
