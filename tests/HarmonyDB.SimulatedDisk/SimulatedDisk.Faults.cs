namespace HarmonyDB.Storage.Files;

// Fault injection: operations and reads that fail, and sectors that change.
internal sealed partial class SimulatedDisk
{
    private readonly List<InjectedFault> _faults = [];
    private (int Countdown, DiskReadFault Fault) _readFault;

    /// <summary>
    /// Whether a failed flush of sectors that the device never had also loses all later writes to them, until they are
    /// evicted from the cache. Their flushes report success. ext4 can do that with preallocated space.
    /// </summary>
    public bool LosesRewrites { get; init; }

    /// <summary>Makes a coming operation fail, once.</summary>
    /// <param name="kind">Which operations to count, or null for all of them.</param>
    /// <param name="countdown">1 for the next one of these, 2 for the one after, and so on.</param>
    /// <param name="fault">What goes wrong.</param>
    public void InjectFault(DiskOperationKind? kind, int countdown, DiskFault fault)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(countdown);
        lock (Gate)
        {
            _faults.Add(new InjectedFault(kind, fault) { Countdown = countdown });
        }
    }

    /// <summary>
    /// Makes one future read of a file fail or return wrong data. Reads through a mapping do not count.
    /// </summary>
    /// <param name="countdown">1 for the next read, 2 for the one after, and so on.</param>
    /// <param name="fault">What goes wrong.</param>
    public void InjectReadFault(int countdown, DiskReadFault fault)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(countdown);
        lock (Gate)
        {
            _readFault = (countdown, fault);
        }
    }

    /// <summary>Forgets a read fault that has not come due.</summary>
    public void ClearReadFault()
    {
        lock (Gate)
        {
            _readFault = default;
        }
    }

    /// <summary>Forgets faults that have not come due.</summary>
    public void ClearFaults()
    {
        lock (Gate)
        {
            _faults.Clear();
            _readFault = default;
        }
    }

    /// <summary>Flips bits of a byte, in the cache and on the device alike.</summary>
    public void FlipBits(string path, long offset, byte mask)
    {
        lock (Gate)
        {
            Find(path).FlipBits(offset, mask);
        }
    }

    /// <summary>
    /// Changes a 512-byte sector on the device, as decay or a misdirected write does. Earlier reads are still cached,
    /// so the change shows only after the next power cut or <see cref="DropCaches"/>, unless the sector is written and
    /// flushed again before that.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="sector">Which sector, from 0.</param>
    /// <param name="content">The new content: 512 bytes.</param>
    /// <returns>False when the sector waits for a flush, which would undo the change; nothing was done.</returns>
    public bool TryChangeOnDevice(string path, long sector, ReadOnlySpan<byte> content)
    {
        ArgumentOutOfRangeException.ThrowIfNotEqual(content.Length, SimulatedInode.SectorBytes, nameof(content));
        lock (Gate)
        {
            return Find(path).TryChangeOnDevice(sector, content);
        }
    }

    /// <summary>
    /// Makes a 512-byte sector unreadable: every read of it fails until it is written again. Reads through a mapping
    /// are not affected, though on a real disk they would end the process.
    /// </summary>
    /// <param name="path">The file.</param>
    /// <param name="sector">Which sector, from 0.</param>
    public void MakeUnreadable(string path, long sector)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(sector);
        lock (Gate)
        {
            Find(path).Unreadable.Add(sector);
        }
    }

    /// <summary>Drops the cache of flushed sectors, so later reads return what the device has.</summary>
    public void DropCaches()
    {
        lock (Gate)
        {
            _names.DropCaches();
        }
    }

    /// <summary>Fails the OS's own write-back of all that a file has not flushed.</summary>
    internal void FailWriteBack(string path)
    {
        lock (Gate)
        {
            Find(path).DropUnflushed(LosesRewrites);
            Find(path).HasWriteBackError = true;
        }
    }

    /// <summary>Counts a read and says which fault comes due with it.</summary>
    internal DiskReadFault? BeginRead()
    {
        if (_readFault.Countdown == 0 || --_readFault.Countdown > 0)
        {
            return null;
        }

        return _readFault.Fault;
    }
}
