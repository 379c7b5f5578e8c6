using Akka.Actor;

namespace HarmonyDB.Telemetry;

/// <summary>The names that set the databases of one ActorSystem apart. The unnamed database is null.</summary>
internal static class DatabaseScope
{
    private const string ActorName = "harmony";

    /// <summary>The name of a database's root actor.</summary>
    public static string ActorNameOf(string? database) => database is null ? ActorName : $"{ActorName}-{database}";

    /// <summary>The category of a database's log events.</summary>
    public static string CategoryOf(string? database) =>
        database is null ? NodeLog.Category : $"{NodeLog.Category}.{database}";

    /// <summary>The database that an actor belongs to.</summary>
    public static string? Of(IActorContext context) =>
        context.Self.Path.Elements is [_, var root, ..] && root.StartsWith($"{ActorName}-", StringComparison.Ordinal)
            ? root[(ActorName.Length + 1)..]
            : null;
}
