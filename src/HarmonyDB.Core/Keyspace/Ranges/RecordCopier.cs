using HarmonyDB.Client;

namespace HarmonyDB.Keyspace;

/// <summary>Copies the keys of one result out of the store.</summary>
/// <param name="form">Whether they may share arrays.</param>
internal struct RecordCopier(PageForm form)
{
    private const int MaxSlabBytes = 16 << 10;

    private Memory<byte> _slab;
    private int _copiedBytes;

    /// <summary>Copies a key and its value to arrays of their own.</summary>
    public static KeyValue CopyAlone(ReadOnlySpan<byte> key, KeyRecord record, bool keyOnly) => new(
        key.ToArray(), keyOnly ? default : record.Value.ToArray(), record.CreateRevision, record.ModRevision,
        record.Version, record.Lease);

    public KeyValue Copy(scoped ReadOnlySpan<byte> key, scoped KeyRecord record, bool keyOnly = false)
    {
        ReadOnlySpan<byte> value = keyOnly ? [] : record.Value;
        int size = key.Length + value.Length;
        if (form == PageForm.Copies || keyOnly || size > MaxSlabBytes / 8)
        {
            return CopyAlone(key, record, keyOnly);
        }

        // A new slab is as large as all so far.
        _copiedBytes = Math.Min(MaxSlabBytes, _copiedBytes + size);
        if (_slab.Length < size)
        {
            _slab = GC.AllocateUninitializedArray<byte>(_copiedBytes);
        }

        Memory<byte> own = _slab[..size];
        _slab = _slab[size..];
        key.CopyTo(own.Span);
        value.CopyTo(own.Span[key.Length..]);
        return new KeyValue(
            own[..key.Length], own[key.Length..], record.CreateRevision, record.ModRevision, record.Version,
            record.Lease);
    }
}
