using System.Reflection;
using Akka.Configuration;
using Akka.Persistence.Sql;
using Akka.Persistence.Sql.Config;
using Akka.Persistence.Sql.Db;
using Akka.Persistence.Sql.Journal.Types;
using HarmonyDB.Configuration;
using LinqToDB;
using LinqToDB.Data;

namespace HarmonyDB.Persistence.Sql;

/// <summary>One of the application's journals or snapshot stores of Akka.Persistence.Sql.</summary>
internal sealed class SqlPlugin
{
    /// <summary>Reads the section at a path.</summary>
    public SqlPlugin(Application application, string path, bool isJournal)
    {
        Config defaults =
            isJournal ? SqlPersistence.DefaultJournalConfiguration : SqlPersistence.DefaultSnapshotConfiguration;
        Config given = application.Config.GetConfig(path) ?? Config.Empty;
        Path = path;
        IsJournal = isJournal;
        Section = given.WithFallback(defaults);
        HasOwnSeparator = given.HasPath("tag-separator");
        HasOwnDao = Section.GetString("dao").Split(',')[0] != defaults.GetString("dao").Split(',')[0];
        DataOptions = DataOptionsOf(application, Section.GetString("plugin-id"));
    }

    /// <summary>Its plugin id, such as <c>akka.persistence.journal.sql</c>.</summary>
    public string Path { get; }

    /// <summary>The last part of <see cref="Path"/>.</summary>
    public string Identifier => Path[(Path.LastIndexOf('.') + 1)..];

    public bool IsJournal { get; }

    /// <summary>The part of its path that names its kind.</summary>
    public string Kind => KindOf(IsJournal);

    /// <summary>Its settings, with the plugin's defaults.</summary>
    public Config Section { get; }

    /// <summary>The options that the application gives it in place of a connection string, if any.</summary>
    public DataOptions? DataOptions { get; }

    public bool HasOwnSeparator { get; }

    public bool HasOwnDao { get; }

    /// <summary>Whether it has a database. The plugin's defaults add a section without one to every system.</summary>
    public bool IsConfigured => DataOptions is not null || Section.GetString("connection-string") is [_, ..];

    /// <summary>The connection string in its settings; null if a factory of the application's has it.</summary>
    public string? ConnectionString =>
        DataOptions is null ? Section.GetString("connection-string") : DataOptions.ConnectionOptions.ConnectionString;

    /// <summary>linq2db's name for its provider.</summary>
    public string ProviderName => DataOptions?.ConnectionOptions.ProviderName ?? Section.GetString("provider-name");

    public static string KindOf(bool isJournal) => isJournal ? "journal" : "snapshot-store";

    /// <summary>The options with which the plugin connects. A provider may ask the server for its version.</summary>
    public DataOptions ReadDataOptions()
    {
        // Journals and snapshot stores choose their provider in the same way.
        var settings = new JournalConfig(ConfigurationFactory.ParseString($"""
            connection-string = {HoconText.Quote(Section.GetString("connection-string") ?? "")}
            provider-name = {HoconText.Quote(Section.GetString("provider-name") ?? "")}
            use-clone-connection = off
            """).WithFallback(SqlPersistence.DefaultJournalConfiguration));
        var factory = new AkkaPersistenceDataConnectionFactory(
            DataOptions is null ? settings : settings.WithDataOptions(DataOptions));
        using AkkaDataConnection connection = factory.GetConnection();
        return ((DataConnection)connection.GetTable<JournalRow>().DataContext).Options;
    }

    private static DataOptions? DataOptionsOf(Application application, string? pluginId)
    {
        if (pluginId is not null && application.SetupOf<MultiDataOptionsSetup>() is { } several
            && several.TryGetDataOptionsFor(pluginId, out DataOptions? own))
        {
            return own;
        }

        if (application.SetupOf<DataOptionsSetup>() is not { } shared)
        {
            return null;
        }

        // That setup does not publish its options.
        PropertyInfo options = typeof(DataOptionsSetup)
            .GetProperty(nameof(DataOptions), BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            ?? throw new MoveException("DataOptionsSetup cannot be read. Use MultiDataOptionsSetup in its place.");
        return (DataOptions?)options.GetValue(shared);
    }
}
