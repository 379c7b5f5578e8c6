using Akka.Actor;
using Akka.Actor.Setup;
using HarmonyDB.Archive;

namespace HarmonyDB.Configuration;

/// <summary>The application's changes to its archives' settings. Keys and clients stay out of the HOCON.</summary>
internal sealed class ArchiveSetup : Setup
{
    private readonly Dictionary<string, Action<ArchiveOptions>?> _changes = [];
    private readonly Dictionary<string, ArchiveOptions> _applied = [];

    /// <summary>Applies a database's changes to its settings; null if it has none.</summary>
    public static Func<ArchiveOptions, ArchiveOptions>? Of(ActorSystem system, string? database) =>
        system.Settings.Setup.Get<ArchiveSetup>() is { HasValue: true, Value: var setup }
        && setup._changes.ContainsKey(database ?? "")
            ? options => setup.ApplyOnce(database ?? "", options)
            : null;

    /// <summary>Adds changes, before the system starts.</summary>
    public void Add(string? database, Action<ArchiveOptions>? change) =>
        _changes[database ?? ""] = _changes.GetValueOrDefault(database ?? "") + change;

    // Settings are read several times, and the callback may create a client.
    private ArchiveOptions ApplyOnce(string database, ArchiveOptions options)
    {
        lock (_applied)
        {
            if (!_applied.TryGetValue(database, out ArchiveOptions? applied))
            {
                _changes[database]?.Invoke(options);
                _applied[database] = applied = options;
            }

            return applied;
        }
    }
}
