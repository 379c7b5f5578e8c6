using HarmonyDB.Client;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>Reads of the keyspace in a snapshot of the store, on the caller's thread.</summary>
internal static class KeyspaceReader
{
    /// <summary>
    /// The keyspace's state in a snapshot: its revision, the readable revisions, and the hash of its content.
    /// </summary>
    /// <exception cref="KeyspaceCorruptException">
    /// The state record is missing, corrupt, or of another format.
    /// </exception>
    public static KeyspaceState State(ReadTransaction transaction)
    {
        if (transaction.TryOpenTree(KeyspaceLayout.SystemTree, out var system)
            && system.TryGet(KeyspaceLayout.StateKey, out var stored))
        {
            return StateRecord.Read(stored);
        }

        return StateWithoutRecord(transaction.Mark);
    }

    /// <summary>The state of a store that has no state record, which is valid only before the first entry.</summary>
    /// <exception cref="KeyspaceCorruptException">The store has applied entries.</exception>
    public static KeyspaceState StateWithoutRecord(ulong applied) => applied == 0
        ? KeyspaceState.Initial
        : throw new KeyspaceCorruptException(
            $"Entries up to {applied} are applied, but the keyspace has no state record.");

    /// <summary>The revision that a snapshot reflects.</summary>
    /// <inheritdoc cref="State" path="/exception"/>
    public static long Revision(ReadTransaction transaction) => State(transaction).Revision;

    /// <summary>The hash of the content that a snapshot reflects.</summary>
    /// <inheritdoc cref="State" path="/exception"/>
    public static StateHash Hash(ReadTransaction transaction) => State(transaction).Hash;

    /// <summary>
    /// The hash of the content, recomputed by reading all of it; equal to <see cref="Hash"/> unless something is wrong.
    /// </summary>
    /// <param name="transaction">The snapshot.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    public static StateHash ComputeHash(ReadTransaction transaction, CancellationToken cancellationToken = default)
    {
        var hash = default(StateHash);
        if (new TreeView(transaction, KeyspaceLayout.LatestTree) is { IsEmpty: false } latest)
        {
            using var cursor = latest.OpenCursor();
            for (var found = cursor.SeekCeiling([]); found; found = cursor.Next())
            {
                cancellationToken.ThrowIfCancellationRequested();
                using var scope = new JoinScope();
                hash.Add(cursor.Key, SkipPointers.PassOver(latest.Whole(cursor.Value)));
            }
        }

        LeaseReader.AddTo(ref hash, transaction);
        SessionReader.AddTo(ref hash, transaction);
        hash.AddTree(transaction, AlarmSet.Tree, AlarmSet.HashPart, cancellationToken);
        hash.AddTree(transaction, AuthLayout.Tree, AuthLayout.HashPart, cancellationToken);
        foreach (StreamTree tree in Enum.GetValues<StreamTree>())
        {
            hash.AddTree(transaction, StreamLayout.NameOf(tree), (ulong)tree, cancellationToken);
        }
        return hash;
    }

    /// <summary>
    /// The newest configuration that a snapshot reflects: the index of its log entry and the entry's payload; index 0
    /// when there was none yet.
    /// </summary>
    /// <exception cref="KeyspaceCorruptException">The record is corrupt.</exception>
    public static (ulong Index, byte[] Payload) Configuration(ReadTransaction transaction) =>
        transaction.TryOpenTree(KeyspaceLayout.SystemTree, out var system)
        && system.TryGet(KeyspaceLayout.ConfigurationKey, out var stored)
            ? ConfigurationRecord.Read(stored)
            : (0, []);

    /// <summary>Finds the latest version of a key. In a <see cref="JoinScope"/> it allocates nothing.</summary>
    /// <param name="transaction">The snapshot.</param>
    /// <param name="key">The key; not empty.</param>
    /// <param name="record">
    /// The stored version. Its value is valid until the transaction or the scope is disposed.
    /// </param>
    /// <returns>Whether the key exists.</returns>
    public static bool TryGet(ReadTransaction transaction, ReadOnlySpan<byte> key, out KeyRecord record)
    {
        if (new TreeView(transaction, KeyspaceLayout.LatestTree).TryGet(key, out var stored))
        {
            record = KeyRecord.ReadLatest(stored);
            return true;
        }

        record = default;
        return false;
    }

    /// <summary>Serves a read by etcd's rules. The result is a copy and outlives the snapshot.</summary>
    /// <param name="transaction">The snapshot.</param>
    /// <param name="request">What to read; with an empty key only a range has keys.</param>
    /// <param name="origin">The header of the response; its revision is replaced by the snapshot's.</param>
    /// <param name="counter">Remembers counts from one page to the next; null to count each time.</param>
    /// <exception cref="CompactedRevisionException">It asks for a revision that is compacted.</exception>
    /// <exception cref="FutureRevisionException">It asks for a future revision.</exception>
    /// <exception cref="KeyspaceCorruptException">A record that it read is corrupt.</exception>
    public static RangeResult Range(
        ReadTransaction transaction, RangeRequest request, ResponseHeader origin, RangeCounter? counter = null) =>
        RangeReader.Range(new KeyspaceView(transaction, State(transaction)), request, origin, counter);

    /// <inheritdoc cref="RangeReader.Page"/>
    public static ScanPage Page(
        ReadTransaction transaction, ScanRequest request, ReadOnlySpan<byte> start, ResponseHeader origin) =>
        RangeReader.Page(new KeyspaceView(transaction, State(transaction)), request, start, origin);

    /// <summary>
    /// Begins to read the history: every put and delete from a revision on, in the order in which they happened.
    /// </summary>
    /// <param name="transaction">The snapshot. While it is open, its pages cannot be reused.</param>
    /// <param name="fromRevision">The first revision whose events are wanted. A future revision yields none.</param>
    /// <returns>A cursor before the first event. It copies nothing; dispose it before the snapshot.</returns>
    /// <exception cref="CompactedRevisionException">Events of this revision are compacted.</exception>
    /// <exception cref="KeyspaceCorruptException">
    /// The state record is missing, corrupt, or of another format.
    /// </exception>
    public static EventCursor ReadEvents(ReadTransaction transaction, long fromRevision) =>
        ReadEvents(transaction, new HistoryKey(fromRevision, 0));

    /// <summary>Begins to read the history inside a revision.</summary>
    /// <inheritdoc cref="ReadEvents(ReadTransaction, long)"/>
    public static EventCursor ReadEvents(ReadTransaction transaction, HistoryKey from)
    {
        var state = State(transaction);
        return from.Revision >= state.OldestRevision
            ? new EventCursor(new KeyspaceView(transaction, state), from)
            : throw new CompactedRevisionException(from.Revision, state.OldestRevision);
    }
}
