using System.IO.MemoryMappedFiles;
using HarmonyDB.Storage.Files;
using Xunit;

namespace HarmonyDB.Storage.Tests.Files;

public sealed class SystemDiskTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("harmonydb-").FullName;
    private readonly SystemDisk _disk = new();

    public void Dispose()
    {
        Directory.Delete(_directory, recursive: true);
    }

    // ENOTSUP from an SMB share, and EIO.
    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(45, 0, true)]
    [InlineData(5, 5, false)]
    public void FlushOnApple_FallsBackOnlyIfAFullFlushIsUnsupported(int fullFlushError, int expected, bool fallsBack)
    {
        int flushes = 0;

        int error = SystemCalls.FlushOnApple(() => fullFlushError, () => 0 * ++flushes);

        Assert.Equal((expected, fallsBack), (error, flushes == 1));
    }

    [Fact]
    public void File_WrittenFlushedAndReopened_HasTheBytes()
    {
        var path = Path.Combine(_directory, "file");
        using (var file = _disk.Open(path, DiskFileMode.CreateNew))
        {
            file.Allocate(10_000);
            file.Write(5_000, "hello"u8);
            file.Flush();
        }

        _disk.FlushDirectory(_directory);
        using var again = _disk.Open(path, DiskFileMode.ReadOnly);
        var bytes = new byte[10_001];
        Assert.Equal(10_000, again.LengthBytes);
        Assert.Equal(10_000, again.Read(0, bytes));
        Assert.Equal("hello"u8, bytes.AsSpan(5_000, 5));
        Assert.Equal(0, bytes[4_999]);
    }

    [Fact]
    public void N5_Allocate_TakesBlocksSoThatALaterWriteNeedsNone()
    {
        const int LengthBytes = 1 << 20;
        var path = Path.Combine(_directory, "file");
        using var file = _disk.Open(path, DiskFileMode.CreateNew);
        file.Allocate(LengthBytes);
        Assert.Equal(LengthBytes, file.LengthBytes);
        if (OperatingSystem.IsLinux())
        {
            Assert.InRange(AllocatedBytes(path), LengthBytes, long.MaxValue);
        }
    }

    // XFS needs free space for the whole requested range. A hole before the new region shows that the request covers no
    // more than that region.
    [Fact]
    public void Allocate_OfALongerFile_AsksForNoMoreThanIsNew()
    {
        const int HoleBytes = 8 << 20;
        const int NewBytes = 1 << 20;
        var path = Path.Combine(_directory, "file");
        using var file = _disk.Open(path, DiskFileMode.CreateNew);
        file.SetLength(HoleBytes);
        file.Allocate(HoleBytes);
        file.Allocate(HoleBytes + NewBytes);
        Assert.Equal(HoleBytes + NewBytes, file.LengthBytes);
        if (OperatingSystem.IsLinux())
        {
            Assert.InRange(AllocatedBytes(path), NewBytes, HoleBytes - 1);
        }
    }

    [Fact]
    public unsafe void Map_LaterWritesThroughTheFile_AreSeen()
    {
        using var file = _disk.Open(Path.Combine(_directory, "file"), DiskFileMode.OpenOrCreate);
        file.Allocate(8_192);
        using var mapping = file.Map(8_192);
        file.Write(4_095, "xy"u8);
        Assert.Equal("xy"u8, new ReadOnlySpan<byte>(mapping.Pointer + 4_095, 2));
        Assert.Equal(8_192, mapping.LengthBytes);
    }

    [Fact]
    public unsafe void Map_BeyondTheEnd_ShowsWhatTheFileGrowsBy()
    {
        using var file = _disk.Open(Path.Combine(_directory, "file"), DiskFileMode.OpenOrCreate);
        file.Allocate(4_096);
        Assert.Throws<ArgumentOutOfRangeException>(() => file.Map(0));
        if (file.MapsBeyondEnd)
        {
            using var mapping = file.Map(1 << 20);
            file.Allocate(8_192);
            file.Write(5_000, "d"u8);
            Assert.Equal((byte)'d', mapping.Pointer[5_000]);
        }
    }

    [SkippableTheory]
    [InlineData(DiskFileMode.OpenOrCreate)]
    [InlineData(DiskFileMode.ReadOnly)]
    internal void B24_MappingLongerThanItsFile_IsSeenBeforeItIsTouched(DiskFileMode mode)
    {
        Skip.If(OperatingSystem.IsWindows(), "Windows maps nothing beyond the end of a file.");
        var path = Path.Combine(_directory, "file");
        var half = 8L * Environment.SystemPageSize;
        File.WriteAllBytes(path, new byte[half]);
        using var file = _disk.Open(path, mode);
        using var mapping = file.Map(2 * half);
        Assert.True(mapping.TryFetch(0, half));

        // Linux reports this since 5.14; older kernels and other systems kill the process when the page is touched.
        var canTell = OperatingSystem.IsLinux() && Environment.OSVersion.Version >= new Version(5, 14);
        Assert.Equal(canTell, !mapping.TryFetch(half, 1));
        Assert.Equal(canTell, !mapping.TryFetch(0, 2 * half));
    }

    [Fact]
    public unsafe void N6_MapAfterDispose_GivesNoPointer()
    {
        using var file = _disk.Open(Path.Combine(_directory, "file"), DiskFileMode.OpenOrCreate);
        file.SetLength(4_096);
        var mapping = file.Map(4_096);
        mapping.Dispose();
        mapping.Dispose();
        Assert.Throws<ObjectDisposedException>(() => (nint)mapping.Pointer);
    }

    [Fact]
    public void Open_ByMode_RefusesWhatIsMissingOrThere()
    {
        var path = Path.Combine(_directory, "file");
        Assert.Throws<FileNotFoundException>(() => _disk.Open(path, DiskFileMode.Open));
        _disk.Open(path, DiskFileMode.CreateNew).Dispose();
        Assert.ThrowsAny<IOException>(() => _disk.Open(path, DiskFileMode.CreateNew));
    }

    [Fact]
    public void N4_Directories_AreCreatedFlushedAndListed()
    {
        var directory = Path.Combine(_directory, "a", "b");
        _disk.CreateDirectory(directory);
        _disk.Open(Path.Combine(directory, "2"), DiskFileMode.CreateNew).Dispose();
        _disk.Open(Path.Combine(directory, "1"), DiskFileMode.CreateNew).Dispose();
        _disk.Rename(Path.Combine(directory, "2"), Path.Combine(directory, "3"));
        _disk.Delete(Path.Combine(directory, "missing"));
        _disk.FlushDirectory(directory);
        Assert.Equal(["1", "3"], _disk.ListFiles(directory));
        Assert.Throws<DirectoryNotFoundException>(() => _disk.FlushDirectory(Path.Combine(_directory, "none")));
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute,
                File.GetUnixFileMode(directory));
            _disk.Open(Path.Combine(directory, "4"), DiskFileMode.OpenOrCreate).Dispose();
            foreach (string file in Directory.GetFiles(directory))
            {
                Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
            }
        }
    }

    [Fact]
    public void CreatedFile_StaysOpen_AcrossAGarbageCollection()
    {
        using IDiskFile file = _disk.Open(Path.Combine(_directory, "new"), DiskFileMode.CreateNew);
        GC.Collect();
        GC.WaitForPendingFinalizers();

        file.Write(0, [1]);

        Assert.Equal(1, file.LengthBytes);
    }

    [Fact]
    public void N8_Lock_HeldInThisProcess_IsRefusedToASecondHolder()
    {
        var path = Path.Combine(_directory, "lock");
        using (_disk.Lock(path))
        {
            Assert.Throws<FileLockedException>(() => new SystemDisk().Lock(path));
        }

        _disk.Lock(path).Dispose();
    }

    [SkippableFact]
    public void N1_N9_Flush_WhenTheSystemCallFails_ThrowsItsErrorNumberAndLatches()
    {
        // Flushing this device fails with EINVAL, which .NET itself ignores.
        if (!File.Exists("/dev/full"))
        {
            throw new SkipException("Needs /dev/full.");
        }

        using var other = _disk.Open(Path.Combine(_directory, "file"), DiskFileMode.CreateNew);
        using var file = _disk.Open("/dev/full", DiskFileMode.Open);
        var failure = Assert.Throws<DeviceFailedException>(() => file.Flush());
        Assert.Equal(22, failure.ErrorNumber);
        Assert.Same(failure, _disk.Failure);
        Assert.Same(failure, Assert.Throws<DeviceFailedException>(() => other.Write(0, "x"u8)));
        Assert.Same(failure, Assert.Throws<DeviceFailedException>(() => other.Flush()));
        Assert.Same(failure, Assert.Throws<DeviceFailedException>(() => _disk.FlushDirectory(_directory)));
        Assert.Equal(0, other.Read(0, new byte[1]));
    }

    [Fact]
    public void StartWriting_OfWhatHasNoCacheToWrite_IsNoFailure()
    {
        using var file = _disk.Open(Path.Combine(_directory, "file"), DiskFileMode.CreateNew);
        file.Write(0, new byte[10_000]);
        file.StartWriting(0, 10_000);
        file.WriteOut(0, 10_000);
        if (File.Exists("/dev/full"))
        {
            using var device = _disk.Open("/dev/full", DiskFileMode.Open);
            device.StartWriting(0, 1);
            device.WriteOut(0, 1);
        }

        file.Flush();
        Assert.Null(_disk.Failure);
    }

    // The wait consumes the error, so the next flush would find nothing left to do. The codes are from Linux's
    // errno(3).
    [Theory]
    [InlineData(5, "EIO")]
    [InlineData(12, "ENOMEM")]
    [InlineData(28, "ENOSPC")]
    [InlineData(61, "ENODATA: bad medium")]
    [InlineData(67, "ENOLINK: the path to the device is gone")]
    [InlineData(84, "EILSEQ: bad checksum on the way")]
    [InlineData(110, "ETIMEDOUT")]
    [InlineData(121, "EREMOTEIO")]
    public void WriteOut_N1_ErrorOfTheDevice_IsNoRefusal(int error, string name) =>
        Assert.False(SystemCalls.IsRefusalToWriteOut(error), name);

    [SkippableFact]
    public void Write_WhenNoSpaceIsLeft_ThrowsDiskFullAndDoesNotLatch()
    {
        if (!File.Exists("/dev/full"))
        {
            throw new SkipException("Needs /dev/full.");
        }

        using var file = _disk.Open("/dev/full", DiskFileMode.Open);
        Assert.Throws<DiskFullException>(() => file.Write(0, new byte[4_096]));
        Assert.Null(_disk.Failure);
    }

    [SkippableFact]
    public unsafe void N10_Write_WhenTheDeviceFails_ThrowsItsErrorNumberAndLatches()
    {
        // Nothing is mapped at address zero, so reading this Linux file there fails with EIO.
        Skip.IfNot(OperatingSystem.IsLinux() && File.Exists("/proc/self/mem"), "Needs Linux's /proc/self/mem.");

        using var other = _disk.Open(Path.Combine(_directory, "file"), DiskFileMode.CreateNew);
        using var memory = _disk.Open("/proc/self/mem", DiskFileMode.Open);
        var failure = Assert.Throws<DeviceFailedException>(() => memory.Write(0, "x"u8));
        Assert.Equal(("pwrite", 5), (failure.Operation, failure.ErrorNumber));
        Assert.Same(failure, _disk.Failure);
        Assert.Same(failure, Assert.Throws<DeviceFailedException>(other.Flush));
    }

    [SkippableFact]
    public unsafe void N11_Write_OfWhichTheSystemTakesOnlyAPart_IsNotTakenForDone()
    {
        // From a mapping that is longer than its file, the kernel writes the first page and reports a short write; it
        // then rejects the second page.
        const int PageBytes = 4_096;
        Skip.IfNot(OperatingSystem.IsLinux() && File.Exists("/proc/self/mem"), "Needs Linux's /proc/self/mem.");

        using var mapped = new FileStream(Path.Combine(_directory, "mapped"), FileMode.CreateNew);
        mapped.SetLength(2 * PageBytes);
        using var mapping = MemoryMappedFile.CreateFromFile(
            mapped, mapName: null, 0, MemoryMappedFileAccess.CopyOnWrite, HandleInheritability.None, leaveOpen: true);
        using var view = mapping.CreateViewAccessor(0, 2 * PageBytes, MemoryMappedFileAccess.CopyOnWrite);
        mapped.SetLength(PageBytes);
        using var memory = _disk.Open("/proc/self/mem", DiskFileMode.Open);
        var bytes = new byte[2 * PageBytes];
        Array.Fill(bytes, (byte)7);
        var address = view.SafeMemoryMappedViewHandle.DangerousGetHandle();
        memory.Write(address, bytes.AsSpan(0, PageBytes));
        Assert.Null(_disk.Failure);
        Array.Fill(bytes, (byte)8);
        Assert.Throws<DeviceFailedException>(() => memory.Write(address, bytes));
        Assert.Equal(8, ((byte*)address)[PageBytes - 1]);
    }

    [SkippableFact]
    public void N11_SetLength_WhenTheSystemRefuses_Throws()
    {
        if (!OperatingSystem.IsLinux())
        {
            throw new SkipException("Needs Linux's error numbers.");
        }

        using var file = _disk.Open(Path.Combine(_directory, "file"), DiskFileMode.CreateNew);
        Assert.ThrowsAny<Exception>(() => file.SetLength(long.MaxValue));
        Assert.Equal(0, file.LengthBytes);
    }

    private static long AllocatedBytes(string path)
    {
        using var stat = System.Diagnostics.Process.Start(
            new System.Diagnostics.ProcessStartInfo("stat", ["-c", "%b", path]) { RedirectStandardOutput = true })!;
        var blocks = stat.StandardOutput.ReadToEnd();
        stat.WaitForExit();
        return long.Parse(blocks, System.Globalization.CultureInfo.InvariantCulture) * 512;
    }
}
