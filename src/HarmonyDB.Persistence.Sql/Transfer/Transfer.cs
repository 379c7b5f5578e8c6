using LinqToDB.Data;

namespace HarmonyDB.Persistence.Sql;

/// <summary>What all transfers of a run share.</summary>
internal sealed record MoveContext(MoveOutput Output, RowSerializers Serializers, CancellationToken Token)
{
    /// <summary>The name after <c>--skip</c> that sets <see cref="AllowsPurges"/>.</summary>
    public const string Purged = "purged";

    /// <summary>Whether ids and snapshots that HarmonyDB lacks count as removed by the application.</summary>
    public bool AllowsPurges => IsAfterSwitch && Skipped.Contains(Purged);

    /// <summary>Whether HarmonyDB is the source.</summary>
    public bool IsBack { get; init; }

    /// <summary>Whether what an earlier run has compared is only counted.</summary>
    public bool IsLastRun { get; init; }

    /// <summary>Whether the application may have changed HarmonyDB since the move.</summary>
    public bool IsAfterSwitch { get; init; }

    /// <summary>Whether the way back keeps the events' offsets.</summary>
    public bool KeepsOffsets { get; init; }

    /// <summary>The names after <c>--skip</c>.</summary>
    public required IReadOnlySet<string> Skipped { get; init; }

    public ConvertedPayloads Converted { get; } = new(() => Serializers.System);

    /// <summary>Whether a row has a stored payload, as it is or as the way back has converted it.</summary>
    public bool HasPayload(StoredPayload row, StoredPayload stored) => RawPayload.Of(row).IsStoredAs(stored)
        || ((IsBack || row.SerializerId != stored.SerializerId) && Converted.IsConversion(row, stored));
}

/// <summary>The outcome of a comparison.</summary>
/// <param name="Compared">What was compared, in words.</param>
/// <param name="Difference">The first difference that writes during the run could explain; null if none.</param>
internal sealed record Comparison(string Compared, string? Difference)
{
    /// <summary>What was left out, in words; null for nothing.</summary>
    public string? NotCompared { get; init; }

    /// <summary>The failure for a difference that no write explains.</summary>
    public static MoveException Failure(string difference, SqlPlugin plugin) => new(
        $"The databases differ: {difference}. The source is unchanged. Move it again, into a new --data-dir, or into "
        + $"another journal with --journal {plugin.Identifier}=NAME. A purged journal keeps its offsets, and will "
        + "not do.");
}

/// <summary>The steps of a run for one SQL plugin and its journal in HarmonyDB.</summary>
internal abstract class Transfer(PluginTables tables, DataConnection connection) : IAsyncDisposable
{
    public PluginTables Tables => tables;

    protected DataConnection Connection => connection;

    /// <summary>The persistence ids of the tables, as of the survey.</summary>
    public abstract IReadOnlyCollection<string> Ids { get; }

    /// <summary>Reads what the tables have now. It needs no database of HarmonyDB.</summary>
    public abstract Task SurveyAsync();

    /// <summary>Takes the ids of the other kind of plugin, whose actors use both.</summary>
    /// <exception cref="MoveException">The tables have one of them under another spelling.</exception>
    public abstract Task CheckIdsAsync(IEnumerable<string> others);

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
        await SurveyAsync().ConfigureAwait(false);
        Comparison comparison = await CompareAsync(store).ConfigureAwait(false);
        if (comparison.Difference is null)
        {
            await transaction.CommitAsync(token).ConfigureAwait(false);
        }

        return comparison;
    }

    /// <summary>Runs a step, and then returns the connection to its pool, which may be small.</summary>
    public async Task RunAsync(Func<Task> step)
    {
        await step().ConfigureAwait(false);
        await connection.CloseAsync().ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => connection.DisposeAsync();

    /// <summary>Runs before the transaction, which a statement that creates a table would end on MySQL.</summary>
    protected virtual Task PrepareBackAsync(PluginStore store) => Task.CompletedTask;

    /// <summary>Inserts the rows.</summary>
    protected abstract Task FillAsync(PluginStore store);
}
