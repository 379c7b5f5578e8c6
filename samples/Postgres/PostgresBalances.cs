using HarmonyDB.Persistence;
using Npgsql;

namespace HarmonyDB.Samples.Postgres;

/// <summary>The event of a deposit.</summary>
public sealed record Deposited(long Amount);

/// <summary>
/// Adds up deposits in PostgreSQL, exactly once: each transaction changes the balances and the position together. To
/// use it, copy this file, register an <see cref="NpgsqlDataSource"/>, and call <c>WithHarmonyProjection</c>.
/// </summary>
/// <param name="postgres">The target.</param>
public sealed class PostgresBalances(NpgsqlDataSource postgres) : ExternalProjection("postgres-balances")
{
    /// <inheritdoc/>
    public override async Task<long?> LoadPositionAsync(CancellationToken cancellationToken)
    {
        await using NpgsqlCommand load = postgres.CreateCommand("""
            CREATE TABLE IF NOT EXISTS balances (account text PRIMARY KEY, balance bigint NOT NULL);
            CREATE TABLE IF NOT EXISTS balances_position (id int PRIMARY KEY, position bigint NOT NULL);
            INSERT INTO balances_position VALUES (1, 0) ON CONFLICT DO NOTHING;
            SELECT position FROM balances_position;
            """);
        return (long?)await load.ExecuteScalarAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override async Task HandleAsync(ProjectionBatch batch, CancellationToken cancellationToken)
    {
        await using NpgsqlConnection connection = await postgres.OpenConnectionAsync(cancellationToken);
        await using NpgsqlTransaction transaction = await connection.BeginTransactionAsync(cancellationToken);

        // The row's lock makes an old and a new owner take turns, and the condition rejects the second of them.
        await using var move = new NpgsqlCommand(
            "UPDATE balances_position SET position = $1 WHERE position = $2", connection);
        move.Parameters.AddWithValue(batch.Through);
        move.Parameters.AddWithValue(batch.After);
        if (await move.ExecuteNonQueryAsync(cancellationToken) != 1)
        {
            throw new InvalidOperationException($"The target is no longer at position {batch.After}.");
        }

        await using var add = new NpgsqlCommand(
            """
            INSERT INTO balances SELECT account, sum(amount) FROM unnest($1, $2) AS d(account, amount) GROUP BY account
            ON CONFLICT (account) DO UPDATE SET balance = balances.balance + excluded.balance
            """,
            connection);
        var deposits = batch.Events.Where(envelope => envelope.Event is Deposited).ToList();
        add.Parameters.AddWithValue(deposits.Select(envelope => envelope.PersistenceId).ToArray());
        add.Parameters.AddWithValue(deposits.Select(envelope => ((Deposited)envelope.Event).Amount).ToArray());
        await add.ExecuteNonQueryAsync(cancellationToken);
        await transaction.CommitAsync(cancellationToken);
    }
}
