using System.Diagnostics.CodeAnalysis;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>The disk of this machine.</summary>
/// <remarks>
/// A flush or write that fails for any reason but space latches the object (see <see cref="Disk"/>): the kernel may
/// have dropped the data and marked it clean, so that a second flush would succeed without having written anything. Use
/// one object per data directory, so that one failing device does not stop another.
/// </remarks>
internal sealed class SystemDisk : Disk
{
    private DeviceFailedException? _failure;

    /// <inheritdoc/>
    public override DeviceFailedException? Failure => Volatile.Read(ref _failure);

    /// <inheritdoc/>
    public override bool ProtectsOpenFiles => OperatingSystem.IsWindows();

    /// <inheritdoc/>
    public override IDiskFile Open(string path, DiskFileMode mode)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        if (mode != DiskFileMode.ReadOnly)
        {
            ThrowIfFailed();
        }

        SafeFileHandle? handle = null;
        WhileOutOfDescriptors(path, () =>
        {
            try
            {
                handle = OpenHandle(path, mode);
                return 0;
            }
            catch (IOException exception) when (SystemCalls.IsOutOfDescriptors(exception.HResult))
            {
                return exception.HResult;
            }
            catch (IOException exception)
            {
                ThrowIfDeviceRefused("open", path, exception.HResult);
                throw;
            }
        });
        return new SystemFile(this, path, handle!, mode != DiskFileMode.ReadOnly);
    }

    /// <inheritdoc/>
    public override bool FileExists(string path)
    {
        return File.Exists(path);
    }

    /// <inheritdoc/>
    public override bool DirectoryExists(string path)
    {
        return Directory.Exists(path);
    }

    /// <inheritdoc/>
    public override void CreateDirectory(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        ThrowIfFailed();
        var full = Path.TrimEndingDirectorySeparator(Path.GetFullPath(path));
        var parent = Path.GetDirectoryName(full);
        if (parent is null)
        {
            return;
        }

        if (!Directory.Exists(full))
        {
            CreateDirectory(parent);
            try
            {
                if (OperatingSystem.IsWindows())
                {
                    Directory.CreateDirectory(full);
                }
                else
                {
                    Directory.CreateDirectory(
                        full, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
                }
            }
            catch (IOException exception)
            {
                ThrowIfDeviceRefused("mkdir", full, exception.HResult);
                throw;
            }

            FlushDirectory(parent);
        }
    }

    /// <inheritdoc/>
    public override IReadOnlyList<string> ListFiles(string directory)
    {
        try
        {
            var names = Array.ConvertAll(Directory.GetFiles(directory), path => Path.GetFileName(path));
            Array.Sort(names, StringComparer.Ordinal);
            return names;
        }
        catch (IOException exception)
        {
            ThrowIfDeviceRefused("open", directory, exception.HResult);
            throw;
        }
    }

    /// <inheritdoc/>
    public override void Delete(string path)
    {
        ThrowIfFailed();
        try
        {
            WindowsFiles.WhileBusy(() => File.Delete(path), isReplacing: false);
        }
        catch (IOException exception)
        {
            ThrowIfDeviceRefused("unlink", path, exception.HResult);
            throw;
        }
    }

    /// <inheritdoc/>
    public override void Rename(string from, string to)
    {
        ThrowIfFailed();
        try
        {
            WindowsFiles.WhileBusy(() => File.Move(from, to, overwrite: true), isReplacing: true);
        }
        catch (IOException exception)
        {
            ThrowIfDeviceRefused("rename", to, exception.HResult);
            throw;
        }
    }

    /// <inheritdoc/>
    public override void FlushDirectory(string directory)
    {
        ThrowIfFailed();
        var error = WhileOutOfDescriptors(directory, () => SystemCalls.FlushDirectory(directory));
        if (error == SystemCalls.NoSuchFile)
        {
            throw new DirectoryNotFoundException($"The directory '{directory}' does not exist.");
        }

        if (error != 0)
        {
            Fail("fsync", directory, error);
        }
    }

    /// <inheritdoc/>
    public override IDisposable Lock(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        return new HeldLock(path, OpenLocked);
    }

    private SafeFileHandle OpenLocked(string path)
    {
        SafeFileHandle handle;
        try
        {
            // Without sharing the runtime takes the same lock while opening, unless it is configured not to (N8).
            handle = File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
        }
        catch (IOException exception) when (SystemCalls.IsLocked(exception.HResult))
        {
            throw new FileLockedException(path);
        }
        catch (IOException exception)
        {
            ThrowIfDeviceRefused("open", path, exception.HResult);
            throw;
        }

        var error = SystemCalls.Lock(handle);
        if (error != 0)
        {
            handle.Dispose();
            throw SystemCalls.IsLocked(error)
                ? new FileLockedException(path)
                : new DeviceFailedException("flock", path, error);
        }

        return handle;
    }

    /// <inheritdoc/>
    public override string FileSystemOf(string directory) =>
        ReadDrive(directory, drive => drive.DriveFormat, base.FileSystemOf(directory));

    /// <inheritdoc/>
    /// <remarks>A file system that reports no size, as ramfs does, counts as unknown.</remarks>
    public override long FreeBytesOf(string directory) => ReadDrive(
        directory,
        drive => drive.AvailableFreeSpace is var free && (free > 0 || drive.TotalSize > 0) ? free : long.MaxValue,
        base.FreeBytesOf(directory));

    /// <summary>
    /// The user that owns a file or directory, if it is not the one this process runs as; null where it is, or where
    /// the OS cannot tell.
    /// </summary>
    /// <param name="path">Full path.</param>
    /// <returns>The owner's and this process's user id.</returns>
    public static (uint Owner, uint Self)? FindForeignOwner(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        return SystemCalls.TryGetOwner(path, out var owner, out var self) && owner != self ? (owner, self) : null;
    }

    private static T ReadDrive<T>(string directory, Func<DriveInfo, T> read, T unknown)
    {
        try
        {
            return read(new DriveInfo(Path.GetFullPath(directory)));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return unknown;
        }
    }

    /// <summary>Throws the failure that latched this disk, if any.</summary>
    internal void ThrowIfFailed()
    {
        if (Failure is { } failure)
        {
            throw failure;
        }
    }

    /// <summary>Latches the disk with its first failure, and throws that one.</summary>
    [DoesNotReturn]
    internal void Fail(string operation, string path, int errorNumber)
    {
        var failure = new DeviceFailedException(operation, path, errorNumber);
        throw Interlocked.CompareExchange(ref _failure, failure, null) ?? failure;
    }

    /// <summary>
    /// Distinguishes a full or failing device from an unrelated error, such as missing permissions or an existing file.
    /// </summary>
    private void ThrowIfDeviceRefused(string operation, string path, int error)
    {
        if (SystemCalls.IsDiskFull(error))
        {
            throw new DiskFullException(path, 0);
        }

        if (SystemCalls.IsDeviceError(error))
        {
            Fail(operation, path, error);
        }
    }

    private static SafeFileHandle OpenHandle(string path, DiskFileMode mode)
    {
        var options = new FileStreamOptions
        {
            Mode = mode switch
            {
                DiskFileMode.CreateNew => FileMode.CreateNew,
                DiskFileMode.OpenOrCreate => FileMode.OpenOrCreate,
                _ => FileMode.Open,
            },
            Access = mode == DiskFileMode.ReadOnly ? FileAccess.Read : FileAccess.ReadWrite,
            Share = FileShare.ReadWrite | FileShare.Delete,
            BufferSize = 0,
        };
        if (options.Mode == FileMode.Open || OperatingSystem.IsWindows())
        {
            return File.OpenHandle(path, options.Mode, options.Access, options.Share);
        }

        // Only a stream takes a mode. Setting it later would leave other users a moment in which to open the file.
        // The stream has no buffer, and does not close the handle when it is collected.
        options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite;
        return new FileStream(path, options).SafeFileHandle;
    }

    // A flood of connections is over after seconds. The disk has nothing to do with it.
    private static int WhileOutOfDescriptors(string path, Func<int> open)
    {
        var error = open();
        foreach (var pause in SectorReader.Pauses)
        {
            if (!SystemCalls.IsOutOfDescriptors(error))
            {
                return error;
            }

            Thread.Sleep(pause);
            error = open();
        }

        return SystemCalls.IsOutOfDescriptors(error) ? throw new TooManyOpenFilesException(path) : error;
    }
}
