using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Event;

namespace HarmonyDB.Hosting;

/// <summary>
/// Warns that Akka.NET has changed something in <c>docs/internals/dependency-assumptions.md</c>. Thread-safe.
/// </summary>
internal static class AkkaChanges
{
    /// <summary>The version of Akka.NET that the tests run on.</summary>
    public const string TestedVersion = "1.5.75";

    private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, bool>> Seen = [];

    /// <summary>Logs a change once for each system.</summary>
    /// <param name="system">The system.</param>
    /// <param name="change">What Akka.NET does, as a constant predicate of a sentence.</param>
    /// <param name="consequence">What that means for the application, as a sentence.</param>
    public static void Warn(ActorSystem system, string change, string consequence)
    {
        if (Seen.GetOrCreateValue(system).TryAdd(change, true))
        {
            system.Log.Warning(
                "This version of Akka.NET {0}. {1} Upgrade HarmonyDB, or use Akka.NET {2}.",
                change,
                consequence,
                TestedVersion);
        }
    }

    /// <summary>The changes that a system has warned of.</summary>
    public static IEnumerable<string> SeenIn(ActorSystem system) => Seen.GetOrCreateValue(system).Keys;
}
