namespace HarmonyDB.Faults.Histories;

/// <summary>All keys at one revision of a history that is gone through.</summary>
internal sealed class KeyState
{
    private readonly SortedDictionary<string, KeyVersion> _keys = new(StringComparer.Ordinal);

    /// <summary>The key as it is; null if it is not there.</summary>
    public KeyVersion? Find(string key) => _keys.GetValueOrDefault(key);

    /// <summary>The keys of a range, in order.</summary>
    public IEnumerable<KeyVersion> In(KeyRange range)
    {
        if (range.End.Length == 0)
        {
            return Find(range.Key) is { } single ? [single] : [];
        }

        return _keys.Values.Where(k => range.Contains(k.Key));
    }

    /// <summary>The keys of a lease.</summary>
    public IEnumerable<string> OfLease(long lease) => _keys.Values.Where(k => k.Lease == lease).Select(k => k.Key);

    /// <summary>Applies one event.</summary>
    public void Apply(KeyEvent told)
    {
        if (told.IsDelete)
        {
            _keys.Remove(told.Key);
        }
        else
        {
            _keys[told.Key] = told.Current;
        }
    }
}
