using Akka.Actor;
using HarmonyDB.Client;
using HarmonyDB.Configuration;
using HarmonyDB.RemoteAccess;

namespace HarmonyDB.Hosting;

/// <summary>
/// Tells the databases about features that rewrite keys all the time, which turn on <c>compaction.mode = auto</c>.
/// </summary>
internal sealed class DefaultCompaction
{
    private readonly List<(Func<ActorSystem, string?> Database, string User)> _requested = [];
    private List<(string? Database, string User)> _applied = [];

    /// <summary>Asks for the default in a database.</summary>
    /// <param name="database">The database; null is the unnamed one.</param>
    /// <param name="user">The call that asks, for the log.</param>
    public void Request(string? database, string user) => Request(_ => database, user);

    /// <summary>Asks for the default in a database that is known only once all settings are.</summary>
    public void Request(Func<ActorSystem, string?> database, string user) => _requested.Add((database, user));

    /// <summary>Asks for the default in a database that has started.</summary>
    public static void TurnOn(ActorSystem system, string? database, string user) =>
        (HarmonyDb.Connect(system, database) as HarmonyDb)?.LocalNode.TurnOnCompaction(user);

    /// <summary>Warns if a database has a connection string, and its servers do not compact.</summary>
    public static void CheckServers(IHarmonyDb database, string user) =>
        (database as DatalessDatabase)?.Servers?.NeedCompaction(user);

    /// <summary>Finds the databases of the requests.</summary>
    public void Apply(ActorSystem system) =>
        _applied = _requested.ConvertAll(request => (request.Database(system), request.User));

    /// <inheritdoc cref="HostSetup.CompactionCause"/>
    public string? CauseOf(string? database) => _applied.Find(applied => applied.Database == database).User;
}
