using HarmonyDB.Storage.Files;

namespace HarmonyDB.Storage.Tests.Tree;

/// <summary>
/// A disk on which mapping a file fails on demand, as it does when address space or memory run out, or reading gives
/// nothing or fails.
/// </summary>
internal sealed class MapFaultDisk(Disk inner) : Disk
{
    internal bool FailsToMap { get; set; }

    /// <summary>Runs before a file is mapped.</summary>
    internal Action BeforeMapping { get; set; } = static () => { };

    /// <summary>Whether reads return zero bytes before the end of the file (B30).</summary>
    internal bool ReadsNothing { get; set; }

    /// <summary>
    /// How long the device fails reads; the time passes while a caller waits. The first block of each file stays cached
    /// until the cache is dropped.
    /// </summary>
    internal TimeSpan Outage { get; set; }

    /// <summary>The file ranges for which the OS was asked to start writeback.</summary>
    internal List<(long Offset, long LengthBytes)> Started { get; } = [];

    /// <summary>How long the device takes to write back each file range.</summary>
    internal TimeSpan WritesOutIn { get; set; }

    /// <summary>Whether writeback fails.</summary>
    internal bool FailsToWriteOut { get; set; }

    /// <summary>What its mappings report about the page cache.</summary>
    internal bool HasRecentCacheMisses { get; set; }

    /// <summary>The reads through its mappings, in order: requests ahead of use, and first uses.</summary>
    internal List<(bool IsRequest, long Offset, long LengthBytes)>? Reads { get; set; }

    public override DeviceFailedException? Failure => inner.Failure;

    public override IDiskFile Open(string path, DiskFileMode mode) => new MapFaultFile(this, inner.Open(path, mode));

    public override bool FileExists(string path) => inner.FileExists(path);

    public override bool DirectoryExists(string path) => inner.DirectoryExists(path);

    public override void CreateDirectory(string path) => inner.CreateDirectory(path);

    public override IReadOnlyList<string> ListFiles(string directory) => inner.ListFiles(directory);

    public override void Delete(string path) => inner.Delete(path);

    public override void Rename(string from, string to) => inner.Rename(from, to);

    public override void FlushDirectory(string directory) => inner.FlushDirectory(directory);

    public override IDisposable Lock(string path) => inner.Lock(path);

    private sealed class MapFaultFile(MapFaultDisk disk, IDiskFile inner) : IDiskFile
    {
        private bool _isCached = true;

        public string Path => inner.Path;

        /// <summary>As on Windows, so that every growth maps again.</summary>
        public bool MapsBeyondEnd => false;

        public long LengthBytes => inner.LengthBytes;

        public int Read(long offset, Span<byte> destination)
        {
            bool isInCache = _isCached && offset + destination.Length <= 4096;
            return disk.Outage > TimeSpan.Zero
                && !isInCache ? throw new IOException("Input/output error.", SimulatedDisk.InputOutputError)
                : disk.ReadsNothing ? 0 : inner.Read(offset, destination);
        }

        void IDiskFile.Pause(TimeSpan duration) => disk.Outage -= duration;

        void IDiskFile.DropCache() => _isCached = false;

        void IDiskFile.StartWriting(long offset, long lengthBytes) => disk.Started.Add((offset, lengthBytes));

        TimeSpan IDiskFile.WriteOut(long offset, long lengthBytes) => disk.FailsToWriteOut
            ? throw new IOException("Input/output error.", SimulatedDisk.InputOutputError)
            : disk.WritesOutIn;

        public void Write(long offset, ReadOnlySpan<byte> source) => inner.Write(offset, source);

        public void Allocate(long lengthBytes) => inner.Allocate(lengthBytes);

        public void SetLength(long lengthBytes) => inner.SetLength(lengthBytes);

        public void Flush() => inner.Flush();

        public IDiskMapping Map(long lengthBytes)
        {
            disk.BeforeMapping();
            return disk.FailsToMap
                ? throw new IOException("Cannot allocate memory.")
                : new MapFaultMapping(disk, inner.Map(lengthBytes));
        }

        public void Dispose() => inner.Dispose();
    }

    private sealed unsafe class MapFaultMapping(MapFaultDisk disk, IDiskMapping inner) : IDiskMapping
    {
        public byte* Pointer => inner.Pointer;

        public long LengthBytes => inner.LengthBytes;

        public bool HasRecentCacheMisses => disk.HasRecentCacheMisses;

        public void Request(long offset, long lengthBytes) => disk.Reads?.Add((true, offset, lengthBytes));

        public bool TryFetch(long offset, long lengthBytes)
        {
            disk.Reads?.Add((false, offset, lengthBytes));
            return disk.Outage <= TimeSpan.Zero && inner.TryFetch(offset, lengthBytes);
        }

        public void Dispose() => inner.Dispose();
    }
}
