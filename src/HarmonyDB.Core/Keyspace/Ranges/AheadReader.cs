using HarmonyDB.Client;

namespace HarmonyDB.Keyspace;

/// <summary>Reads the single keys of a <see cref="ReadAhead"/>, and stops before the first that does not fit.</summary>
/// <param name="view">What is read.</param>
/// <param name="revision">A revision that can be read.</param>
/// <param name="room">The most bytes.</param>
/// <param name="form">How the result may hold them.</param>
/// <param name="share">Counts them; null for nothing.</param>
internal ref struct AheadReader(KeyspaceView view, long revision, long room, PageForm form, AnswerShare? share)
{
    private const int MaxLinkedKeyBytes = 512;

    private RecordCopier _copier = new(form);

    /// <summary>The keys so far; null for one that does not exist.</summary>
    public List<KeyValue?> Found { get; } = [];

    /// <summary>The bytes that are left.</summary>
    public long Room { get; private set; } = room;

    /// <summary>Reads the keys that a request names, and returns whether all have fitted.</summary>
    public bool TryRead(IReadOnlyList<ReadOnlyMemory<byte>> keys)
    {
        long before = Room;
        Found.Capacity = keys.Count;
        using var scope = new JoinScope();
        while (Found.Count < keys.Count && !keys[Found.Count].IsEmpty && TryAdd(keys[Found.Count].Span))
        {
            scope.Clear();
        }

        share?.Take(Found.Count, before - Room);
        return Found.Count == keys.Count;
    }

    /// <summary>Reads the keys that those of a page lead to.</summary>
    public void Follow(RangeResult page, KeyLink link)
    {
        Span<byte> key = stackalloc byte[MaxLinkedKeyBytes];
        if (!link.Prefix.Span.TryCopyTo(key))
        {
            return;
        }

        Room -= PartSizer.SizeOf(page);
        long before = Room;
        int followed = 0;
        Found.Capacity = Found.Count + page.KeyValues.Count;
        using var scope = new JoinScope();
        for (; followed < page.KeyValues.Count; followed++, scope.Clear())
        {
            ReadOnlySpan<byte> rest = link.RestOf(page.KeyValues[followed]).Span;
            if (!rest.TryCopyTo(key[link.Prefix.Length..]) || !TryAdd(key[..(link.Prefix.Length + rest.Length)]))
            {
                break;
            }
        }

        share?.Take(followed, before - Room);
    }

    private bool TryAdd(scoped ReadOnlySpan<byte> key)
    {
        bool exists = view.TryGet(key, revision, out KeyRecord record);
        int bytes = ReadAhead.KeyOverheadBytes + (exists ? key.Length + record.Value.Length : 0);
        if (bytes > Room)
        {
            return false;
        }

        Room -= bytes;
        Found.Add(exists ? _copier.Copy(key, record) : null);
        return true;
    }
}
