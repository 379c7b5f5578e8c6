namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>A table that can be loaded.</summary>
/// <param name="FullName">A name that no other table has.</param>
/// <param name="Name">Its short name, which other tables may have too.</param>
/// <param name="Columns">The column definitions, separated by commas.</param>
internal abstract record SqlTable(string FullName, string Name, string Columns)
{
    /// <summary>Whether a number without a fraction is known to be an integer. Ask after the rows were read.</summary>
    public virtual bool HasTypedNumbers => false;

    /// <summary>About how many rows it has; 0 if that is not known.</summary>
    public abstract Task<long> CountAsync(CancellationToken cancellationToken);

    /// <summary>Binds the values of each row to a statement, and then calls an action.</summary>
    /// <returns>A warning about the rows; null for none.</returns>
    public abstract Task<string?> ReadAsync(SqlStatement row, Action endRow, CancellationToken cancellationToken);
}
