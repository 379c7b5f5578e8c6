using System.Runtime.CompilerServices;
using Akka.Persistence.Sql.Journal.Types;
using LinqToDB;
using LinqToDB.Async;
using LinqToDB.Data;

namespace HarmonyDB.Persistence.Sql;

/// <summary>The sequence numbers of one persistence id in a SQL journal.</summary>
/// <param name="Id">The id.</param>
/// <param name="Highest">The highest number that it has used.</param>
/// <param name="FirstLive">That of its oldest event that is not deleted; null if there is none.</param>
/// <param name="LastLive">That of the newest such event.</param>
/// <param name="Figures">The size of its rows.</param>
internal sealed record IdNumbers(string Id, long Highest, long? FirstLive, long? LastLive, JournalFigures Figures)
{
    /// <summary>Whether it lacks a number between its first and its last event, as after a rejection.</summary>
    public bool HasGaps => LastLive - FirstLive + 1 > Figures.Events;

    /// <summary>The number up to which it has no events.</summary>
    public long DeletedThrough => FirstLive - 1 ?? Highest;

    /// <summary>Those of an id without rows.</summary>
    public static IdNumbers None(string id) => new(id, 0, null, null, default);
}

/// <summary>The statements that read a journal. linq2db translates them for each provider.</summary>
internal sealed class JournalQueries(DataConnection connection)
{
    private const int SqliteRowsAtOnce = 50_000;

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

    public static IQueryable<IdNumbers> Numbers(IQueryable<JournalRow> part) =>
        part.GroupBy(row => row.PersistenceId).Select(rows => new IdNumbers(
            rows.Key,
            rows.Max(row => row.SequenceNumber),
            rows.Min(row => row.Deleted ? null : (long?)row.SequenceNumber),
            rows.Max(row => row.Deleted ? null : (long?)row.SequenceNumber),
            new JournalFigures(
                rows.Max(row => row.Ordering),
                rows.Sum(row => Functions.One()),
                rows.Sum(row => row.Deleted ? 0 : Functions.One()))));

    /// <summary>One row of figures that change with every write and delete; none for an empty table.</summary>
    public static IQueryable<JournalFigures> Figures(IQueryable<JournalRow> part) =>
        part.GroupBy(row => 1).Select(rows => new JournalFigures(
            rows.Max(row => row.Ordering),
            rows.Sum(row => Functions.One()),
            rows.Sum(row => row.Deleted ? 0 : Functions.One())));

    /// <summary>The ids that have a writer whose numbers are not consecutive.</summary>
    public static IQueryable<string> WithInterruptedWriters(IQueryable<JournalRow> part) => part
        .Where(row => !row.Deleted)
        .GroupBy(row => new { row.PersistenceId, row.WriterUuid })
        .Where(rows => rows.Max(row => row.SequenceNumber) - rows.Min(row => row.SequenceNumber) >= rows.LongCount())
        .Select(rows => rows.Key.PersistenceId);

    /// <summary>
    /// The table in parts with whole ids, for statements over all rows. Only SQLite has several, since a statement can
    /// block its writers.
    /// </summary>
    public async IAsyncEnumerable<IQueryable<JournalRow>> PartsAsync([EnumeratorCancellation] CancellationToken token)
    {
        IQueryable<JournalRow> rest = Rows;
        while (SqlDatabase.Is(connection, ProviderName.SQLite)
            && await rest.Select(row => row.PersistenceId).OrderBy(id => id).Skip(SqliteRowsAtOnce)
                .FirstOrDefaultAsync(token).ConfigureAwait(false) is { } last)
        {
            yield return rest.Where(row => Functions.IsAtMost(row.PersistenceId, last));
            rest = Rows.Where(row => Functions.IsAbove(row.PersistenceId, last));
        }

        yield return rest;
    }

    /// <summary>The rows whose id equals both, by the collation of the column.</summary>
    public IQueryable<JournalRow> WithBothIds(string one, string other) =>
        Rows.Where(row => row.PersistenceId == one && row.PersistenceId == other);
}

/// <summary>The size of a SQL journal.</summary>
/// <param name="LastOrdering">The highest ordering.</param>
/// <param name="Rows">All rows.</param>
/// <param name="Events">The rows that are not marked as deleted.</param>
internal readonly record struct JournalFigures(long LastOrdering, long Rows, long Events)
{
    public static JournalFigures Sum(IEnumerable<JournalFigures> parts) => parts.Aggregate(
        default(JournalFigures),
        (a, b) => new(Math.Max(a.LastOrdering, b.LastOrdering), a.Rows + b.Rows, a.Events + b.Events));
}
