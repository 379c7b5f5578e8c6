using System.Data.Common;
using LinqToDB.Data;
using LinqToDB.DataProvider.SqlServer;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Repeats reads after a transient error of the database, such as a failover.</summary>
internal static class SqlRetries
{
    // With doubling pauses, about a minute.
    private const int MaxRetries = 8;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(250);

    /// <summary>Runs a read that can start again. It is not repeated in a transaction, which the error ends.</summary>
    public static async Task<T> ReadAsync<T>(
        this DataConnection connection, Func<Task<T>> read, CancellationToken token)
    {
        bool isInTransaction = connection.Transaction is not null;
        for (int retries = 0; ; retries++)
        {
            try
            {
                return await read().ConfigureAwait(false);
            }
            catch (DbException e) when (!isInTransaction && retries < MaxRetries
                && (e.IsTransient || SqlServerTransientExceptionDetector.ShouldRetryOn(e)))
            {
                await connection.CloseAsync().ConfigureAwait(false);
                await Task.Delay(FirstPause * (1 << retries), token).ConfigureAwait(false);
            }
        }
    }
}
