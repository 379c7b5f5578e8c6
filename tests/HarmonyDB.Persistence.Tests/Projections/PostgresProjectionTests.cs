using Akka.Actor;
using HarmonyDB.Samples.Postgres;
using HarmonyDB.Testing;
using Npgsql;
using Xunit;

namespace HarmonyDB.Persistence.Tests;

[Trait("Speed", "Slow")]
public sealed class PostgresProjectionTests
{
    [PostgresFact]
    public async Task Example_WithLostRepliesAnOldOwnerAndAnEmptiedTarget_CountsEachDepositOnce()
    {
        using var server = new PostgresServer(Path.GetTempPath());
        await using var postgres = NpgsqlDataSource.Create(server.ConnectionString);
        await using var nodes = new TestNodes();
        ActorSystem system = await nodes.StartLocalAsync();
        var example = new PostgresBalances(postgres);
        var unreliable = new LosesEveryOtherReply(example);
        var projections = new HarmonyProjections(system);
        projections.Start(unreliable);

        for (int round = 0; round < 6; round++)
        {
            await Task.WhenAll(Enumerable.Range(0, 3).Select(account => new Plugins(system)
                .WriteAsync($"a{account}", (3 * round) + 1, new Deposited(1), "another event", new Deposited(100))));
            await projections.WaitForAsync(example.Name);
        }

        // An old owner wakes up with a batch that the target has already.
        await Assert.ThrowsAsync<InvalidOperationException>(() => example.HandleAsync(unreliable.First!, default));
        Assert.Equal("a0=606 a1=606 a2=606", await BalancesAsync());

        await postgres.CreateCommand("DROP TABLE balances, balances_position").ExecuteNonQueryAsync();
        await new Plugins(system).WriteAsync("a0", 19, new Deposited(1));
        await projections.WaitForAsync(example.Name);
        Assert.Equal("a0=607 a1=606 a2=606", await BalancesAsync());

        Task<object?> BalancesAsync() => postgres
            .CreateCommand("SELECT string_agg(account || '=' || balance, ' ' ORDER BY account) FROM balances")
            .ExecuteScalarAsync();
    }

    private sealed class LosesEveryOtherReply(ExternalProjection inner) : ExternalProjection(inner.Name)
    {
        private int _batches;

        public ProjectionBatch? First { get; private set; }

        public override Task<long?> LoadPositionAsync(CancellationToken cancellationToken) =>
            inner.LoadPositionAsync(cancellationToken);

        public override async Task HandleAsync(ProjectionBatch batch, CancellationToken cancellationToken)
        {
            First ??= batch;
            await inner.HandleAsync(batch, cancellationToken);
            if (++_batches % 2 == 1)
            {
                throw new IOException("The commit's reply was lost.");
            }
        }
    }

    private sealed class PostgresFactAttribute : FactAttribute
    {
        public PostgresFactAttribute() =>
            Skip = PostgresServer.Programs is null ? "PostgreSQL is not installed." : null;
    }
}
