using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>
/// Prepares the next segment's file: allocated and flushed, without a header, under a name that opening a log removes.
/// The log then only has to write the header and rename it. <see cref="SegmentedLog.PrepareNextSegment"/> creates it.
/// </summary>
/// <remarks>
/// <see cref="Run"/> may be called on any thread while the log is used on its own. The log waits for a running
/// preparation when it needs the segment, and before it is closed.
/// </remarks>
internal sealed class SegmentPreparation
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
    /// Creates the file, unless the log has continued without it. A full disk or too many open files is not a failure
    /// here: the log finds out itself when it needs the segment.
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
                // The remaining space is for appends. The partial file was removed.
            }
            catch (TooManyOpenFilesException)
            {
                // Descriptors may be free again when the log needs the segment.
            }
        }
    }

    /// <summary>
    /// Ends the preparation. The log takes the file or continues without it, and nothing else touches it afterwards.
    /// </summary>
    /// <returns>Whether the file is complete.</returns>
    internal bool End()
    {
        lock (_gate)
        {
            _hasEnded = true;
            return _isReady;
        }
    }
}
