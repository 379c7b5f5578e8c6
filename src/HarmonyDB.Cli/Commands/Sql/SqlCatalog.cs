using HarmonyDB.Cli.Errors;
using HarmonyDB.Client;
using HarmonyDB.Collections;

namespace HarmonyDB.Cli.Commands.Sql;

/// <summary>The tables of a source, and their names. SQLite compares names without case, and so does this.</summary>
internal sealed class SqlCatalog
{
    private const string Collections = "collections/";

    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    private readonly SqlSource _source;
    private List<SqlTable> _tables = [];

    private SqlCatalog(SqlSource source) => _source = source;

    /// <summary>False if the user may not list all collections and projections.</summary>
    public bool IsComplete { get; private set; } = true;

    /// <summary>The tables, each under its shortest name.</summary>
    public IEnumerable<(string Name, SqlTable Table)> Tables =>
        from table in _tables
        group table by table.Name.ToUpperInvariant() into same
        from table in same
        let isUsable = same.Count() == 1 && !same.Key.StartsWith("SQLITE_", StringComparison.Ordinal)
        select (isUsable ? table.Name : table.FullName, table);

    /// <summary>The tables that a copy of all has. That of snapshots can be far larger than the rest.</summary>
    public IEnumerable<(string Name, SqlTable Table)> Listed => Tables.Where(t => t.Table is not SnapshotsTable);

    /// <summary>Lists the tables. That fixes the revision, and then the end of the journal.</summary>
    public static async Task<SqlCatalog> ReadAsync(SqlSource source, CancellationToken cancellationToken)
    {
        var catalog = new SqlCatalog(source);
        var states = new RangeRequest(ProjectionKeys.AllStates, RangeEnd.OfPrefix(ProjectionKeys.AllStates));
        IEnumerable<StoredProjection> projections = [];
        await catalog.IfPermittedAsync(
            async () => projections = StoredProjection.Split(await source.Keys.RangeAsync(states, cancellationToken)));
        Task<JournalStatistics> end = source.Journal.StatisticsAsync(cancellationToken);
        await ((Task)end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        catalog._tables.AddRange(new KeysTable(source), new EventsTable(source, end));
        await catalog.IfPermittedAsync(() => catalog.AddAsync(Collections, warning: null, cancellationToken));
        foreach (StoredProjection projection in projections)
        {
            string owner = $"{projection.Keys.Name}/{projection.Keys.Version}/";
            byte[] parked = projection.Keys.Parked;
            string? warning = WarningOf(projection);
            await catalog.IfPermittedAsync(async () =>
            {
                var count = new RangeRequest(parked, RangeEnd.OfPrefix(parked)) { CountOnly = true };
                bool hasParked = (await source.Keys.RangeAsync(count, cancellationToken)).Count > 0;
                warning ??= hasParked ? "It lacks the events that its projection has parked." : null;
                await catalog.AddAsync(owner, warning, cancellationToken);
            });
        }

        // A collection keeps the short name, which it had before this table existed.
        var snapshots = new SnapshotsTable(source, end);
        bool isTaken = catalog._tables.Any(table => Names.Equals(table.Name, snapshots.Name));
        catalog._tables.Add(isTaken ? snapshots with { Name = snapshots.FullName } : snapshots);

        // Full names that differ only in case get a number.
        catalog._tables =
        [
            .. catalog._tables.GroupBy(table => table.FullName, Names).SelectMany(same => same.Count() == 1
                ? same
                : same.Select((table, i) => table with { FullName = $"{table.FullName}#{i + 1}" })),
        ];
        return catalog;
    }

    /// <summary>A name as it is written in SQL.</summary>
    public static string Quote(string name) => $"\"{name.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";

    /// <summary>The tables that a name may mean. <c>keys</c> and <c>events</c> come first.</summary>
    public async Task<SqlTable[]> FindAsync(string name, CancellationToken cancellationToken)
    {
        SqlTable[] found = [.. _tables.Where(t => Names.Equals(t.FullName, name) || Names.Equals(t.Name, name))];
        if (IsComplete)
        {
            return found;
        }

        if (found is [SnapshotsTable] && Names.Equals(name, found[0].Name))
        {
            await IfPermittedAsync(
                async () => found = await FindUnlistedAsync(name, cancellationToken) is [var own] ? [own] : found);
        }

        return found is [] ? await FindUnlistedAsync(name, cancellationToken) : found;
    }

    // A user may have permission for single collections.
    private async Task<SqlTable[]> FindUnlistedAsync(string name, CancellationToken cancellationToken)
    {
        int start = name.LastIndexOf('/') + 1;
        CollectionInspector inspector = InspectorOf(start == 0 ? Collections : name[..start]);
        return await inspector.DescribeAsync(name[start..], cancellationToken) is { } summary
            ? [new CollectionTable(name, inspector, summary, Warning: null)]
            : [];
    }

    private static string? WarningOf(StoredProjection stored)
    {
        try
        {
            if (stored.Dropping is not null)
            {
                return "Its projection is being dropped.";
            }

            if (stored.Paused is not null)
            {
                return "Its projection is paused.";
            }

            if (stored.Failure is not null)
            {
                return "Its projection is failing.";
            }

            if (stored.Checkpoint is { } saved && ProjectionJson.DecodeCheckpoint(saved).HasCaughtUp)
            {
                return null;
            }

            return "Its projection has not caught up yet.";
        }
        catch (InvalidDataException e)
        {
            return e.Message;
        }
    }

    private CollectionInspector InspectorOf(string owner) =>
        new(_source.Keys, owner == Collections ? CollectionKeys.Root : ProjectionKeys.AllData + owner);

    private async Task AddAsync(string owner, string? warning, CancellationToken cancellationToken)
    {
        CollectionInspector inspector = InspectorOf(owner);
        await foreach (CollectionSummary summary in inspector.ListAsync(null, counts: false, cancellationToken))
        {
            _tables.Add(new CollectionTable(owner + summary.Name, inspector, summary, warning));
        }
    }

    private async Task IfPermittedAsync(Func<Task> read)
    {
        try
        {
            await read();
        }
        catch (HarmonyException e) when (RequestFailure.Of(e) is { Kind: FailureKind.Denied })
        {
            IsComplete = false;
        }
    }
}
