using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Log;

/// <summary>Creates segment files, and reads them.</summary>
internal static class SegmentFile
{
    // Not a valid segment name, since numbers and indexes begin at 1. Opening the log removes it as an unfinished file.
    private const string SpareName = "0000000000000000-0000000000000000" + SegmentHeader.UnfinishedSuffix;

    /// <summary>The path of the next segment's file until it is used.</summary>
    public static string SparePath(string directory) => Path.Combine(directory, SpareName);

    /// <summary>Reads a part of a segment.</summary>
    /// <returns>The number of bytes read, less than asked only at the end of the file.</returns>
    /// <exception cref="LogDamagedException">The device cannot read a sector of it.</exception>
    public static int Read(IDiskFile file, long offset, Span<byte> destination)
    {
        return SectorReader.TryRead(file, offset, destination, out var count, out var unreadableAt)
            ? count
            : throw new LogDamagedException(file.Path, unreadableAt, "the device cannot read it");
    }

    /// <summary>
    /// Creates an empty segment. When it returns, the file with all its space, its header and its name are durable
    /// (W9).
    /// </summary>
    public static Segment Create(Disk disk, string directory, SegmentHeader header)
    {
        var path = Path.Combine(directory, header.FileName);
        return Finish(disk, directory, header, Path.ChangeExtension(path, SegmentHeader.UnfinishedSuffix), file =>
            Reallocate(file, header.LengthBytes));
    }

    /// <summary>The same, from a file that <see cref="CreateSpare"/> made with the header's length.</summary>
    public static Segment CreateFromSpare(Disk disk, string directory, SegmentHeader header)
    {
        return Finish(disk, directory, header, SparePath(directory), _ => { });
    }

    /// <summary>
    /// Makes a file with space for a segment, and nothing in it. The space is durable, the name is not.
    /// </summary>
    public static void CreateSpare(Disk disk, string directory, long lengthBytes)
    {
        var path = SparePath(directory);
        try
        {
            using var file = disk.Open(path, DiskFileMode.OpenOrCreate);
            Reallocate(file, lengthBytes);
            file.Flush();
        }
        catch (DiskFullException)
        {
            disk.Delete(path);
            throw;
        }
    }

    private static Segment Finish(
        Disk disk, string directory, SegmentHeader header, string unfinishedPath, Action<IDiskFile> prepare)
    {
        var path = Path.Combine(directory, header.FileName);
        try
        {
            uint checksum;
            using (var file = disk.Open(unfinishedPath, DiskFileMode.OpenOrCreate))
            {
                prepare(file);
                var block = new byte[SegmentHeader.Bytes];
                checksum = header.WriteTo(block);
                file.Write(0, block);
                file.Flush();
            }

            disk.Rename(unfinishedPath, path);
            disk.FlushDirectory(directory);
            return new Segment(disk.Open(path, DiskFileMode.Open), header, checksum);
        }
        catch (DiskFullException)
        {
            disk.Delete(unfinishedPath);
            throw;
        }
    }

    // One of this name may be left over from an attempt that found the disk full.
    private static void Reallocate(IDiskFile file, long lengthBytes)
    {
        file.SetLength(0);
        file.Allocate(lengthBytes);
    }
}
