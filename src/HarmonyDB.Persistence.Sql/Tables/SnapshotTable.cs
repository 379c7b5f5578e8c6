using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Db;
using Akka.Persistence.Sql.Snapshot;
using LinqToDB;
using LinqToDB.Data;
using LinqToDB.Mapping;

namespace HarmonyDB.Persistence.Sql;

/// <summary>A row of a snapshot store, with its time in UTC ticks on every provider.</summary>
internal sealed class SnapshotRow
{
    public string PersistenceId { get; set; } = "";

    public long SequenceNumber { get; set; }

    public long Created { get; set; }

    public byte[]? Payload { get; set; }

    public string? Manifest { get; set; }

    public int? SerializerId { get; set; }
}

/// <summary>The table of a snapshot store.</summary>
internal sealed class SnapshotTable : PluginTables
{
    private readonly SnapshotConfig _settings;

    // The plugin uses a column of dates on SQL Server, and one of ticks elsewhere.
    private bool _hasDates;

    public SnapshotTable(SqlPlugin plugin, SqlDatabase database)
        : this(plugin, database, new SnapshotConfig(plugin.Section))
    {
    }

    private SnapshotTable(SqlPlugin plugin, SqlDatabase database, SnapshotConfig settings)
        : base(plugin, database, new(settings.TableConfig.SchemaName, settings.TableConfig.SnapshotTable.Name))
    {
        _settings = settings;
        _hasDates = plugin.ProviderName.Contains(ProviderName.SqlServer, StringComparison.OrdinalIgnoreCase);
    }

    /// <inheritdoc/>
    public override IEnumerable<TableShape> Existing => Shape is null ? [] : [Shape];

    private SnapshotTableColumnNames Columns => _settings.TableConfig.SnapshotTable.ColumnNames;

    /// <inheritdoc/>
    public override async Task SurveyAsync(CancellationToken cancellationToken)
    {
        Shape = await Database.DescribeAsync(Name, cancellationToken).ConfigureAwait(false);
        RequireColumns(Shape, Columns.PersistenceId, Columns.SequenceNumber, Columns.Created);
        RequireColumns(Shape, Columns.Snapshot, Columns.SerializerId, Columns.Manifest);
        RequireBinary(Columns.Snapshot);
        if (Shape is not null)
        {
            _hasDates = Shape[Columns.Created]!.DataType == typeof(DateTime);
        }
    }

    /// <summary>A connection that maps <see cref="SnapshotRow"/> to the table.</summary>
    public DataConnection Open() => Database.Open(mapping =>
    {
        PropertyMappingBuilder<SnapshotRow, long> created = Name.Map<SnapshotRow>(mapping)
            .Property(row => row.PersistenceId).HasColumnName(Columns.PersistenceId).IsNullable(false)
            .Property(row => row.SequenceNumber).HasColumnName(Columns.SequenceNumber)
            .Property(row => row.Payload).HasColumnName(Columns.Snapshot)
            .Property(row => row.Manifest).HasColumnName(Columns.Manifest)
            .Property(row => row.SerializerId).HasColumnName(Columns.SerializerId)
            .Property(row => row.Created).HasColumnName(Columns.Created);
        if (_hasDates)
        {
            created.HasConversion(ticks => new DateTime(ticks), date => date.Ticks).HasDataType(DataType.DateTime2);
        }
    });

    /// <inheritdoc/>
    protected override async Task CreateTablesAsync(CancellationToken cancellationToken)
    {
        const TableOptions IfNew = TableOptions.CreateIfNotExists;
        SnapshotConfig settings = Plugin.DataOptions is { } options ? _settings.WithDataOptions(options) : _settings;
        AkkaDataConnection connection = new AkkaPersistenceDataConnectionFactory(settings).GetConnection();
        await using var disposal = connection.ConfigureAwait(false);
        string? indexes = settings.GenerateSnapshotFooter();
        Task creation = connection.UseDateTime
            ? connection.CreateTableAsync<DateTimeSnapshotRow>(IfNew, indexes, cancellationToken)
            : connection.CreateTableAsync<LongSnapshotRow>(IfNew, indexes, cancellationToken);
        await creation.ConfigureAwait(false);
    }
}
