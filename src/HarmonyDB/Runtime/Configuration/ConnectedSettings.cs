using Akka.Configuration;
using HarmonyDB.Server.Client;

namespace HarmonyDB.Configuration;

/// <summary>Reads and checks the section of a database that has a connection string.</summary>
internal static class ConnectedSettings
{
    // Each says that the data is in this application, which would silently stop being true.
    private static readonly (string Setting, string? Option)[] Local =
    [
        ("name", null), ("data-dir", "DataDirectory"), ("cluster.members", "Members"),
        ("cluster.members-from-akka-cluster", null), ("cluster.role", "Role"),
        ("cluster.expected-members", "ExpectedMembers"), ("cluster.zone", "Zone"), ("raft.lease-reads", "LeaseReads"),
        ("archive.url", null), ("backup.dir", null),
    ];

    private static readonly string[] ServersSections = ["compaction", "hash-check", "log", "server", "store"];

    /// <summary>The settings that only members use, with their defaults, as HOCON relative to the section.</summary>
    public static string MemberDefaults => string.Join(
        '\n',
        from setting in HoconText.Settings(HarmonyConfig.Reference.GetValue("harmony"))
        where IsForServers(setting.Path) || Local.Any(local => local.Setting == setting.Path)
            || setting.Path.StartsWith("archive.", StringComparison.Ordinal)
        select $"{setting.Path} = {setting.Value}");

    /// <summary>The problem of a setting or a call that only an embedded database can have.</summary>
    public static string NeedsLocalData(string what) =>
        $"{what} is for a database whose data is in this application, but {ConnectionStrings.Path} "
        + "(ConnectionString) is set. Remove it, and configure the servers instead. To embed the database, remove the "
        + "connection string, which may come from ConnectionStrings:harmony.";

    /// <summary>The options of the network client; a stand-in if the reader has got a problem.</summary>
    public static EtcdClientOptions Read(Config config, SettingsReader reader)
    {
        string[] changed = [.. HoconText.Settings(config.GetValue("harmony"))
            .Except(HoconText.Settings(HarmonyConfig.Reference.GetValue("harmony")))
            .Select(setting => setting.Path)];
        reader.Problems.AddRange(
            from local in Local
            where changed.Contains(local.Setting) && SettingValues.ParseSwitch(
                config.GetValue($"harmony.{local.Setting}").GetString() ?? "") != false
            select NeedsLocalData($"harmony.{local.Setting}{(local.Option is null ? "" : $" ({local.Option})")}"));
        reader.Problems.AddRange(reader.ConfigureArchive is null ? [] : [NeedsLocalData("WithHarmonyArchive")]);
        reader.Warnings.AddRange(
            from path in changed
            where IsForServers(path)
            select $"harmony.{path} has no effect with a connection string. Set it on the servers.");
        try
        {
            var options = EtcdClientOptions.Parse(ConnectionStrings.Of(config)!);
            if (options.Tls is { } tls)
            {
                // Creating a connector checks the TLS settings.
                _ = new TlsConnector(tls);
            }

            return options;
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            string text = e.Message.Replace(nameof(TlsClientOptions.TrustedCaFile), "CaFile", StringComparison.Ordinal);
            reader.Problems.Add($"{ConnectionStrings.Path} (ConnectionString): {text}");
            return new EtcdClientOptions();
        }
    }

    private static bool IsForServers(string path) => ServersSections.Contains(path.Split('.')[0]);
}
