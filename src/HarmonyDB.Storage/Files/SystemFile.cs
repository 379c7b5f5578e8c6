using System.Diagnostics;
using Microsoft.Win32.SafeHandles;

namespace HarmonyDB.Storage.Files;

/// <summary>A file of a <see cref="SystemDisk"/>.</summary>
internal sealed class SystemFile : IDiskFile
{
    private const int ZeroFillBytes = 1 << 20;

    private readonly SystemDisk _disk;
    private readonly SafeFileHandle _handle;
    private readonly DirectHandle _direct;
    private readonly bool _isWritable;

    public SystemFile(SystemDisk disk, string path, SafeFileHandle handle, bool isWritable)
    {
        _isWritable = isWritable;
        _disk = disk;
        _handle = handle;
        _direct = new DirectHandle(handle);
        Path = path;
    }

    public string Path { get; }

    public long LengthBytes => RandomAccess.GetLength(_handle);

    public int Read(long offset, Span<byte> destination)
    {
        var total = 0;
        while (total < destination.Length)
        {
            var count = RandomAccess.Read(_handle, destination[total..], offset + total);
            if (count == 0)
            {
                break;
            }

            total += count;
        }

        return total;
    }

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        _disk.ThrowIfFailed();
        try
        {
            RandomAccess.Write(_handle, source, offset);
        }
        catch (IOException exception)
        {
            ThrowWriteFailure("pwrite", exception.HResult, offset + source.Length);
        }
    }

    public void Allocate(long lengthBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(lengthBytes);
        _disk.ThrowIfFailed();
        var presentBytes = LengthBytes;
        if (lengthBytes <= presentBytes)
        {
            return;
        }

        // XFS rejects a range that is longer than the free space, even if most of it has its blocks.
        if (!SystemCalls.TryAllocate(_handle, presentBytes, lengthBytes - presentBytes, out var error))
        {
            FillWithZeros(lengthBytes);
        }
        else if (error != 0)
        {
            ThrowWriteFailure("posix_fallocate", error, lengthBytes);
        }
    }

    public void SetLength(long lengthBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(lengthBytes);
        _disk.ThrowIfFailed();
        try
        {
            RandomAccess.SetLength(_handle, lengthBytes);
        }
        catch (IOException exception) when (exception.HResult == WindowsFiles.FileIsMapped)
        {
            throw new UnauthorizedAccessException($"'{Path}' cannot be truncated while it is mapped.", exception);
        }
        catch (IOException exception)
        {
            ThrowWriteFailure("ftruncate", exception.HResult, lengthBytes);
        }
    }

    public void Flush()
    {
        _disk.ThrowIfFailed();
        var error = SystemCalls.FlushFile(_handle);
        if (error != 0)
        {
            _disk.Fail("fdatasync", Path, error);
        }
    }

    public bool MapsBeyondEnd => !OperatingSystem.IsWindows();

    public IDiskMapping Map(long lengthBytes)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(lengthBytes);
        if (OperatingSystem.IsWindows())
        {
            ArgumentOutOfRangeException.ThrowIfGreaterThan(lengthBytes, LengthBytes);
            return new WindowsMapping(_handle, lengthBytes);
        }

        return new UnixMapping(Path, _handle, lengthBytes, _isWritable);
    }

    void IDiskFile.Pause(TimeSpan duration)
    {
        Thread.Sleep(duration);
    }

    void IDiskFile.DropCache()
    {
        SystemCalls.DropCache(_handle);
    }

    void IDiskFile.ResetCache()
    {
        ((IDiskFile)this).WriteOut(0, LengthBytes);
        SystemCalls.DropCache(_handle);
    }

    int IDiskFile.ReadFromDevice(long offset, Span<byte> destination) =>
        _direct.TryRead(offset, destination) == destination.Length ? destination.Length : Read(offset, destination);

    void IDiskFile.CheckWriteBack()
    {
        if (_direct.TakeWriteBackError() is not 0 and var error)
        {
            _disk.Fail("write-back", Path, error);
        }
    }

    void IDiskFile.MarkClean()
    {
        if (_disk.Failure is null)
        {
            CleanMark.Set(_handle);
        }
    }

    bool IDiskFile.TakeCleanMark() => CleanMark.Take(_handle);

    void IDiskFile.StartWriting(long offset, long lengthBytes)
    {
        _disk.ThrowIfFailed();
        var error = SystemCalls.StartWriting(_handle, offset, lengthBytes);
        if (error != 0)
        {
            _disk.Fail("sync_file_range", Path, error);
        }
    }

    TimeSpan IDiskFile.WriteOut(long offset, long lengthBytes)
    {
        _disk.ThrowIfFailed();
        var began = Stopwatch.GetTimestamp();
        var error = SystemCalls.WriteOut(_handle, offset, lengthBytes);
        if (error != 0)
        {
            _disk.Fail("sync_file_range", Path, error);
        }

        return Stopwatch.GetElapsedTime(began);
    }

    public void Dispose()
    {
        _direct.Dispose();
        _handle.Dispose();
    }

    private void FillWithZeros(long lengthBytes)
    {
        var zeros = new byte[ZeroFillBytes];
        for (var offset = LengthBytes; offset < lengthBytes; offset += ZeroFillBytes)
        {
            Write(offset, zeros.AsSpan(0, (int)Math.Min(ZeroFillBytes, lengthBytes - offset)));
        }
    }

    private void ThrowWriteFailure(string operation, int error, long wantedBytes)
    {
        if (SystemCalls.IsDiskFull(error))
        {
            throw new DiskFullException(Path, wantedBytes);
        }

        _disk.Fail(operation, Path, error);
    }
}
