using System.Collections.Concurrent;
using System.Runtime.InteropServices;

namespace HarmonyDB.Storage.Files;

/// <summary>A few small files in memory, for a store that needs no durability. Every directory exists.</summary>
/// <param name="maxFileBytes">The length that a file can reach. Each takes that much memory at once.</param>
internal sealed class MemoryDisk(int maxFileBytes) : Disk
{
    private const int PageBytes = 4096;

    private readonly ConcurrentDictionary<string, MemoryFile> _files = [];

    public override DeviceFailedException? Failure => null;

    public override IDiskFile Open(string path, DiskFileMode mode) => mode switch
    {
        DiskFileMode.CreateNew when FileExists(path) => throw new IOException($"'{path}' exists."),
        DiskFileMode.CreateNew or DiskFileMode.OpenOrCreate => _files.GetOrAdd(path, _ => new(path, maxFileBytes)),
        _ => _files.GetValueOrDefault(path) ?? throw new FileNotFoundException(null, path),
    };

    public override bool FileExists(string path) => _files.ContainsKey(path);

    public override bool DirectoryExists(string path) => true;

    public override void CreateDirectory(string path)
    {
    }

    public override IReadOnlyList<string> ListFiles(string directory) =>
    [
        .. _files.Keys.Where(path => Path.GetDirectoryName(path) == directory).Select(path => Path.GetFileName(path))
            .Order(StringComparer.Ordinal),
    ];

    public override void Delete(string path) => _files.TryRemove(path, out _);

    public override void Rename(string from, string to)
    {
        _files[to] = _files.TryRemove(from, out MemoryFile? file) ? file : throw new FileNotFoundException(null, from);
        file.Path = to;
    }

    public override void FlushDirectory(string directory)
    {
    }

    /// <summary>Excludes nobody, since only this disk's owner can reach its files.</summary>
    public override IDisposable Lock(string path) => Stream.Null;

    // It is its own mapping, and its pinned array lives as long as either is referenced.
    private sealed unsafe class MemoryFile(string path, int capacity) : IDiskFile, IDiskMapping
    {
        private readonly byte[] _bytes = GC.AllocateArray<byte>(capacity + PageBytes, pinned: true);
        private long _length;

        public string Path { get; set; } = path;

        public long LengthBytes => Volatile.Read(ref _length);

        public bool MapsBeyondEnd => true;

        public byte* Pointer => (byte*)((Marshal.UnsafeAddrOfPinnedArrayElement(_bytes, 0) + PageBytes) & -PageBytes);

        long IDiskMapping.LengthBytes => capacity;

        private Span<byte> Content => new(Pointer, (int)LengthBytes);

        public int Read(long offset, Span<byte> destination)
        {
            Span<byte> rest = Content[(int)Math.Min(offset, LengthBytes)..];
            int count = Math.Min(rest.Length, destination.Length);
            rest[..count].CopyTo(destination);
            return count;
        }

        public void Write(long offset, ReadOnlySpan<byte> source)
        {
            Allocate(offset + source.Length);
            source.CopyTo(Content[(int)offset..]);
        }

        public void Allocate(long lengthBytes) => SetLength(Math.Max(lengthBytes, LengthBytes));

        public void SetLength(long lengthBytes)
        {
            if (lengthBytes > capacity)
            {
                throw new DiskFullException(Path, lengthBytes - LengthBytes);
            }

            Content[(int)Math.Min(lengthBytes, LengthBytes)..].Clear();
            Volatile.Write(ref _length, lengthBytes);
        }

        public void Flush()
        {
        }

        public IDiskMapping Map(long lengthBytes) => this;

        public bool TryFetch(long offset, long lengthBytes) => offset + lengthBytes <= LengthBytes;

        public void Dispose()
        {
        }
    }
}
