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

    public ITable<SnapshotRow> Rows => connection.GetTable<SnapshotRow>();

    public IQueryable<SnapshotHead> Heads =>
        Rows.Select(row => new SnapshotHead(row.PersistenceId, row.SequenceNumber, row.Created));

    public IQueryable<SnapshotRow> RowsOf(string[] ids) =>
        Rows.Where(row => Enumerable.Contains(ids, row.PersistenceId));

    /// <summary>Lists all snapshots, without their payloads.</summary>
    /// <param name="journalIds">The ids of the journals, whose actors must find their snapshots after a move.</param>
    public async Task<HashSet<SnapshotHead>> ListAsync(IEnumerable<string> journalIds)
    {
        List<SnapshotHead> heads = await Heads.ToListAsync(cancellationToken).ConfigureAwait(false);
        var spellings = new IdSpellings(table.Name, (one, other) =>
            Rows.AnyAsync(row => row.PersistenceId == one && row.PersistenceId == other, cancellationToken));
        foreach (string id in heads.Select(head => head.Id).Concat(journalIds))
        {
            await spellings.AddAsync(id).ConfigureAwait(false);
        }

        return [.. heads];
    }

    /// <summary>Reads the snapshots that the listed ids have now. Short statements leave the writers free.</summary>
    public async IAsyncEnumerable<SqlSnapshot> ReadAsync(
        IEnumerable<SnapshotHead> listed, [EnumeratorCancellation] CancellationToken token = default)
    {
        foreach (string[] ids in listed.Select(head => head.Id).Distinct().Chunk(IdsAtOnce))
        {
            await foreach (SnapshotRow row in RowsOf(ids).AsAsyncEnumerable().WithCancellation(token)
                .ConfigureAwait(false))
            {
                yield return new SqlSnapshot(
                    new SnapshotHead(row.PersistenceId, row.SequenceNumber, row.Created),
                    serializers.PayloadOf(table.Plugin, row.SerializerId, row.Manifest, row.Payload));
            }
        }
    }
}
