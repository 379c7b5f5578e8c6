namespace HarmonyDB.Client;

/// <summary>
/// The result of a zero-copy read: the newest version of a key, in the store's memory, or its absence.
/// </summary>
/// <remarks>
/// Valid only during the call of the {KeyReader{TState, TResult}} that receives it. The reader must copy anything that
/// it keeps.
/// </remarks>
public readonly ref struct KeyEntry
{
    private readonly long _revision;

    /// <summary>Makes an entry of what a read with a copy gave, for databases that are not in this process.</summary>
    /// <param name="found">The key, or null if it does not exist.</param>
    /// <param name="revision">The revision at which it was read.</param>
    public KeyEntry(KeyValue? found, long revision)
    {
        _revision = revision;
        if (found is not null)
        {
            Exists = true;
            Key = found.Key.Span;
            Value = found.Value.Span;
            CreateRevision = found.CreateRevision;
            ModRevision = found.ModRevision;
            Version = found.Version;
            Lease = found.Lease;
        }
    }

    /// <summary>Whether the key exists; everything but <see cref="Revision"/> is empty or 0 when it is not.</summary>
    public bool Exists { get; internal init; }

    /// <summary>The key.</summary>
    public ReadOnlySpan<byte> Key { get; internal init; }

    /// <summary>The value; may be empty, which is not the same as no key.</summary>
    public ReadOnlySpan<byte> Value { get; internal init; }

    /// <summary>Revision at which the key came into being.</summary>
    public long CreateRevision { get; internal init; }

    /// <summary>Revision of its last change.</summary>
    public long ModRevision { get; internal init; }

    /// <summary>Number of changes since it came into being; 1 for a new key.</summary>
    public long Version { get; internal init; }

    /// <summary>The lease it is attached to, 0 for none.</summary>
    public long Lease { get; internal init; }

    /// <summary>
    /// The revision of the database that was read: a watch from the next one on misses nothing. Looked up when it is
    /// asked for.
    /// </summary>
    public long Revision => LazyRevision.Read is { } read ? read(LazyRevision.Snapshot) : _revision;

    /// <summary>A store snapshot and the function that reads its revision, which most callers never need.</summary>
    internal (object Snapshot, Func<object, long>? Read) LazyRevision { get; init; }

    /// <summary>The owner of that snapshot, for <see cref="IInPlaceDatabase"/>.</summary>
    internal object? SnapshotOwner { get; init; }
}

/// <summary>Processes a key in place, on the thread that reads.</summary>
/// <typeparam name="TState">The caller's state, so that the delegate can be static and allocates nothing.</typeparam>
/// <typeparam name="TResult">The reader's result.</typeparam>
/// <param name="entry">The key; not to be kept.</param>
/// <param name="state">The caller's state.</param>
/// <remarks>
/// The store keeps the pages of its state until the read has ended: this should be short, and must not wait. Its
/// exceptions go to the caller of the read.
/// </remarks>
public delegate TResult KeyReader<in TState, out TResult>(KeyEntry entry, TState state);
