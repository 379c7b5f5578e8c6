using Google.Protobuf;
using HarmonyDB.Keyspace;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.DataFolder;

/// <summary>The new store of a salvage, whose trees need not agree with each other or the hash yet.</summary>
/// <remarks>A transaction begins with the first use. The store spills a large one, so memory stays bounded.</remarks>
internal sealed class DraftStore(Store store, CancellationToken token) : IDisposable
{
    private readonly Dictionary<ByteString, DraftTree> _trees = [];
    private WriteTransaction? _write;

    public Store Store => store;

    public CancellationToken Token => token;

    public WriteTransaction Write => _write ??= store.BeginWrite();

    /// <summary>The trees that were named so far.</summary>
    public IEnumerable<DraftTree> Trees => _trees.Values;

    public DraftTree Latest => this[KeyspaceLayout.LatestTree];

    public DraftTree History => this[KeyspaceLayout.HistoryTree];

    public DraftTree Deleted => this[KeyspaceLayout.DeletedTree];

    public DraftTree System => this[KeyspaceLayout.SystemTree];

    public DraftTree Leases => this[KeyspaceLayout.LeasesTree];

    public DraftTree LeaseKeys => this[KeyspaceLayout.LeaseKeysTree];

    public DraftTree Sessions => this[KeyspaceLayout.SessionsTree];

    public DraftTree Results => this[KeyspaceLayout.SessionResultsTree];

    public DraftTree Auth => this[AuthLayout.Tree];

    public DraftTree Alarms => this[AlarmSet.Tree];

    /// <summary>The state record; null if it is lost.</summary>
    public KeyspaceState? State => System.Get(KeyspaceLayout.StateKey) is { } stored ? StateRecord.Read(stored) : null;

    public DraftTree this[StreamTree tree] => this[StreamLayout.NameOf(tree)];

    public DraftTree this[ReadOnlySpan<byte> name] =>
        _trees.GetValueOrDefault(ByteString.CopyFrom(name))
        ?? (_trees[ByteString.CopyFrom(name)] = new(this, [.. name]));

    public void WriteState(KeyspaceState state)
    {
        byte[] record = new byte[StateRecord.Bytes];
        StateRecord.Write(record, state);
        System.Put(KeyspaceLayout.StateKey, record);
    }

    public void Commit()
    {
        _write?.Commit(Durability.Deferred);
        _write?.Dispose();
        _write = null;
    }

    /// <summary>Commits, and computes the hash of the content.</summary>
    public StateHash ComputeHash()
    {
        Commit();
        using ReadTransaction read = store.BeginRead();
        return KeyspaceReader.ComputeHash(read, token);
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _write?.Dispose();
        store.Dispose();
    }
}

/// <summary>A tree of a <see cref="DraftStore"/>. It returns copies, so it may change while it is read.</summary>
internal sealed class DraftTree(DraftStore draft, byte[] name)
{
    /// <summary>Where it may lack records of the damaged store.</summary>
    public RangeSet Holes { get; } = new();

    /// <summary>How many records the damaged store counts in it; null if that is lost.</summary>
    public long? ExpectedCount { get; set; }

    public TreeWriter Writer => draft.Write.OpenTree(name);

    public bool HasExpectedCount => Writer.Count == ExpectedCount;

    /// <summary>The tree with the fragments of its values, if those can be split.</summary>
    public DraftTree? Fragments { get; } = PackedTree.Named(name) is { } packed ? draft[packed.FragmentsName] : null;

    public bool Has(ReadOnlySpan<byte> key) => Writer.TryGet(key, out _);

    public byte[]? Get(ReadOnlySpan<byte> key) => Writer.TryGet(key, out var stored) ? Whole([.. stored]) : null;

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value) => Writer.Put(key, value);

    /// <summary>Deletes a record with its fragments.</summary>
    public void Delete(ReadOnlySpan<byte> key) =>
        new PackingWriter(draft.Write, name, new PackingRule(draft.Store.PageSizeBytes) { IsEnabled = true })
            .Delete(key);

    public void Clear()
    {
        draft.Write.DeleteTree(name);
        Fragments?.Clear();
    }

    public bool IsStub(byte[] stored) => Fragments is not null && ValueStub.IsStub(stored);

    /// <exception cref="KeyspaceCorruptException">A fragment is lost.</exception>
    public byte[] Whole(byte[] stored) =>
        IsStub(stored) ? [.. ValueStub.Read(stored).Join(new TreeView(Fragments!.Writer))] : stored;

    /// <summary>The records with a prefix, with their whole values.</summary>
    public IEnumerable<(byte[] Key, byte[] Value)> Records(byte[]? prefix = null) =>
        Stored(prefix).Select(record => (record.Key, Whole(record.Value)));

    /// <summary>The same, but a split value is its stub.</summary>
    public IEnumerable<(byte[] Key, byte[] Value)> Stored(byte[]? prefix = null)
    {
        for (byte[]? from = prefix; First(from, prefix) is var (key, value); from = [.. key, 0])
        {
            yield return (key, value);
        }
    }

    private (byte[] Key, byte[] Value)? First(byte[]? from, byte[]? prefix)
    {
        draft.Token.ThrowIfCancellationRequested();
        using Cursor cursor = Writer.OpenCursor();
        return cursor.SeekCeiling(from) && cursor.Key.StartsWith(prefix) ? ([.. cursor.Key], [.. cursor.Value]) : null;
    }
}
