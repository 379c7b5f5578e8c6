using LinqToDB.Data;

namespace HarmonyDB.Persistence.Sql;

/// <summary>What all transfers of a run share.</summary>
internal sealed record MoveContext(MoveOutput Output, RowSerializers Serializers, CancellationToken Token)
{
    /// <summary>Whether HarmonyDB is the source.</summary>
    public bool IsBack { get; init; }

    /// <summary>The names after <c>--skip</c>.</summary>
    public required IReadOnlySet<string> Skipped { get; init; }
}

/// <summary>The outcome of a comparison.</summary>
/// <param name="Compared">What was compared, in words.</param>
/// <param name="Difference">The first difference that writes during the run could explain; null if none.</param>
internal sealed record Comparison(string Compared, string? Difference)
{
    /// <summary>The failure for a difference that no write explains.</summary>
    public static MoveException Failure(string difference) => new(
        $"The databases differ: {difference}. The source is unchanged. Move it again, into an empty target.");
}

/// <summary>The steps of a run for one SQL plugin and its journal in HarmonyDB.</summary>
internal abstract class Transfer(PluginTables tables, DataConnection connection) : IAsyncDisposable
{
    public PluginTables Tables => tables;

    protected DataConnection Connection => connection;

    /// <summary>Reads what the tables have now. It needs no database of HarmonyDB.</summary>
    /// <param name="journalIds">The persistence ids of the journals that were surveyed before.</param>
    public abstract Task SurveyAsync(IEnumerable<string> journalIds);

    /// <summary>Whether the tables were written since their survey.</summary>
    public abstract Task<bool> HasChangedAsync();

    /// <summary>Checks what a move in would copy, and returns its size in words. It writes nothing.</summary>
    /// <param name="store">The target; null if there is none yet.</param>
    public abstract Task<string> CheckAsync(PluginStore? store);

    /// <summary>Copies into HarmonyDB what it lacks, and compares the two.</summary>
    public abstract Task<Comparison> MoveInAsync(PluginStore store);

    /// <summary>Compares the two, and changes neither.</summary>
    public abstract Task<Comparison> CompareAsync(PluginStore store);

    /// <summary>Whether the tables have any row.</summary>
    public abstract Task<bool> HasRowsAsync();

    /// <summary>Fills the empty tables in one transaction, which commits only if they are then equal.</summary>
    public async Task<Comparison> MoveBackAsync(PluginStore store, CancellationToken token)
    {
        await PrepareBackAsync(store).ConfigureAwait(false);
        DataConnectionTransaction transaction = await connection.BeginTransactionAsync(token).ConfigureAwait(false);
        await using var disposal = transaction.ConfigureAwait(false);
        await FillAsync(store).ConfigureAwait(false);
        await SurveyAsync([]).ConfigureAwait(false);
        Comparison comparison = await CompareAsync(store).ConfigureAwait(false);
        if (comparison.Difference is null)
        {
            await transaction.CommitAsync(token).ConfigureAwait(false);
        }

        return comparison;
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => connection.DisposeAsync();

    /// <summary>Runs before the transaction, which a statement that creates a table would end on MySQL.</summary>
    protected virtual Task PrepareBackAsync(PluginStore store) => Task.CompletedTask;

    /// <summary>Inserts the rows.</summary>
    protected abstract Task FillAsync(PluginStore store);
}
