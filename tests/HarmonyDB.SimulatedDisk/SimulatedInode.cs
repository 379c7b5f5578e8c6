namespace HarmonyDB.Storage.Files;

/// <summary>
/// A simulated file's current content and its content on the device. For each sector written since the last flush, it
/// also keeps the device's old bytes.
/// </summary>
internal sealed class SimulatedInode
{
    public const int SectorBytes = 512;

    private const int ChunkBytes = 1 << 20;

    private readonly UnflushedSectors _unflushed = new();

    // Writes to these sectors do not reach the device until they are evicted.
    private readonly HashSet<long> _detached = [];
    private readonly string _kind;
    private bool _anyDropped;
    private long _durableLengthBytes;

    // All bytes from here on are zero.
    private long _writtenEnd;

    /// <summary>Creates an empty file.</summary>
    /// <param name="reservedBytes">Size it can grow to.</param>
    /// <param name="kind">What kind of file it is, for <see cref="SimulatedMemory"/>.</param>
    public SimulatedInode(long reservedBytes, string kind)
    {
        _kind = kind;
        Memory = new SimulatedMemory(reservedBytes, kind);
    }

    public SimulatedMemory Memory { get; }

    /// <summary>Sectors that the device cannot read, until they are written again.</summary>
    public HashSet<long> Unreadable { get; } = [];

    public long LengthBytes { get; private set; }

    /// <summary>Whether a write-back has failed, which the next flush reports.</summary>
    public bool HasWriteBackError { get; set; }

    public int Read(long offset, Span<byte> destination)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(offset);
        var count = (int)Math.Min(destination.Length, Math.Max(0, LengthBytes - offset));
        if (count > 0)
        {
            Memory.Slice(offset, count).CopyTo(destination);
        }

        return count;
    }

    /// <summary>Turns whole sectors that were read from the cache into what a direct read returns.</summary>
    public void BypassCache(long offset, Span<byte> sectors)
    {
        for (var at = 0; _anyDropped && at + SectorBytes <= sectors.Length; at += SectorBytes)
        {
            var sector = (offset + at) / SectorBytes;
            if (_unflushed.Contains(sector) && _unflushed.IsDropped(sector))
            {
                _unflushed.DurableOf(sector).CopyTo(sectors[at..]);
            }
        }
    }

    /// <summary>Whether the device can read all of a range.</summary>
    public bool IsReadable(long offset, long count)
    {
        return Unreadable.Count == 0
            || !Unreadable.Any(sector => sector * SectorBytes < offset + count && offset < (sector + 1) * SectorBytes);
    }

    public void Write(long offset, ReadOnlySpan<byte> source)
    {
        var end = offset + source.Length;
        if (Unreadable.Count > 0)
        {
            Unreadable.RemoveWhere(sector => offset <= sector * SectorBytes && (sector + 1) * SectorBytes <= end);
        }

        if (end > Memory.LengthBytes)
        {
            throw new InvalidOperationException(
                $"A simulated file may have {Memory.LengthBytes} bytes; ask for more when creating the disk.");
        }

        KeepDurable(offset, end);
        source.CopyTo(Memory.Slice(offset, source.Length));
        _writtenEnd = Math.Max(_writtenEnd, end);
        LengthBytes = Math.Max(LengthBytes, end);
    }

    public void SetLength(long lengthBytes)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan(lengthBytes, Memory.LengthBytes);
        _detached.RemoveWhere(sector => sector * SectorBytes >= lengthBytes);
        if (lengthBytes < _writtenEnd)
        {
            KeepDurable(lengthBytes, _writtenEnd);
            Clear(lengthBytes, _writtenEnd);
            _writtenEnd = lengthBytes;
        }

        LengthBytes = lengthBytes;
    }

    public void Flush()
    {
        foreach (var sector in _detached)
        {
            _unflushed.Drop(sector);
            _anyDropped = true;
        }

        if (_anyDropped)
        {
            _anyDropped = _unflushed.ForgetAllButDropped();
        }
        else
        {
            _unflushed.Clear();
        }

        _durableLengthBytes = LengthBytes;
    }

    /// <summary>
    /// What a kernel does when a flush fails: the data counts as clean from now on, although the device never got it
    /// (W8).
    /// </summary>
    /// <param name="losesRewrites">As <see cref="SimulatedDisk.LosesRewrites"/>.</param>
    public void DropUnflushed(bool losesRewrites)
    {
        foreach (var sector in losesRewrites ? _unflushed.Sectors : [])
        {
            if (!_unflushed.DurableOf(sector).ContainsAnyExcept((byte)0))
            {
                _detached.Add(sector);
            }
        }

        _anyDropped = true;
        _unflushed.DropAll();
    }

    /// <summary>Changes what the device holds of a sector; the cache keeps what it has.</summary>
    /// <returns>False when the sector waits for a flush.</returns>
    public bool TryChangeOnDevice(long sector, ReadOnlySpan<byte> content)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThan((sector + 1) * SectorBytes, Memory.LengthBytes, nameof(sector));
        if (_unflushed.Contains(sector) && !_unflushed.IsDropped(sector))
        {
            return false;
        }

        KeepDurable(sector * SectorBytes, (sector + 1) * SectorBytes);
        _unflushed.Drop(sector);
        content.CopyTo(_unflushed.DurableOf(sector));
        _anyDropped = true;
        return true;
    }

    /// <summary>
    /// Forgets what is cached of sectors that count as flushed: what the device has is read from now on.
    /// </summary>
    public void DropCaches()
    {
        if (!_anyDropped)
        {
            return;
        }

        foreach (var sector in _unflushed.Sectors)
        {
            if (_unflushed.IsDropped(sector))
            {
                _detached.Remove(sector);

                // In a sector at or beyond a truncation, the remaining bytes are undefined.
                var start = sector * SectorBytes;
                var count = (int)Math.Clamp(LengthBytes - start, 0, SectorBytes);
                _unflushed.DurableOf(sector)[..count].CopyTo(Memory.Slice(start, count));
                _writtenEnd = count == 0 ? _writtenEnd : Math.Max(_writtenEnd, start + count);
            }
        }

        _unflushed.ForgetDropped();
        _anyDropped = false;
    }

    /// <summary>A copy of the file as a power cut leaves it.</summary>
    /// <param name="reservedBytes">Size the new file can grow to.</param>
    /// <param name="random">Chooses what arrived, or null when nothing did.</param>
    public SimulatedInode AfterPowerCut(long reservedBytes, Random? random)
    {
        var survivor = Copy(reservedBytes);
        survivor.CutPower(random);
        return survivor;
    }

    /// <summary>
    /// Cuts the power: unflushed data is lost or partly written. Open handles and mappings are detached from the file.
    /// </summary>
    /// <param name="random">Chooses what arrived, or null when nothing did.</param>
    public void CutPower(Random? random)
    {
        var lengthBytes = random is not null && random.Next(2) == 0 ? LengthBytes : _durableLengthBytes;

        // From none to all: a fixed chance would hardly ever draw the images where a single sector is missing or
        // arrived.
        var chance = random?.NextDouble() ?? 0;
        foreach (var sector in random is null ? _unflushed.Sectors : _unflushed.Sectors.ToArray().Order().ToArray())
        {
            if (random is null || random.NextDouble() >= chance)
            {
                _unflushed.DurableOf(sector).CopyTo(Memory.Slice(sector * SectorBytes, SectorBytes));
                _writtenEnd = Math.Max(_writtenEnd, (sector + 1) * SectorBytes);
            }
        }

        _unflushed.Clear();
        _detached.Clear();
        _anyDropped = HasWriteBackError = false;
        LengthBytes = lengthBytes;
        _durableLengthBytes = lengthBytes;
        if (lengthBytes < _writtenEnd)
        {
            Clear(lengthBytes, _writtenEnd);
            _writtenEnd = lengthBytes;
        }
    }

    /// <summary>
    /// The sectors that a power cut may change: written since the last flush, with other contents than the device has.
    /// </summary>
    public IReadOnlyList<long> ListChangedSectors() =>
    [
        .. _unflushed.Sectors.ToArray()
            .Where(
                sector => !Memory.Slice(sector * SectorBytes, SectorBytes).SequenceEqual(_unflushed.DurableOf(sector)))
            .Order(),
    ];

    /// <summary>The file after a power cut in which exactly the given sectors arrive.</summary>
    public SimulatedInode AfterPowerCut(long reservedBytes, Func<long, bool> arrives, bool lengthArrives)
    {
        var survivor = new SimulatedInode(reservedBytes, _kind)
        {
            LengthBytes = lengthArrives ? LengthBytes : _durableLengthBytes,
            _writtenEnd = _writtenEnd,
        };
        CopyTo(survivor.Memory);
        survivor.Unreadable.UnionWith(Unreadable);
        foreach (var sector in _unflushed.Sectors)
        {
            if (!arrives(sector))
            {
                _unflushed.DurableOf(sector).CopyTo(survivor.Memory.Slice(sector * SectorBytes, SectorBytes));
                survivor._writtenEnd = Math.Max(survivor._writtenEnd, (sector + 1) * SectorBytes);
            }
        }

        survivor.SetLength(survivor.LengthBytes);
        survivor._unflushed.Clear();
        survivor._durableLengthBytes = survivor.LengthBytes;
        return survivor;
    }

    /// <summary>A copy of the file in its own memory, with the same flushed and unflushed state.</summary>
    public SimulatedInode Copy(long reservedBytes)
    {
        var copy = new SimulatedInode(reservedBytes, _kind)
        {
            LengthBytes = LengthBytes,
            _durableLengthBytes = _durableLengthBytes,
            _writtenEnd = _writtenEnd,
        };
        CopyTo(copy.Memory);
        copy.Unreadable.UnionWith(Unreadable);
        copy._unflushed.CopyFrom(_unflushed);
        copy._detached.UnionWith(_detached);
        copy._anyDropped = _anyDropped;
        return copy;
    }

    /// <summary>Nothing refers to the file by name any more: its memory is freed with the last handle.</summary>
    public void Release()
    {
        _unflushed.Release();
        Memory.Dispose();
    }

    /// <summary>Changes bits on the device and in the cache alike, as decay does.</summary>
    public void FlipBits(long offset, byte mask)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(offset, LengthBytes);
        Memory.Slice(offset, 1)[0] ^= mask;
        _writtenEnd = Math.Max(_writtenEnd, offset + 1);
        if (_unflushed.Contains(offset / SectorBytes))
        {
            _unflushed.DurableOf(offset / SectorBytes)[(int)(offset % SectorBytes)] ^= mask;
        }
    }

    /// <summary>Copies what was written, as far as it fits.</summary>
    public void CopyTo(SimulatedMemory target)
    {
        var end = Math.Min(_writtenEnd, target.LengthBytes);
        for (long offset = 0; offset < end; offset += ChunkBytes)
        {
            var count = (int)Math.Min(ChunkBytes, end - offset);
            Memory.Slice(offset, count).CopyTo(target.Slice(offset, count));
        }
    }

    private void KeepDurable(long start, long end)
    {
        for (var sector = start / SectorBytes; sector * SectorBytes < end; sector++)
        {
            if (_unflushed.Contains(sector))
            {
                _unflushed.WrittenAgain(sector);
            }
            else if (sector * SectorBytes >= _writtenEnd)
            {
                _unflushed.AddZero(sector);
            }
            else
            {
                Memory.Slice(sector * SectorBytes, SectorBytes).CopyTo(_unflushed.Add(sector));
            }
        }
    }

    private void Clear(long start, long end)
    {
        for (var offset = start; offset < end; offset += ChunkBytes)
        {
            Memory.Slice(offset, (int)Math.Min(ChunkBytes, end - offset)).Clear();
        }

    }
}
