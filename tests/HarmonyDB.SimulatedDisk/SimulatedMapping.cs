namespace HarmonyDB.Storage.Files;

/// <summary>
/// A mapping of a simulated file: the memory that holds the file. A write to it bypasses the disk, so a crash does not
/// undo it.
/// </summary>
internal sealed unsafe class SimulatedMapping : IDiskMapping
{
    private readonly SimulatedDisk _disk;
    private readonly SimulatedInode _inode;
    private readonly SimulatedMemory _memory;
    private int _isDisposed;

    public SimulatedMapping(SimulatedDisk disk, SimulatedInode inode, long lengthBytes)
    {
        _disk = disk;
        _inode = inode;
        _memory = inode.Memory;
        _memory.AddReference();

        // Memory beyond the maximum file length is never touched.
        LengthBytes = Math.Min(lengthBytes, _memory.LengthBytes);
    }

    public byte* Pointer
    {
        get
        {
            ObjectDisposedException.ThrowIf(_isDisposed != 0, this);
            return _memory.Pointer;
        }
    }

    public long LengthBytes { get; }

    public bool TryFetch(long offset, long lengthBytes)
    {
        lock (_disk.Gate)
        {
            return _inode.IsReadable(offset, lengthBytes);
        }
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
        {
            _disk.NoteClosed(this);
            _memory.ReleaseReference();
        }
    }
}
