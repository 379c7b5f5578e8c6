using HarmonyDB.Storage.Files;

namespace HarmonyDB.Archive;

/// <summary>An archive in a directory. It never creates the root: a missing one may be an unmounted volume.</summary>
internal sealed class DirectoryArchiveStore(string root) : IArchiveStore
{
    public Task<bool> CreateAsync(string name, ReadOnlyMemory<byte> content, CancellationToken cancellationToken) =>
        Task.Run(() => Create(name, content.Span), cancellationToken);

    public async Task<byte[]?> ReadAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return await File.ReadAllBytesAsync(PathOf(name), cancellationToken).ConfigureAwait(false);
        }
        catch (Exception e) when (e is FileNotFoundException or DirectoryNotFoundException && Directory.Exists(root))
        {
            return null;
        }
    }

    public IAsyncEnumerable<ArchiveObject> ListAsync(string prefix, CancellationToken cancellationToken) =>
        List(new DirectoryInfo(PathOf(prefix)), prefix).ToAsyncEnumerable();

    public Task DeleteAsync(string name, CancellationToken cancellationToken)
    {
        string path = PathOf(name);
        if (Directory.Exists(Path.GetDirectoryName(path)))
        {
            File.Delete(path);
        }

        return Task.CompletedTask;
    }

    private bool Create(string name, ReadOnlySpan<byte> content)
    {
        // A new one each time, since a disk rejects everything after a failed flush.
        var disk = new SystemDisk();
        string path = PathOf(name);
        string temporary = PathOf($"{ObjectNames.Scratch}{Guid.NewGuid():n}");
        disk.CreateDirectory(Path.GetDirectoryName(temporary)!);
        disk.CreateDirectory(Path.GetDirectoryName(path)!);
        try
        {
            using (IDiskFile file = disk.Open(temporary, DiskFileMode.CreateNew))
            {
                file.Write(0, content);
                file.Flush();
            }

            bool isCreated = ExclusiveNames.TryPublish(temporary, path);
            disk.FlushDirectory(Path.GetDirectoryName(path)!);
            return isCreated;
        }
        finally
        {
            File.Delete(temporary);
        }
    }

    private IEnumerable<ArchiveObject> List(DirectoryInfo directory, string prefix)
    {
        try
        {
            return directory.EnumerateFileSystemInfos().SelectMany(entry => entry switch
            {
                DirectoryInfo inner when inner.Name.All(c => char.IsAsciiLetterOrDigit(c) || c == '-') =>
                    List(inner, $"{prefix}{inner.Name}/"),
                FileInfo { Exists: true } file => [new(prefix + file.Name, file.Length, file.LastWriteTimeUtc)],
                _ => [],
            });
        }
        catch (DirectoryNotFoundException) when (Directory.Exists(root))
        {
            return [];
        }
    }

    private string PathOf(string name) => Directory.Exists(root)
        ? Path.GetFullPath(name.Length == 0 ? "." : name, root)
        : throw new DirectoryNotFoundException($"The directory '{root}' does not exist. Mount or create it.");
}
