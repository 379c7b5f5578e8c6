using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>
/// The segment files that a reset of the log made obsolete. They count as obsolete only while the reset's segment
/// exists; without it they would be mistaken for the start of the log. So files that could not be deleted at once are
/// remembered, and deleted before that segment.
/// </summary>
internal sealed class VoidSegments
{
    private readonly Disk _disk;
    private readonly string _directory;
    private readonly List<string> _left = [];

    public VoidSegments(Disk disk, string directory)
    {
        _disk = disk;
        _directory = directory;
    }

    /// <summary>Closes and deletes segments, as far as free space allows. Not durable yet.</summary>
    public void Take(IEnumerable<Segment> segments)
    {
        foreach (var segment in segments)
        {
            segment.Dispose();
            _left.Add(segment.File.Path);
        }

        _left.RemoveAll(TryDelete);
    }

    /// <summary>Deletes what is left of them, durably.</summary>
    /// <exception cref="DiskFullException">The file system needs space to delete and has none.</exception>
    public void Delete()
    {
        if (_left.Count > 0)
        {
            _left.ForEach(_disk.Delete);
            _disk.FlushDirectory(_directory);
            _left.Clear();
        }
    }

    /// <summary>
    /// Deletes an obsolete file; false when the file system needs space even for that and has none. The next opening of
    /// the log removes it.
    /// </summary>
    public bool TryDelete(string path)
    {
        try
        {
            _disk.Delete(path);
            return true;
        }
        catch (DiskFullException)
        {
            return false;
        }
    }
}
