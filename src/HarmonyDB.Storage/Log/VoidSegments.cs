using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>
/// The files that a reset of the log made void. They are so only as long as the segment is there that says it: without
/// that one they would be taken for the beginning of the log. So what could not be deleted at once is remembered, and
/// goes before that segment does.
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

    /// <summary>Closes and deletes segments, as far as there is space to. Not durable yet.</summary>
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
    /// Deletes a file that means nothing; false when the file system needs space even for that and has none. The next
    /// opening of the log removes it.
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
