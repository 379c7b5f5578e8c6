using Akka.Actor;
using Akka.Event;
using HarmonyDB.Configuration;

namespace HarmonyDB.Hosting;

/// <summary>
/// Turns on periodic compaction for features that rewrite keys all the time, unless the application has set a mode.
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

    /// <summary>Adds the settings below all of the application's, before the databases read them.</summary>
    public void Apply(ActorSystem system, IReadOnlyList<string?> databases)
    {
        foreach ((Func<ActorSystem, string?> find, string user) in _requested)
        {
            string? database = find(system);
            string section = SectionOf(database);
            if (databases.Contains(database) && !system.Settings.Config.HasPath($"{section}.mode"))
            {
                system.Settings.InjectTopLevelFallback(
                    HarmonyConfig.Parse($"{section} {{ mode = periodic, retention = {Retention} }}"));
                _applied.Add((database, user));
            }
        }
    }

    /// <summary>Says where the default was applied.</summary>
    public void Log(ActorSystem system)
    {
        foreach ((string? database, string user) in _applied)
        {
            string section = SectionOf(database);
            Logging.GetLogger(system, typeof(DefaultCompaction)).Info(
                "{0} turned on periodic compaction for {1}: the history of all its keys is kept for {2}. The leader's "
                + "setting counts, so make this call on every member. To choose otherwise, set {3}.mode.",
                user,
                HostedDatabases.Describe(database),
                system.Settings.Config.GetString($"{section}.retention"),
                section);
        }
    }

    private static string SectionOf(string? database) => $"{HarmonyDbOptions.SectionOf(database)}.compaction";
}
