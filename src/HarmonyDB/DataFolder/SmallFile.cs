using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>Files that are read and replaced as a whole.</summary>
internal static class SmallFile
{
    private const int MaxBytes = 1 << 20;

    /// <summary>The content as the device has it; empty if the file is missing or cannot be read.</summary>
    public static byte[] TryRead(Disk disk, string path)
    {
        try
        {
            if (!disk.FileExists(path))
            {
                return [];
            }

            using IDiskFile file = disk.Open(path, DiskFileMode.ReadOnly);
            file.DropCache();
            byte[] bytes = new byte[Math.Min(file.LengthBytes, MaxBytes)];
            return bytes[..file.Read(0, bytes)];
        }
        catch (IOException e) when (e is not DiskStoppedException)
        {
            return [];
        }
    }

    /// <summary>Replaces a file atomically and durably.</summary>
    public static void Replace(Disk disk, string path, ReadOnlySpan<byte> content)
    {
        Write(disk, path + ".new", content);
        disk.Rename(path + ".new", path);
        disk.FlushDirectory(Path.GetDirectoryName(path)!);
    }

    /// <summary>Writes and flushes a file, but not its name.</summary>
    public static void Write(Disk disk, string path, ReadOnlySpan<byte> content)
    {
        using IDiskFile file = disk.Open(path, DiskFileMode.OpenOrCreate);
        file.SetLength(0);
        file.Write(0, content);
        file.Flush();
    }
}
