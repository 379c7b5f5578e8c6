using HarmonyDB.Storage.Files;

namespace HarmonyDB.DataFolder;

/// <summary>
/// The directory that a snapshot is being restored to, locked and marked. Disposing it before <see cref="Finish"/>
/// removes all that the restore made.
/// </summary>
internal sealed class RestoreTarget : IDisposable
{
    private const string LockName = "lock";

    private static readonly string[] ContentNames =
    [
        "identity.new", "log", "store.hdb", "store.hdb.new", "store.hdb.lock", DirectorySalvage.ReportName,
        AwaitedRestore.FileName,
    ];

    private readonly Disk _disk;
    private readonly string _directory;
    private readonly List<string> _created = [];
    private readonly IDisposable? _lock;
    private bool _isMarked;

    /// <exception cref="DataFolderException">The directory holds anything but an unfinished restore.</exception>
    /// <exception cref="FileLockedException">Another restore has it.</exception>
    public RestoreTarget(Disk disk, string directory)
    {
        _disk = disk;
        _directory = directory;
        DirectoryChecks.RefuseFile(disk, directory);
        RefuseContent(isLocked: false);
        for (string? path = directory; path is not null && !Directory.Exists(path); path = Path.GetDirectoryName(path))
        {
            _created.Add(path);
        }

        try
        {
            disk.CreateDirectory(directory);
            _lock = disk.Lock(Path.Combine(directory, LockName));

            // Another restore may have finished since the first look.
            RefuseContent(isLocked: true);
            _isMarked = true;
            disk.Open(UnfinishedMarks.RestorePath(directory), DiskFileMode.OpenOrCreate).Dispose();
            disk.FlushDirectory(directory);
            DeleteContent();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Makes the directory a member's, durably.</summary>
    public void Finish(StoredIdentity identity)
    {
        // Until the identity is there, a store and a log without one keep nodes off the directory.
        _disk.Delete(UnfinishedMarks.RestorePath(_directory));
        IdentityFile.Write(_disk, _directory, identity);
        Keep();
    }

    /// <summary>Deletes the restored files, and makes the directory wait for another member's copy, durably.</summary>
    public void FinishWithoutData(AwaitedRestore awaited)
    {
        DeleteContent();
        awaited.Write(_disk, _directory);
        _disk.Delete(UnfinishedMarks.RestorePath(_directory));
        _disk.FlushDirectory(_directory);
        Keep();
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        try
        {
            // Not through the disk, which rejects everything after a failed flush. The marker is deleted last.
            if (_isMarked)
            {
                Delete(["identity"]);
                DeleteContent();
                Delete([UnfinishedMarks.RestoreName]);
            }

            _lock?.Dispose();
            Delete(_isMarked ? [LockName] : []);
            _created.FindAll(Directory.Exists).ForEach(Directory.Delete);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The caller is to see why the restore failed. The next one removes what is left.
            _lock?.Dispose();
        }
    }

    private void Keep()
    {
        _isMarked = false;
        _created.Clear();
        GitIgnoreFile.Add(_disk, _directory);
    }

    private void RefuseContent(bool isLocked)
    {
        // "rm -r data/*" leaves this file.
        List<string> allowed = [GitIgnoreFile.Name];
        if (File.Exists(UnfinishedMarks.RestorePath(_directory)))
        {
            allowed.AddRange(
                [.. ContentNames, .. MajorityMark.NamesIn(_directory), UnfinishedMarks.RestoreName, LockName]);
        }
        else if (isLocked)
        {
            allowed.Add(LockName);
        }

        if (Directory.Exists(_directory)
            && Directory.EnumerateFileSystemEntries(_directory).Any(path => !allowed.Contains(Path.GetFileName(path))))
        {
            throw new DataFolderException(
                $"'{_directory}' is not empty. Restore into a directory that does not exist yet; "
                + "what is in this one may be the only copy of something.");
        }
    }

    private void DeleteContent() => Delete([.. ContentNames, .. MajorityMark.NamesIn(_directory)]);

    private void Delete(string[] names)
    {
        foreach (string path in names.Select(name => Path.Combine(_directory, name)))
        {
            if (Directory.Exists(path))
            {
                Directory.Delete(path, recursive: true);
            }
            else
            {
                File.Delete(path);
            }
        }
    }
}
