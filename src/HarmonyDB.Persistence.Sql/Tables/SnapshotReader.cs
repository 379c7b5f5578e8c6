using System.Runtime.CompilerServices;
using LinqToDB;
using LinqToDB.Async;
using LinqToDB.Data;

namespace HarmonyDB.Persistence.Sql;

/// <summary>What identifies one state of a snapshot.</summary>
internal sealed record SnapshotHead(string Id, long SequenceNumber, long Timestamp)
{
    public override string ToString() => $"snapshot {SequenceNumber} of '{Id}'";
}

/// <summary>A snapshot of a SQL store.</summary>
internal sealed record SqlSnapshot(SnapshotHead Head, StoredPayload Payload);

/// <summary>Reads the table of a snapshot store on one connection.</summary>
internal sealed class SnapshotReader(
    SnapshotTable table, DataConnection connection, RowSerializers serializers, CancellationToken cancellationToken)
{
    private const int IdsAtOnce = 200;
    private const int BatchBytes = 4 << 20;

    private Dictionary<string, long> _bytesOfIds = [];

    public IdSpellings Spellings => new(table.Name, Rows.Select(row => row.PersistenceId), cancellationToken);

    public ITable<SnapshotRow> Rows => connection.GetTable<SnapshotRow>();

    public IQueryable<SnapshotHead> Heads =>
        Rows.Select(row => new SnapshotHead(row.PersistenceId, row.SequenceNumber, row.Created));

    public IQueryable<SnapshotRow> RowsOf(string[] ids) =>
        Rows.Where(row => Enumerable.Contains(ids, row.PersistenceId));

    public IQueryable<SizedSnapshot> Sizes => Rows.Select(row => new SizedSnapshot(
        new SnapshotHead(row.PersistenceId, row.SequenceNumber, row.Created), Functions.BytesOf(row.Payload)));

    /// <summary>Lists all snapshots, without their payloads.</summary>
    public async Task<HashSet<SnapshotHead>> ListAsync()
    {
        List<SizedSnapshot> all = await connection
            .ReadAsync(() => Sizes.ToListAsync(cancellationToken), cancellationToken).ConfigureAwait(false);
        _bytesOfIds = all.AggregateBy(each => each.Head.Id, 0L, (sum, each) => sum + (each.Bytes ?? 0)).ToDictionary();
        await Spellings.RequireDistinctAsync(_bytesOfIds.Keys).ConfigureAwait(false);
        return [.. all.Select(each => each.Head)];
    }

    /// <summary>
    /// Reads the snapshots that the listed ids have now, in batches of a few MiB or of one large snapshot. No statement
    /// is open while the caller has a batch, since that would block SQLite's writers.
    /// </summary>
    public async IAsyncEnumerable<List<SqlSnapshot>> ReadAsync(
        IEnumerable<SnapshotHead> listed, [EnumeratorCancellation] CancellationToken token = default)
    {
        foreach (IQueryable<SnapshotRow> batch in BatchesOf(listed))
        {
            yield return await connection.ReadAsync(() => ReadBatchAsync(batch), token).ConfigureAwait(false);
        }

        Task<List<SqlSnapshot>> ReadBatchAsync(IQueryable<SnapshotRow> batch) => SqlDatabase
            .ReadLarge(connection, batch)
            .Select(row => new SqlSnapshot(
                new SnapshotHead(row.PersistenceId, row.SequenceNumber, row.Created),
                serializers.PayloadOf(table.Plugin, row.SerializerId, row.Manifest, row.Payload)))
            .ToListAsync(token).AsTask();
    }

    private IEnumerable<IQueryable<SnapshotRow>> BatchesOf(IEnumerable<SnapshotHead> listed)
    {
        List<string> ids = [];
        long bytes = 0;
        foreach (IGrouping<string, SnapshotHead> ofId in listed.GroupBy(head => head.Id))
        {
            long own = _bytesOfIds[ofId.Key];
            if (own > BatchBytes)
            {
                foreach (long number in ofId.Select(head => head.SequenceNumber).Distinct())
                {
                    yield return RowsOf([ofId.Key]).Where(row => row.SequenceNumber == number);
                }

                continue;
            }

            if (ids.Count == IdsAtOnce || bytes + own > BatchBytes)
            {
                yield return RowsOf([.. ids]);
                (ids, bytes) = ([], 0);
            }

            ids.Add(ofId.Key);
            bytes += own;
        }

        if (ids.Count > 0)
        {
            yield return RowsOf([.. ids]);
        }
    }

    /// <summary>A snapshot, and the size of its payload.</summary>
    internal sealed record SizedSnapshot(SnapshotHead Head, long? Bytes);
}
