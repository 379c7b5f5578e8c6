using HarmonyDB.Persistence;
using Microsoft.EntityFrameworkCore;

namespace HarmonyDB.Samples.EntityFramework;

/// <summary>The event of a deposit.</summary>
public sealed record Deposited(long Amount);

/// <summary>
/// Adds up deposits with Entity Framework Core, exactly once. To use it, copy this file, and call
/// <c>AddDbContext</c> and <c>WithHarmonyProjection</c>. Each attempt gets a new context.
/// </summary>
public sealed class SqlBalances(Bank bank) : ExternalProjection("sql-balances")
{
    public override async Task<long?> LoadPositionAsync(CancellationToken cancellationToken) =>
        (await bank.Positions.FindAsync([Name], cancellationToken))?.Value ?? 0;

    public override async Task HandleAsync(ProjectionBatch batch, CancellationToken cancellationToken)
    {
        Position position = await bank.Positions.FindAsync([Name], cancellationToken)
            ?? bank.Add(new Position { Id = Name }).Entity;
        position.Value = position.Value == batch.After
            ? batch.Through
            : throw new InvalidOperationException($"The target is no longer at position {batch.After}.");
        foreach (var envelope in batch.Events)
        {
            if (envelope.Event is Deposited deposited)
            {
                Account account = await bank.Accounts.FindAsync([envelope.PersistenceId], cancellationToken)
                    ?? bank.Add(new Account { Id = envelope.PersistenceId }).Entity;
                account.Balance += deposited.Amount;
            }
        }

        // One transaction. Position.Value is a concurrency token, so of an old and a new owner only one succeeds.
        await bank.SaveChangesAsync(cancellationToken);
    }
}

/// <summary>The target.</summary>
public sealed class Bank(DbContextOptions<Bank> options) : DbContext(options)
{
    public DbSet<Account> Accounts => Set<Account>();

    public DbSet<Position> Positions => Set<Position>();
}

/// <summary>The sum of one persistence id's deposits.</summary>
public sealed class Account
{
    public required string Id { get; init; }

    public long Balance { get; set; }
}

/// <summary>How far a projection has got.</summary>
public sealed class Position
{
    public required string Id { get; init; }

    [System.ComponentModel.DataAnnotations.ConcurrencyCheck]
    public long Value { get; set; }
}
