using HarmonyDB.Storage.Files;
using HarmonyDB.Storage.Log;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Simulation;

/// <summary>
/// The disk of a node, what was done to it, and what may therefore come of it. A node whose disk was damaged counts as
/// lost (<see cref="Quorums"/>) until the damage was found, or is known to be harmless: that is the atlas of faults
/// which leaves the cluster one good copy of everything.
/// </summary>
/// <remarks>
/// Damage of the log strikes only where a durable record further on says that all before it had been flushed: anything
/// after that is indistinguishable from a torn tail. One sector, or one and the place its content went to, at a time: a
/// second one could hit the record that reveals the first.
/// </remarks>
internal sealed class NodeDisk : IDisposable
{
    private const int SectorBytes = 512;

    private readonly Func<SimulatedDisk> _create;
    private bool _logIsDamaged;
    private bool _storeIsDamaged;
    private bool _storeIsExposed;
    private bool _storeWasChecked;
    private bool _readsMayFail;

    /// <summary>Creates an empty one.</summary>
    /// <param name="create">Makes a disk.</param>
    public NodeDisk(Func<SimulatedDisk> create)
    {
        _create = create;
        Device = create();
    }

    /// <summary>The disk itself.</summary>
    public SimulatedDisk Device { get; private set; }

    /// <summary>Whether the node may find that it lost its data.</summary>
    public bool IsDamaged => _logIsDamaged || _storeIsDamaged || _readsMayFail;

    /// <summary>Whether the log may have lost a vote or an entry, which alone may cost a member its id.</summary>
    public bool IsLogDamaged => _logIsDamaged;

    /// <summary>Whether anything was ever damaged, which a reader of an old state may still meet.</summary>
    public bool WasDamaged { get; set; }

    /// <summary>Whether applied entries were damaged, which must cost the member nothing.</summary>
    public bool HasRottenEntries { get; set; }

    /// <summary>The directory is gone with all that was wrong with it.</summary>
    /// <param name="device">Its successor; null for an empty disk.</param>
    public void Replace(SimulatedDisk? device = null)
    {
        Device.Dispose();
        Device = device ?? _create();
        Quarantined();
    }

    /// <summary>The process ends, or the power with it.</summary>
    public void Crash(CrashKind kind)
    {
        if (IsDamaged)
        {
            // The next process reads what the device holds.
            Device.DropCaches();
        }

        Device.Crash(kind);
        _readsMayFail = false;
        _storeIsExposed = _storeIsDamaged;
    }

    /// <summary>The OS evicts its cache under a running node, and the marks of verified pages expire.</summary>
    public void Evict(Store store)
    {
        Device.DropCaches();
        using ReadTransaction read = store.BeginRead();
        read.ExpireVerified();
    }

    /// <summary>Leaves so much space on it.</summary>
    public void Fill(long freeBytes) => Device.CapacityBytes = Device.UsedBytes + freeBytes;

    /// <summary>Gives all its space back.</summary>
    public void Empty() => Device.CapacityBytes = long.MaxValue;

    /// <summary>One of the next reads of a file fails, or gives the wrong sectors.</summary>
    public void FailRead(int countdown, DiskReadFault fault)
    {
        Device.InjectReadFault(countdown, fault);
        _readsMayFail = true;
    }

    /// <summary>Reads are as they should be again.</summary>
    public void MendReads()
    {
        Device.ClearReadFault();
        _readsMayFail = false;
    }

    /// <summary>Damages a sector of the log where that will be found.</summary>
    /// <returns>False when there is none.</returns>
    public bool TryDamageLog(SegmentedLog log, FaultKind kind, SimulatedRandom random)
    {
        (string Path, long Bytes)[] ranges = [.. log.ListVouchedRanges().Where(r => r.Bytes >= 2 * SectorBytes)];
        if (ranges.Length == 0)
        {
            return false;
        }

        // Damage among committed entries is skipped, so half of it is aimed at the newest ones.
        bool isAtEnd = random.Chance(500);
        (string path, long bytes) = isAtEnd ? ranges[^1] : random.Pick(ranges);
        long sectors = bytes / SectorBytes;
        return _logIsDamaged = TryDamage(path, sectors, kind, random, isAtEnd ? sectors - 1 : null);
    }

    /// <summary>A segment of a stopped node loses its last sector, which no start can skip.</summary>
    public void ShortenSegment(string path)
    {
        if (Device.FileExists(path))
        {
            using IDiskFile file = Device.Open(path, DiskFileMode.Open);
            file.SetLength(file.LengthBytes - SectorBytes);
            file.Flush();
        }
    }

    /// <summary>Damages a sector of the store.</summary>
    /// <returns>False when it could not.</returns>
    public bool TryDamageStore(string path, FaultKind kind, SimulatedRandom random)
    {
        using IDiskFile file = Device.Open(path, DiskFileMode.ReadOnly);
        long sectors = file.LengthBytes / SectorBytes;
        _storeIsExposed = false;
        _storeWasChecked = false;
        return _storeIsDamaged = sectors > 1 && TryDamage(path, sectors, kind, random);
    }

    /// <summary>Damages the end of the log, where it is indistinguishable from a torn tail: for the canary.</summary>
    public void DamageTail(string logDirectory)
    {
        if (Device.DirectoryExists(logDirectory) && Device.ListFiles(logDirectory) is [.., string name])
        {
            string path = Path.Combine(logDirectory, name);
            using IDiskFile file = Device.Open(path, DiskFileMode.ReadOnly);
            byte[] content = new byte[file.LengthBytes];
            file.Read(0, content);
            Device.FlipBits(path, content.AsSpan().LastIndexOfAnyExcept((byte)0), 0xFF);
        }
    }

    /// <summary>The whole log was read, and is sound.</summary>
    public void LogIsSound() => _logIsDamaged = false;

    /// <summary>
    /// The node knows that its store is damaged, or behind its log.</summary>
    public void StoreIsDamaged()
    {
        (_storeIsDamaged, _storeWasChecked) = (true, false);
        _storeIsExposed = true;
    }

    /// <summary>
    /// All pages of the store were read, and are sound. That says nothing of a state before it, which the store can
    /// still fall back to.
    /// </summary>
    /// <param name="isLast">Whether nothing will fall back any more.</param>
    public void StoreIsSound(bool isLast)
    {
        _storeWasChecked |= _storeIsExposed;
        _storeIsDamaged &= !(_storeIsExposed && isLast);
    }

    /// <summary>The state that was checked is the one before the newest now.</summary>
    public void StoreCheckpointed() => _storeIsDamaged &= !_storeWasChecked;

    /// <summary>Another store takes the place of the damaged one.</summary>
    public void StoreReplaced() => _storeIsDamaged = false;

    /// <summary>The damaged files are quarantined.</summary>
    public void Quarantined()
    {
        _logIsDamaged = false;
        _storeIsDamaged = false;
        _readsMayFail = false;
    }

    /// <summary>Whether what was done to the disk is a reason for the node to fail like this.</summary>
    public bool Explains(Exception? exception) =>
        exception is not null && (Explains(exception.InnerException) || exception switch
        {
            PowerCutException => true,
            DeviceFailedException => Device.Failure is not null,
            DiskFullException => Device.CapacityBytes != long.MaxValue,
            LogDamagedException => _logIsDamaged || HasRottenEntries || _readsMayFail,
            StoreDamagedException => _storeIsDamaged || _readsMayFail,
            IOException { HResult: SimulatedDisk.InputOutputError } => _readsMayFail,
            _ => false,
        });

    /// <inheritdoc/>
    public void Dispose() => Device.Dispose();

    private bool TryDamage(string path, long sectors, FaultKind kind, SimulatedRandom random, long? aim = null)
    {
        WasDamaged = true;
        byte[] content = new byte[SectorBytes];
        long sector = aim ?? random.Next((int)sectors);
        if (kind == FaultKind.FailedRead)
        {
            Device.MakeUnreadable(path, sector);
            return true;
        }

        if (kind == FaultKind.LostWrite)
        {
            // It was never written: it is as it was allocated.
            return Device.TryChangeOnDevice(path, sector, content);
        }

        using IDiskFile file = Device.Open(path, DiskFileMode.ReadOnly);
        file.Read(sector * SectorBytes, content);
        if (kind == FaultKind.MisdirectedWrite)
        {
            long other = random.Next((int)sectors);
            return other != sector
                && Device.TryChangeOnDevice(path, other, content)
                    | Device.TryChangeOnDevice(path, sector, new byte[SectorBytes]);
        }

        for (int flips = 1 + random.Next(8); flips > 0; flips--)
        {
            content[random.Next(SectorBytes)] ^= (byte)(1 << random.Next(8));
        }

        return Device.TryChangeOnDevice(path, sector, content);
    }
}
