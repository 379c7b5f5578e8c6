using HarmonyDB.Storage.Files;

namespace HarmonyDB.Benchmarks.Cluster.Bare;

/// <summary>A file that is written round and round, through the same seam as the log.</summary>
internal sealed class BareLog : IDisposable
{
    private const long FileBytes = 64 << 20;

    private readonly IDiskFile _file;
    private long _position;

    public BareLog(string path)
    {
        _file = new SystemDisk().Open(path, DiskFileMode.CreateNew);
        _file.Allocate(FileBytes);
        _file.Flush();
    }

    /// <summary>One write, and one flush.</summary>
    public void Append(ReadOnlySpan<byte> bytes)
    {
        _position = _position + bytes.Length > FileBytes ? 0 : _position;
        _file.Write(_position, bytes);
        _file.Flush();
        _position += bytes.Length;
    }

    /// <inheritdoc/>
    public void Dispose() => _file.Dispose();
}
