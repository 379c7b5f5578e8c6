using System.Text.RegularExpressions;
using Akka.Configuration;
using HarmonyDB.Persistence.Sql;
using LinqToDB;
using LinqToDB.Data;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

/// <summary>The statements of a move as linq2db generates them for SQL Server, which no test can start.</summary>
public sealed partial class SqlServerStatementTests
{
    private static readonly Application Settings = new(ConfigurationFactory.ParseString("""
        akka.persistence.journal.sql {
          connection-string = "Server=127.0.0.1,1", provider-name = "SqlServer.2019"
          table-mapping = sql-server, tag-write-mode = Both, delete-compatibility-mode = on
        }
        akka.persistence.snapshot-store.sql {
          connection-string = "Server=127.0.0.1,1", provider-name = "SqlServer.2019", table-mapping = sql-server
        }
        """));

    [GeneratedRegex(@"\s+")]
    private static partial Regex Spaces { get; }

    [GeneratedRegex(@"\[(rows?_1|t1|tag)\]\.|(?<=\]) \[(rows?_1|t1|tag)\]")]
    private static partial Regex Aliases { get; }

    [Fact]
    public void Journal_IsReadByItsKey_WithoutFeaturesOfOtherDialects()
    {
        var plugin = new SqlPlugin(Settings, "akka.persistence.journal.sql", isJournal: true);
        using DataConnection connection = new JournalTables(plugin, new SqlDatabase(plugin.ReadDataOptions())).Open();
        var queries = new JournalQueries(connection);

        Assert.Equal(
            "SELECT * FROM [dbo].[Event Journal] WHERE 1 = 0",
            SqlDatabase.DescriptionOf(connection, new TableName("dbo", "Event Journal")));
        Assert.Equal(
            "SELECT TOP (@take) [Ordering], [Timestamp], [IsDeleted], [PersistenceId], [SequenceNr], [Payload], "
            + "[Tags], [Manifest], [SerializerId] FROM [dbo].[EventJournal] "
            + "WHERE [Ordering] > @after AND [Ordering] <= @through AND [IsDeleted] = 0 ORDER BY [Ordering]",
            TextOf(queries.Page(1, 2, 3)));
        Assert.Equal(
            "SELECT [ordering_id], [tag] FROM [dbo].[tags] WHERE [ordering_id] >= @first AND [ordering_id] <= @last",
            TextOf(queries.Tags(1, 2)));
        Assert.Equal(
            "SELECT [PersistenceId], MAX([SequenceNr]), MIN(IIF([IsDeleted] = 1, NULL, [SequenceNr])), "
            + "MAX(IIF([IsDeleted] = 1, NULL, [SequenceNr])), MAX([Ordering]), SUM(CAST(1 AS BIGINT)), "
            + "SUM(IIF([IsDeleted] = 1, 0, CAST(1 AS BIGINT))) FROM [dbo].[EventJournal] GROUP BY [PersistenceId]",
            TextOf(JournalQueries.Numbers(queries.Rows)));
        Assert.Equal(
            "SELECT MAX([Ordering]), SUM(CAST(1 AS BIGINT)), SUM(IIF([IsDeleted] = 1, 0, CAST(1 AS BIGINT))) "
            + "FROM [dbo].[EventJournal]",
            TextOf(JournalQueries.Figures(queries.Rows)));
        Assert.Equal("SELECT [PersistenceId], [SequenceNr] FROM [dbo].[Metadata]", TextOf(queries.MetadataRows));
        Assert.Equal(
            "SELECT [Ordering] FROM [dbo].[EventJournal] WHERE [PersistenceId] = @one AND [PersistenceId] = @other",
            TextOf(queries.WithBothIds("a", "A").Select(row => row.Ordering)));
    }

    [Fact]
    public void Snapshots_HaveDatesOfFullPrecision_AndUnicodeIds()
    {
        var plugin = new SqlPlugin(Settings, "akka.persistence.snapshot-store.sql", isJournal: false);
        var table = new SnapshotTable(plugin, new SqlDatabase(plugin.ReadDataOptions()));
        using DataConnection connection = table.Open();
        var reader = new SnapshotReader(table, connection, new RowSerializers(Settings), default);
        long ticks = new DateTime(2026, 1, 2, 3, 4, 5).Ticks + 1234567;

        Assert.Equal(
            "SELECT [PersistenceId], [SequenceNr], [Timestamp] FROM [dbo].[SnapshotStore]", TextOf(reader.Heads));
        Assert.Contains("DATALENGTH([Snapshot])", TextOf(reader.Sizes), StringComparison.Ordinal);
        Assert.EndsWith(
            "FROM [dbo].[SnapshotStore] WHERE [PersistenceId] IN (N'é', N'it''s')",
            TextOf(reader.RowsOf(["é", "it's"])),
            StringComparison.Ordinal);
        Assert.Contains(
            "DATETIME2FROMPARTS(2026, 1, 2, 3, 4, 5, 1234567, 7)",
            reader.Rows.Value(row => row.Created, ticks).ToSqlQuery(new() { InlineParameters = true }).Sql,
            StringComparison.Ordinal);
    }

    private static string TextOf<T>(IQueryable<T> query) =>
        Aliases.Replace(Spaces.Replace(query.ToSqlQuery().Sql, " "), "").Trim();
}
