using System.Data.Common;
using HarmonyDB.Persistence.Sql;
using LinqToDB;
using LinqToDB.Data;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

public sealed class SqlRetriesTests
{
    [Theory]
    [InlineData(true, false, 2)]
    [InlineData(true, true, 1)]
    [InlineData(false, false, 1)]
    public async Task Read_IsRepeated_OnlyAfterATransientErrorOutsideATransaction(
        bool isTransient, bool isInTransaction, int expected)
    {
        await using var connection =
            new DataConnection(new DataOptions().UseConnectionString(ProviderName.SQLiteMS, "Data Source=:memory:"));
        await (isInTransaction ? connection.BeginTransactionAsync() : Task.CompletedTask);
        int reads = 0;

        Exception? failure = await Record.ExceptionAsync(() => connection.ReadAsync(
            () => ++reads == 1 ? throw new Failover(isTransient) : connection.ExecuteAsync<int>("SELECT 1"), default));

        Assert.Equal((expected, expected == 1), (reads, failure is Failover));
    }

    private sealed class Failover(bool isTransient) : DbException
    {
        public override bool IsTransient => isTransient;
    }
}
