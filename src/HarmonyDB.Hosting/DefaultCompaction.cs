using Akka.Actor;
using HarmonyDB.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>
/// Tells the databases about features that rewrite keys all the time, which turn on <c>compaction.mode = auto</c>.
/// </summary>
internal sealed class DefaultCompaction
{
    private const string Retention = "10m";

    private readonly List<(Func<ActorSystem, string?> Database, string User)> _requested = [];
    private readonly List<(string? Database, string User)> _applied = [];

    /// <summary>Asks for the default in a database.</summary>
    /// <param name="database">The database; null is the unnamed one.</param>
    /// <param name="user">The call that asks, for the log.</param>
    public void Request(string? database, string user) => Request(_ => database, user);

    /// <summary>Asks for the default in a database that is known only once all settings are.</summary>
    public void Request(Func<ActorSystem, string?> database, string user) => _requested.Add((database, user));

    /// <summary>Adds the retention below the application's settings, unless they have a mode.</summary>
    public void Apply(ActorSystem system, IReadOnlyList<string?> databases)
    {
        foreach ((Func<ActorSystem, string?> find, string user) in _requested)
        {
            string? database = find(system);
            string section = SectionOf(database);
            bool isDecided = CauseOf(database) is not null || system.Settings.Config.HasPath($"{section}.mode");
            if (databases.Contains(database) && !isDecided)
            {
                system.Settings.InjectTopLevelFallback(HarmonyConfig.Parse($"{section}.retention = {Retention}"));
                _applied.Add((database, user));
            }
        }
    }

    /// <inheritdoc cref="HostSetup.CompactionCause"/>
    public string? CauseOf(string? database) => _applied.Find(applied => applied.Database == database).User;

    private static string SectionOf(string? database) => $"{HarmonyDbOptions.SectionOf(database)}.compaction";
}
