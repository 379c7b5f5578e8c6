using Akka.Configuration;
using HarmonyDB.Configuration;
using HarmonyDB.Hosting;

namespace HarmonyDB.Persistence.Sql;

/// <summary>Where the HarmonyDB database of a move is: in a data directory, or behind a connection string.</summary>
internal sealed class HarmonyPlace
{
    // The application's other settings, such as its members and its archive, do not apply to a single local node.
    private static readonly string[] EmbeddedSections = ["limits", "log", "store", "streams"];

    private readonly Config _section;

    /// <summary>Reads the settings of a database; null names the unnamed one.</summary>
    /// <exception cref="MoveException">They do not say where the data is to stay.</exception>
    public HarmonyPlace(Application application, string? database, MoveArguments arguments)
    {
        _section = application.Config.GetConfig(HarmonyDbOptions.SectionOf(database)) ?? Config.Empty;
        Database = database;
        Directory = Path.GetFullPath(
            arguments.DataDirectory ?? DirectoryIn(_section) ?? HostedDatabases.DefaultDirectoryOf(database));
        if (arguments.DataDirectory is not null)
        {
            return;
        }

        if (_section.GetBoolean("temporary")
            || application.HostConfiguration?["Harmony:Temporary"]?.ToUpperInvariant() is "TRUE" or "ON" or "YES")
        {
            throw new MoveException(
                "The application's database is temporary, and would be deleted. Remove that setting, or add "
                + "--data-dir.");
        }

        // Take the setting from the arguments if there is no host, or if the host took it for a flag's value.
        string? unread = arguments.Settings.FindLast(setting => IsConnectionKey(setting.Key)
            && (setting.FollowsFlag || application.HostConfiguration is null)).Value;
        ConnectionString = (database is null ? unread : null)
            ?? ConnectionStrings.Of(application.Config, database)
            ?? (database is null ? application.HostConnectionString() : null);
        if (ConnectionString is null && application.RequiresConnectionString(database))
        {
            throw new MoveException(HostedDatabases.LacksConnectionString(database));
        }
    }

    /// <summary>The application's name for the database; null for the unnamed one.</summary>
    public string? Database { get; }

    /// <summary>Null for an embedded database.</summary>
    public string? ConnectionString { get; }

    /// <summary>The data directory of an embedded database.</summary>
    public string Directory { get; }

    public static bool IsConnectionKey(string key) =>
        key.Equals("Harmony:ConnectionString", StringComparison.OrdinalIgnoreCase)
        || key.Equals(HostKeys.UsualKey, StringComparison.OrdinalIgnoreCase);

    /// <summary>The settings of an ActorSystem that opens it as its unnamed database.</summary>
    public Config ToConfig()
    {
        Config config = HarmonyConfig.Parse("""
            akka { loglevel = OFF, stdout-loglevel = OFF, coordinated-shutdown.run-by-clr-shutdown-hook = off }
            """);
        if (ConnectionString is not null)
        {
            string clusterId = _section.GetString("cluster.id") is [_, ..] id ? $"id = {HoconText.Quote(id)}" : "";
            return WithSections(config, ["limits"])
                .WithFallback(ConnectionStrings.ToConfig(ConnectionString))
                .WithFallback(HarmonyConfig.Parse($"harmony.cluster {{ {clusterId} }}"));
        }

        // A directory of an earlier release keeps its format.
        return WithSections(config, EmbeddedSections).WithFallback(HarmonyConfig.Parse($$"""
            harmony { data-dir = {{HoconText.Quote(Directory)}}, cluster.auto-upgrade = off }
            """));
    }

    public override string ToString() => ConnectionString is null
        ? $"the directory {Directory}"
        : $"the servers {Secrets.PlaceOf(ConnectionString)}";

    private static string? DirectoryIn(Config section) => section.GetString("data-dir") is [_, ..] path ? path : null;

    private Config WithSections(Config config, string[] names) => names
        .Where(name => _section.GetConfig(name) is { IsEmpty: false })
        .Aggregate(config, (all, name) => all.WithFallback(_section.GetValue(name).AtKey(name).Root.AtKey("harmony")));
}
