using System.Buffers;

namespace HarmonyDB.Storage.Files;

/// <summary>
/// The sectors of a simulated file whose content on the device is not the current one, with what the device holds of
/// each. A sector may be dropped: it differs, and yet counts as flushed.
/// </summary>
/// <remarks>Uses arrays, since every write to a simulated disk passes through here, sector by sector.</remarks>
internal sealed class UnflushedSectors
{
    private const int SectorBytes = SimulatedInode.SectorBytes;
    private const int KeptBytesMaximum = 64 << 10;

    // Each sector's slot, counted from 1; 0 for an untracked sector, and negative for a dropped one.
    private int[] _slots = [];
    private long[] _sectors = [];
    private byte[] _durable = [];

    // By slot: whether the device holds zeros, which have not been materialized yet.
    private bool[] _isZero = [];
    private int _count;

    /// <summary>All tracked sectors, in no particular order.</summary>
    public ReadOnlySpan<long> Sectors => _sectors.AsSpan(0, _count);

    /// <summary>Whether a sector is tracked.</summary>
    public bool Contains(long sector) => sector < _slots.Length && _slots[sector] != 0;

    /// <summary>Whether a tracked sector was dropped.</summary>
    public bool IsDropped(long sector) => _slots[sector] < 0;

    /// <summary>The device's content of a tracked sector. Valid until another is added.</summary>
    public Span<byte> DurableOf(long sector)
    {
        var slot = Math.Abs(_slots[sector]) - 1;
        var durable = _durable.AsSpan(slot * SectorBytes, SectorBytes);
        if (_isZero[slot])
        {
            durable.Clear();
            _isZero[slot] = false;
        }

        return durable;
    }

    /// <summary>Tracks a new sector for which the device holds zeros. Most writes go to new sectors.</summary>
    public void AddZero(long sector) => Take(sector, isZero: true);

    /// <summary>Tracks a new sector.</summary>
    /// <returns>Where to put what the device holds of it.</returns>
    public Span<byte> Add(long sector)
    {
        Take(sector, isZero: false);
        return DurableOf(sector);
    }

    /// <summary>A tracked sector was written again, and waits for the next flush.</summary>
    public void WrittenAgain(long sector) => _slots[sector] = Math.Abs(_slots[sector]);

    /// <summary>Treats a tracked sector as flushed.</summary>
    public void Drop(long sector) => _slots[sector] = -Math.Abs(_slots[sector]);

    /// <summary>All count as flushed.</summary>
    public void DropAll()
    {
        foreach (var sector in Sectors)
        {
            Drop(sector);
        }
    }

    /// <summary>Forgets those that were dropped.</summary>
    public void ForgetDropped() => Keep(dropped: false);

    /// <summary>Forgets those that were not dropped.</summary>
    /// <returns>Whether any is left.</returns>
    public bool ForgetAllButDropped()
    {
        Keep(dropped: true);
        return _count > 0;
    }

    /// <summary>Forgets all.</summary>
    public void Clear()
    {
        foreach (var sector in Sectors)
        {
            _slots[sector] = 0;
        }

        _count = 0;
        if (_durable.Length > KeptBytesMaximum)
        {
            ResizeDurable(0);
        }
    }

    /// <summary>Forgets all sectors, and releases the memory until it is needed again.</summary>
    public void Release()
    {
        Clear();
        ResizeDurable(0);
    }

    /// <summary>Copies another instance's sectors into this empty one.</summary>
    public void CopyFrom(UnflushedSectors other)
    {
        _slots = [.. other._slots];
        _sectors = [.. other._sectors];
        _isZero = [.. other._isZero];
        ResizeDurable(other._durable.Length);
        _count = other._count;
        other._durable.AsSpan(0, _count * SectorBytes).CopyTo(_durable);
    }

    private void Take(long sector, bool isZero)
    {
        if (sector >= _slots.Length)
        {
            Array.Resize(ref _slots, checked((int)Math.Max(sector + 1, Math.Max(64, 2L * _slots.Length))));
        }

        if (_count == _sectors.Length)
        {
            Array.Resize(ref _sectors, Math.Max(16, 2 * _count));
            Array.Resize(ref _isZero, _sectors.Length);
        }

        if ((_count + 1) * SectorBytes > _durable.Length)
        {
            ResizeDurable(Math.Max(16 * SectorBytes, 2 * _durable.Length));
        }

        _isZero[_count] = isZero;
        _sectors[_count++] = sector;
        _slots[sector] = _count;
    }

    // Those that stay move to the front, so that the array does not grow with every flush.
    private void Keep(bool dropped)
    {
        var kept = 0;
        for (var i = 0; i < _count; i++)
        {
            var sector = _sectors[i];
            if (IsDropped(sector) != dropped)
            {
                _slots[sector] = 0;
                continue;
            }

            if (!_isZero[i])
            {
                _durable.AsSpan(i * SectorBytes, SectorBytes).CopyTo(_durable.AsSpan(kept * SectorBytes));
            }

            _isZero[kept] = _isZero[i];
            _sectors[kept++] = sector;
            _slots[sector] = dropped ? -kept : kept;
        }

        _count = kept;
    }

    private void ResizeDurable(int bytes)
    {
        var resized = bytes == 0 ? [] : ArrayPool<byte>.Shared.Rent(bytes);
        _durable.AsSpan(0, Math.Min(_count * SectorBytes, bytes)).CopyTo(resized);
        if (_durable.Length > 0)
        {
            ArrayPool<byte>.Shared.Return(_durable);
        }

        _durable = resized;
    }
}
