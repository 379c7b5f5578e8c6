using System.Buffers.Binary;
using HarmonyDB.Storage.Tree;

namespace HarmonyDB.Keyspace;

/// <summary>
/// A hash of everything readable at a revision: this project's definition of etcd's HashKV. It covers every key with
/// its version at that revision, and every uncompacted event up to it. Two members compacted to the same revision get
/// the same hash, regardless of later writes and of sweep progress.
/// </summary>
/// <remarks>
/// It reads all data, unlike the incremental <see cref="StateHash"/>, so it also finds corruption that no command
/// caused. Never stored.
/// </remarks>
internal static class KeyspaceHash
{
    // Distinct from the parts of the state hash, since the same key has several roles here.
    private const ulong ValuesPart = 16;
    private const ulong NumbersPart = 17;
    private const ulong PutsPart = 18;
    private const ulong DeletesPart = 19;

    private const int NumbersBytes = 5 * sizeof(long);
    private const int CancellationInterval = 1024;

    /// <summary>Reads all of the keyspace at a revision.</summary>
    /// <param name="transaction">The snapshot.</param>
    /// <param name="revision">The revision; 0 for the snapshot's own.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <returns>
    /// The hash, its revision, and the oldest revision whose events it covers. Before that, only the surviving versions
    /// count.
    /// </returns>
    /// <exception cref="Client.CompactedRevisionException">The revision is compacted.</exception>
    /// <exception cref="Client.FutureRevisionException">The revision is in the future.</exception>
    /// <exception cref="KeyspaceCorruptException">A record is corrupt.</exception>
    public static (ulong Hash, long Revision, long CompactedRevision) Compute(
        ReadTransaction transaction, long revision, CancellationToken cancellationToken)
    {
        var state = KeyspaceReader.State(transaction);
        var at = RangeReader.RevisionOf(state, revision);
        var view = new KeyspaceView(transaction, state);
        var hash = default(StateHash);
        AddKeys(ref hash, view, at, cancellationToken);
        AddEvents(ref hash, view, at, cancellationToken);
        return (hash.Value, at, state.CompactedRevision);
    }

    private static void AddKeys(
        ref StateHash hash, KeyspaceView view, long revision, CancellationToken cancellationToken)
    {
        Span<byte> numbers = stackalloc byte[NumbersBytes];
        var scan = new KeyScan(view, RangeBounds.Of([0], [0]), revision);
        try
        {
            using var scope = new JoinScope();
            for (var count = 0; scan.Next(); count++, scope.Clear())
            {
                ThrowIfCancelled(count, cancellationToken);
                var record = scan.Record;
                BinaryPrimitives.WriteInt64LittleEndian(numbers, record.CreateRevision);
                BinaryPrimitives.WriteInt64LittleEndian(numbers[8..], record.ModRevision);
                BinaryPrimitives.WriteInt64LittleEndian(numbers[16..], record.Version);
                BinaryPrimitives.WriteInt64LittleEndian(numbers[24..], record.Lease);
                BinaryPrimitives.WriteInt64LittleEndian(numbers[32..], record.SubRevision);
                hash.Add(scan.Key, numbers, NumbersPart);
                hash.Add(scan.Key, record.Value, ValuesPart);
            }
        }
        finally
        {
            scan.Dispose();
        }
    }

    private static void AddEvents(
        ref StateHash hash, KeyspaceView view, long revision, CancellationToken cancellationToken)
    {
        Span<byte> time = stackalloc byte[HistoryKey.Bytes];
        var events = new EventCursor(view, new HistoryKey(view.State.OldestEventRevision, 0));
        try
        {
            for (var count = 0; events.Next() && events.At.Revision <= revision; count++)
            {
                ThrowIfCancelled(count, cancellationToken);
                using var scope = new JoinScope();
                var change = events.Current;
                change.At.Write(time);
                var part = change.IsDelete ? DeletesPart : PutsPart;
                hash.Add(time, change.Key, part);
                hash.Add(time, change.StoredRecord, part);
            }
        }
        finally
        {
            events.Dispose();
        }
    }

    private static void ThrowIfCancelled(int count, CancellationToken cancellationToken)
    {
        if (count % CancellationInterval == 0)
        {
            cancellationToken.ThrowIfCancellationRequested();
        }
    }
}
