using System.Text;
using Akka.Configuration;
using Akka.Persistence.Hosting;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence;

/// <summary>
/// A journal, for Akka.Hosting. It brings the read journal <c>akka.persistence.query.journal.IDENTIFIER</c>.
/// </summary>
/// <param name="isDefaultPlugin">Whether actors that name no journal use it; false for a second one.</param>
/// <param name="identifier">The name of its section under <c>akka.persistence.journal</c>.</param>
public sealed class HarmonyJournalOptions(
    bool isDefaultPlugin = true, string identifier = PluginSettings.DefaultIdentifier)
    : JournalOptions(isDefaultPlugin)
{
    /// <inheritdoc/>
    public override string Identifier { get; set; } = identifier;

    /// <summary><c>database</c>: the name of a database of <c>WithHarmonyDb</c>. Default: the unnamed one.</summary>
    public string? Database { get; set; }

    /// <summary>
    /// <c>journal-name</c>: keeps the data apart from that of other journals in the database. Default: empty for the
    /// identifier <c>harmony</c>, else the identifier.
    /// </summary>
    public string? JournalName { get; set; }

    /// <summary>
    /// <c>compress</c>: whether new payloads of 512 bytes or more are stored compressed. Reading them needs no setting.
    /// Default: false, which leaves it to the HOCON setting.
    /// </summary>
    public bool Compress { get; set; }

    /// <summary>The path of its read journal.</summary>
    public string QueryPluginId => $"akka.persistence.query.journal.{Identifier}";

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig => PluginSettings.Defaults.GetConfig(HarmonyPersistence.JournalId);

    /// <summary>The settings of those options that are set.</summary>
    internal static string Hocon(string? database, string? journalName, bool compress) =>
        (compress ? "compress = on\n" : "")
        + (database is null ? "" : $"database = {HarmonyDbOptions.Quote(database)}\n")
        + (journalName is null ? "" : $"journal-name = {HarmonyDbOptions.Quote(journalName)}\n");

    /// <inheritdoc/>
    protected override StringBuilder Build(StringBuilder sb)
    {
        string readJournal = $$"""
            {{QueryPluginId}} {
              class = "{{typeof(HarmonyReadJournalProvider).FullName}}, HarmonyDB.Persistence"
              write-plugin = "{{PluginId}}"
            }
            """;
        return base.Build(sb.Append(Hocon(Database, JournalName, Compress))).AppendLine(readJournal);
    }
}

/// <summary>A snapshot store, for Akka.Hosting.</summary>
/// <param name="isDefaultPlugin">Whether actors that name no snapshot store use it; false for a second one.</param>
/// <param name="identifier">The name of its section under <c>akka.persistence.snapshot-store</c>.</param>
public sealed class HarmonySnapshotOptions(
    bool isDefaultPlugin = true, string identifier = PluginSettings.DefaultIdentifier)
    : SnapshotOptions(isDefaultPlugin)
{
    /// <inheritdoc/>
    public override string Identifier { get; set; } = identifier;

    /// <inheritdoc cref="HarmonyJournalOptions.Database"/>
    public string? Database { get; set; }

    /// <inheritdoc cref="HarmonyJournalOptions.JournalName"/>
    public string? JournalName { get; set; }

    /// <inheritdoc cref="HarmonyJournalOptions.Compress"/>
    public bool Compress { get; set; }

    /// <inheritdoc/>
    protected override Config InternalDefaultConfig =>
        PluginSettings.Defaults.GetConfig(HarmonyPersistence.SnapshotStoreId);

    /// <inheritdoc/>
    protected override StringBuilder Build(StringBuilder sb) =>
        base.Build(sb.Append(HarmonyJournalOptions.Hocon(Database, JournalName, Compress)));
}
