using Akka.Persistence.Sql.Journal.Types;
using LinqToDB;

namespace HarmonyDB.Persistence.Sql;

/// <summary>The sequence numbers of one persistence id in a SQL journal.</summary>
/// <param name="Id">The id.</param>
/// <param name="Highest">The highest number that it has used.</param>
/// <param name="FirstLive">That of its oldest event that is not deleted; null if there is none.</param>
/// <param name="LastLive">That of the newest such event.</param>
internal sealed record IdNumbers(string Id, long Highest, long? FirstLive, long? LastLive)
{
    /// <summary>The number up to which it has no events.</summary>
    public long DeletedThrough => FirstLive - 1 ?? Highest;
}

/// <summary>The statements that read a journal. linq2db translates them for each provider.</summary>
internal sealed class JournalQueries(IDataContext connection)
{
    public ITable<JournalRow> Rows => connection.GetTable<JournalRow>();

    public ITable<JournalTagRow> TagRows => connection.GetTable<JournalTagRow>();

    public ITable<JournalMetaData> MetadataRows => connection.GetTable<JournalMetaData>();

    /// <summary>The first events that are not deleted, after one ordering and up to another.</summary>
    public IQueryable<JournalRow> Page(long after, long through, int count) => Rows
        .Where(row => row.Ordering > after && row.Ordering <= through && !row.Deleted)
        .OrderBy(row => row.Ordering)
        .Take(count);

    public IQueryable<JournalTagRow> Tags(long first, long last) => TagRows
        .Where(tag => tag.OrderingId >= first && tag.OrderingId <= last)
        .Select(tag => new JournalTagRow { OrderingId = tag.OrderingId, TagValue = tag.TagValue });

    public IQueryable<IdNumbers> Numbers() => Rows.GroupBy(row => row.PersistenceId).Select(rows => new IdNumbers(
        rows.Key,
        rows.Max(row => row.SequenceNumber),
        rows.Min(row => row.Deleted ? null : (long?)row.SequenceNumber),
        rows.Max(row => row.Deleted ? null : (long?)row.SequenceNumber)));

    /// <summary>One row of figures that change with every write and delete; none for an empty table.</summary>
    public IQueryable<JournalFigures> Figures() => Rows.GroupBy(row => 1).Select(rows => new JournalFigures(
        rows.Max(row => row.Ordering), rows.LongCount(), rows.LongCount(row => !row.Deleted)));

    /// <summary>The rows whose id equals both, by the collation of the column.</summary>
    public IQueryable<JournalRow> WithBothIds(string one, string other) =>
        Rows.Where(row => row.PersistenceId == one && row.PersistenceId == other);
}

/// <summary>The size of a SQL journal.</summary>
/// <param name="LastOrdering">The highest ordering.</param>
/// <param name="Rows">All rows.</param>
/// <param name="Events">The rows that are not marked as deleted.</param>
internal sealed record JournalFigures(long LastOrdering, long Rows, long Events);
